/** `GET /cluster` and `PATCH /cluster`, for commands that show or change the cluster. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterView } from '../../api/cluster.ts';
import type { WireMessage } from '../../client/wire.ts';
import { floorFormat, floorRelease } from '../../protocol/formats/logFormats.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import { called } from './called.ts';
import { ExitError } from './exitError.ts';
import { callNode, type Failure, type Reply } from './nodeCall.ts';
import { askNodes, hasLeader, knowsLeader, mixedLogs, type NodeAnswer, withoutLeader } from './nodes.ts';
import type { Target } from './target.ts';

/** The node itself gives up after 15 s. */
const changeMs = 30_000;
const askAgainMs = 250;

interface Caller {
  readonly target: Target;
  readonly signal: AbortSignal;
}

/** The cluster as one node sees it. Only the leader's view is sure to be current. */
export interface Seen {
  readonly url: string;
  readonly nodeId: number;
  readonly isLeader: boolean;
  readonly view: ClusterView;
}
/** Why no node returned a view. */
export interface Unseen {
  readonly words: string;
}

/**
 * Takes the view of the leader, else the newest among its followers. A node without a leader counts only while no node has one,
 * because it may have been cut off long ago. Undefined if no node answers. Throws if it meets a release that is too old.
 */
export async function clusterSeenBy(nodes: readonly NodeAnswer[], target: Target): Promise<Seen | Unseen | undefined> {
  const { auth, timeoutMs, fetch } = target;
  const seen: Seen[] = [];
  const failures: (Failure & { readonly url: string })[] = [];
  const ask = async ({ url, health }: NodeAnswer): Promise<void> => {
    if (health === undefined) return;
    const reply = await callNode(url, 'GET /cluster', { auth, fetch, timeoutMs, isResult: isView });
    if (showsOldRelease(reply)) throw oldRelease(url);
    if (reply.kind === 'result')
      seen.push({ url, nodeId: health.node_id, isLeader: health.is_leader, view: reply.body });
    else failures.push({ ...reply, url });
  };
  await Promise.all((hasLeader(nodes) ? nodes.filter(knowsLeader) : nodes).map(ask));
  const up = ({ view }: Seen): number => view.nodes.filter(({ is_up }) => is_up).length;
  const [best] = seen.sort(
    (a, b) => +b.isLeader - +a.isLeader || b.view.revision - a.view.revision || up(b) - up(a) || a.nodeId - b.nodeId,
  );
  const [failure] = failures;
  return best ?? (failure && { words: `Cannot read the cluster from ${failure.url}: ${failure.words}` });
}

/** Whether the answering node, or a voter that is connected to it, has a release that does not know the floor format. */
function showsOldRelease(reply: Reply<ClusterView>): boolean {
  if (reply.kind !== 'result') return reply.code === 'NOT_FOUND';
  const { format, nodes } = reply.body;
  const ofVoters = nodes.flatMap((node) => (node.is_up && node.role !== 'copies' ? (node.format ?? []) : []));
  return Math.min(format.known, ...ofVoters) < floorFormat;
}

const oldRelease = (url: string): ExitError =>
  new ExitError(
    'failed',
    `The cluster at ${url} has nodes that are older than release ${floorRelease}, and this command does not work with those.\n` +
      'To update them, first make a backup with the command of the release that they run. Then do one of these:\n' +
      `  - Restart the nodes one by one with ${floorRelease}, and run: ${called} upgrade\n` +
      '  - Stop all nodes, and start them with this release.',
  );

/** Asks the nodes once, and does not wait for a leader. Undefined if none returns a view. Throws if they are too old. */
export async function currentView(target: Target): Promise<ClusterView | undefined> {
  const seen = await clusterSeenBy(await askNodes(target), target);
  return seen && 'view' in seen ? seen.view : undefined;
}

/** For a command that needs no view of the cluster, but must not begin its work on nodes that are too old. */
export async function refuseOldNodes(target: Target): Promise<void> {
  await currentView(target);
}

const isView = ({ revision, format, nodes }: Partial<ClusterView>, status: number): boolean =>
  status === 200 && Number.isSafeInteger(revision) && typeof format?.agreed === 'number' && Array.isArray(nodes);

