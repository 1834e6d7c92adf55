/** Shows a node's advice about disk space, and waits until no disk is full. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterView } from '../../api/cluster.ts';
import type { SpaceView } from '../../api/spaceShapes.ts';
import { named } from '../../diagnosis/cluster/clusterAdvice.ts';
import { hasMajority } from '../../diagnosis/cluster/clusterSteps.ts';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { english, keptLines, type Line, roomLines } from '../../diagnosis/cluster/space/words.ts';
import { visible } from '../../server/logging/visible.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { clusterNow, type Seen } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { callNode } from '../shared/nodeCall.ts';
import { askNodes, knowsLeader } from '../shared/nodes.ts';
import type { Target } from '../shared/target.ts';

const askAgainMs = 250;
/** A disk can be full again for a moment while a trim copies kept streams, so one good response is not enough. */
const confirmations = 4;
/** By default this is 30 seconds, in which retention looks at the log three times. */
const timeoutsWithoutProgress = 3;

/** Undefined if the call fails. */
export async function spaceAt({ url }: Seen, { auth, timeoutMs, fetch }: Target): Promise<SpaceView | undefined> {
  const isResult = (body: Partial<SpaceView>, status: number): boolean =>
    status === 200 && Array.isArray(body.full_nodes);
  const reply = await callNode(url, 'GET /cluster/space', { auth, fetch, timeoutMs, isResult });
  return reply.kind === 'result' ? reply.body : undefined;
}

export const textOf = (lines: readonly Line[]): string =>
  lines.map(({ text, command }) => visible(command ? `  ${text}: ${called} ${command}` : text, false)).join('\n');

interface Disks {
  readonly view: ClusterView;
  readonly space: SpaceView | undefined;
  /** The nodes whose disks are full, or undefined if that is unknown. */
  readonly full: readonly number[] | undefined;
  readonly logBytes: number;
}

async function disksAt(seen: Seen, target: Target): Promise<Disks> {
  const [space, reported] = await Promise.all([spaceAt(seen, target), fullNodesOf(target)]);
  const full = reported ?? space?.full_nodes;
  const sizes = seen.view.nodes.map(({ id, log_bytes }) => (full?.includes(id) === false ? 0 : (log_bytes ?? 0)));
  return { view: seen.view, space, full, logBytes: Math.max(0, ...sizes) };
}

/** A node refuses writes until its peers have reported free space, so the opinion of each one counts. */
async function fullNodesOf(target: Target): Promise<readonly number[] | undefined> {
  const answers = (await askNodes(target)).filter(knowsLeader);
  const ids = answers.flatMap(({ health }) => health?.troubles?.find(({ code }) => code === 'DISK_FULL')?.nodes ?? []);
  return answers.length > 0 ? [...new Set(ids)].sort((a, b) => a - b) : undefined;
}

/** Tells the user of `retention` what the new limits achieve. It fails if the cluster goes on refusing writes. */
export async function followRetention(seen: Seen, limits: ClusterView['keep'], context: CommandContext): Promise<void> {
  const { warn, target } = context;
  const before = await disksAt(seen, target);
  if (!before.full?.length) return warnOfKeptData(before, context);
  if (limits.bytes + limits.seconds === 0) return warn(`${whyFull(before)}\n`);
  warn(`The disk of ${named(before.full)} is full. Waiting for retention to make room.\n`);
  const after = await waitForSpace(before, context).catch((error: unknown) => {
    const state = 'The limit stays set, but the disks may still be full.';
    if (context.signal.aborted) throw new ExitError('interrupted', state);
    throw error instanceof ExitError ? new ExitError('failed', `${state}\n${error.message}`) : error;
  });
  if (!acceptsWrites(after))
    throw new ExitError('failed', `The limit stays set, but writes are still refused.\n${whyFull(after)}`);
  if (after.full?.length) return warn(`The other nodes accept writes.\n${whyFull(after)}\n`);
  warn('Writes are accepted again.\n');
  warnOfKeptData(after, context);
}

function warnOfKeptData({ space }: Disks, { warn }: CommandContext): void {
  if (space?.kept) warn(`${textOf(keptLines(space.kept))}\n`);
}

const acceptsWrites = ({ view, full }: Disks): boolean =>
  full !== undefined &&
  hasMajority({
    ...view,
    nodes: view.nodes.map((node) => ({ ...node, is_up: node.is_up && !full.includes(node.id) })),
  });

/** Resolves once no disk is full, or retention makes no progress. */
async function waitForSpace(first: Disks, context: CommandContext): Promise<Disks> {
  const { target, signal, progress } = context;
  // Beyond the log's present end, retention would only be copying its own copies.
  const startOf = ({ space }: Disks): number => Math.min(space?.start_index ?? 0, first.space?.commit_index ?? 0);
  let best = { logBytes: first.logBytes, start: startOf(first), at: performance.now() };
  for (let goodAnswers = 0; ;) {
    await pause(askAgainMs, undefined, { signal });
    const disks = await disksAt(await clusterNow(context), target);
    goodAnswers = disks.full?.length === 0 ? goodAnswers + 1 : 0;
    if (goodAnswers === confirmations) return disks;
    if (goodAnswers > 0) continue;
    const logBytes = Math.min(best.logBytes, disks.logBytes);
    const start = Math.max(best.start, startOf(disks));
    if (logBytes < best.logBytes || start > best.start) best = { logBytes, start, at: performance.now() };
    const isStuck = performance.now() - best.at > timeoutsWithoutProgress * target.timeoutMs;
    const { keep } = disks.view;
    const isTooHigh = keep.seconds === 0 && keep.bytes >= first.logBytes && disks.logBytes >= first.logBytes;
    if (isStuck || (isTooHigh && disks.space?.room?.limit)) return disks;
    progress.tell(() => `making room: the log takes ${sizeOf(disks.logBytes)}`);
  }
}

function whyFull({ view, space, full, logBytes }: Disks): string {
  const details = { text: 'For the state of all nodes', command: 'status' };
  if (!full) return textOf([{ text: 'The cluster has lost its leader.' }, details]);
  const lines: Line[] = [{ text: `The disk of ${named(full)} is still full, and the log takes ${sizeOf(logBytes)}.` }];
  if (view.archive) lines.push({ text: 'Only archived messages can be removed, so check that the archive keeps up.' });
  if (space?.needed_bytes) return textOf([...lines, { text: english.noRoom(space.needed_bytes) }]);
  if (space?.room?.limit) lines.push({ text: 'The present limits do not remove enough.' });
  if (space?.kept) lines.push(...keptLines(space.kept));
  if (space?.room) lines.push(...roomLines({ ...space.room, limit_fits: false }));
  return textOf([...lines, details]);
}