/** Returns when the oldest message on the disks was written, in Unix seconds, or null if there is none or the call fails. */
export async function oldestAt({ url, view }: Seen, { auth, timeoutMs, fetch }: Target): Promise<number | null> {
  const query = { limit: 1, after: view.archive ? view.first_id - 1 : undefined };
  const reply = await callNode<'GET /messages', readonly WireMessage[]>(url, 'GET /messages', {
    query,
    auth,
    fetch,
    timeoutMs,
    isResult: Array.isArray,
  });
  return (reply.kind === 'result' ? reply.body[0]?.physical_timestamp : null) ?? null;
}

/** The first id that can be read without the archive, whose requests are slow and cost money. Without an archive, this is 1. */
export async function firstLocalId(target: Target): Promise<number> {
  const view = await currentView(target);
  return view?.archive ? view.first_id : 1;
}

/** For commands that change the cluster. They need a leader, so this waits for an election, up to `--timeout`. */
export async function clusterNow({ target, signal }: Caller): Promise<Seen> {
  const giveUpAt = performance.now() + target.timeoutMs;
  let nodes = await askNodes(target);
  while (!hasLeader(nodes) && nodes.some(({ health }) => health !== undefined) && performance.now() < giveUpAt) {
    await pause(askAgainMs, undefined, { signal });
    nodes = await askNodes(target);
  }
  signal.throwIfAborted();
  const mixed = mixedLogs(nodes);
  if (mixed !== undefined) throw new ExitError('failed', mixed);
  const seen = hasLeader(nodes) ? await clusterSeenBy(nodes, target) : undefined;
  signal.throwIfAborted();
  if (seen === undefined) throw withoutLeader(nodes);
  if ('view' in seen) return seen;
  throw new ExitError('failed', seen.words);
}

export const unchanged = (why: string): ExitError => new ExitError('failed', `Nothing was changed: ${why}`);

export type ChangeResult =
  | { readonly kind: 'done'; readonly revision: number }
  | { readonly kind: 'refused'; readonly code: string; readonly words: string };

/** Ends a command whose change may or may not have been made. */
export class OutcomeUnknown extends ExitError {
  /** The node responded that the leader has not finished yet. Otherwise the response was lost. */
  readonly isUnderWay: boolean;

  constructor(url: string, { kind, words }: Failure) {
    super('partly', kind === 'refused' ? unsure : `${url}: ${words}\n${unsure}`);
    this.isUnderWay = kind === 'refused';
  }
}
const unsure = 'The change may or may not take effect. Check with status; it is safe to run the same command again.';

/** The view is the one that the user saw. The leader refuses the change if the cluster has changed since. */
export async function changeCluster(
  { url, view: { revision } }: Pick<Seen, 'url' | 'view'>,
  change: Change,
  { target: { auth, fetch }, signal }: Caller,
): Promise<ChangeResult> {
  const reply = await callNode(url, 'PATCH /cluster', {
    fetch,
    body: change as Exclude<Change, { readonly first_offset: unknown }>, // A restore has its own call for that.
    headers: { 'If-Match': `"${revision}"` },
    auth,
    timeoutMs: changeMs,
    signal,
    // If a proxy turns the PATCH into a GET, the response has a revision too, but it also has `nodes`.
    isResult: (body, status) => status === 200 && Number.isSafeInteger(body.revision) && !('nodes' in body),
  });
  if (reply.kind === 'result') return { kind: 'done', revision: reply.body.revision };
  if (reply.mayBeDone) throw signal.aborted ? new ExitError('interrupted', unsure) : new OutcomeUnknown(url, reply);
  const words = reply.kind === 'refused' ? reply.words : `${url} ${reply.words}`;
  return { kind: 'refused', code: reply.code ?? `${reply.status}`, words };
}

/**
 * Makes sure that the cluster is in a state that `seen` already shows, and resolves with its revision. The view may be stale, or
 * show a change that is not committed. Then the leader is asked for that state, and agrees only once it holds.
 */
export async function confirmState(seen: Seen, change: Change, caller: Caller): Promise<number> {
  if (seen.isLeader && !seen.view.is_changing) return seen.view.revision;
  const result = await changeCluster(seen, change, caller);
  if (result.kind === 'done') return result.revision;
  throw new ExitError(
    'failed',
    `The cluster appears to be in this state already, but the leader has not confirmed it: ${result.words}`,
  );
}
