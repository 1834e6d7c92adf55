/** `distributed-log status`: shows the state of each node, and what to do about problems. */
import type { ArchiveProgressView, ArchiveView, RescueView } from '../../api/cluster.ts';
import { deletedLines, keptLines, letterLines } from '../../diagnosis/cluster/space/words.ts';
import { visible } from '../../server/logging/visible.ts';
import { stalledGroups } from '../groups/groups.ts';
import { clientCommand } from '../shared/clientCommand.ts';
import { clusterSeenBy, type Seen } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { ageLimit, bothLimits } from '../shared/limits.ts';
import { callNode } from '../shared/nodeCall.ts';
import { adviceFor, askNodes, hasLeader, knowsLeader, mixedLogs, type NodeAnswer, stateOf } from '../shared/nodes.ts';
import { spanOf } from '../shared/span.ts';
import { aligned } from '../shared/table.ts';
import type { Target } from '../shared/target.ts';
import { nameBlockingStream } from '../streams/streams.ts';
import { formatCompaction } from './compaction.ts';
import { fitnessIn } from './fitness.ts';
import { spaceAt, textOf } from './space.ts';

export const status = clientCommand({
  word: 'status',
  summary: 'show which nodes are up, which one leads, and what is wrong',
  usage: '',
  help: `Queries every node. Exits with 3 if no node answers or there is no leader, and with 1 if it cannot show the whole cluster,
for example without the right token.

  --json                print JSON with the responses of /health, /cluster, /cluster/archive and /cluster/space`,
  flags: [],
  values: [],
  plan: () => async (context) => {
    const { target, isJson, out } = context;
    const nodes = await askNodes(target);
    const mixed = mixedLogs(nodes);
    const found = mixed === undefined ? await clusterSeenBy(nodes, target) : { words: mixed };
    const [seen, unseen] = found && 'view' in found ? [found] : [undefined, found];
    const cluster = seen?.view;
    const fault = unseen ? [unseen.words] : [];
    // Before a cluster is formed, a node knows only itself.
    const formed = cluster?.nodes.some(({ role }) => role !== 'copies') ? seen : undefined;
    const stalls = formed && hasLeader(nodes) ? await stalledGroups(formed, context) : [];
    const space = formed && (await spaceAt(formed, target));
    // /health was asked without the token, so its hints may lack the names.
    const hints = adviceFor(nodes, formed?.view, space?.kept ? ['KEPT_DATA_TOO_LARGE'] : []);
    const letters = space?.finished_letters;
    const advice = [
      ...hints,
      ...(letters && !hints.some((hint) => hint.includes(letters.command)) ? [textOf(letterLines(letters))] : []),
      ...(await nameBlockingStream(nodes, context)),
      ...(space?.kept ? [`KEPT_DATA_TOO_LARGE: ${textOf(keptLines(space.kept))}`] : []),
      ...(space?.deleted ? [textOf(deletedLines(space.deleted))] : []),
      ...stalls,
      ...fault,
    ];
    const leader = nodes.find(({ health }) => health?.is_leader)?.health ?? nodes.find(knowsLeader)?.health;
    const archive = formed?.view.archive && (await archiveProgress(formed, target));
    const members = formed ? `\n${membersOf(formed, nodes, archive)}${formatCompaction(nodes)}` : '';
    await out.say(
      isJson
        ? `${JSON.stringify({ leader_id: leader?.leader_id ?? null, nodes, advice, cluster, archive, space })}\n`
        : tableOf(nodes) + members + wordsOfErasure(nodes),
    );
    await out.flush();
    const words = (isJson ? fault : advice).join('\n');
    if (!hasLeader(nodes)) throw new ExitError('noLeader', words);
    if (fault.length > 0) throw new ExitError('failed', words);
    if (words !== '') context.warn(`${words}\n`);
  },
});

function tableOf(nodes: readonly NodeAnswer[]): string {
  const rows = nodes.map((node) => [
    `${node.health?.node_id ?? '?'}`,
    node.url,
    node.health === undefined ? '' : spanOf(node.health.uptime),
    stateOf(node),
  ]);
  return aligned([['node', 'address', 'up for', 'state'], ...rows]);
}

function wordsOfErasure(nodes: readonly NodeAnswer[]): string {
  const ages = nodes.flatMap(({ health }) => health?.erasure_age_seconds ?? []);
  return ages.length === 0
    ? ''
    : `the oldest deleted data still on disk was deleted ${spanOf(Math.max(...ages))} ago, unless compaction has removed it\n`;
}

/** Undefined if the call fails. */
async function archiveProgress(
  { url }: Seen,
  { auth, timeoutMs, fetch }: Target,
): Promise<ArchiveProgressView | undefined> {
  const isResult = (body: ArchiveProgressView, status: number): boolean => status === 200 && 'lag_seconds' in body;
  const reply = await callNode(url, 'GET /cluster/archive', {
    auth,
    fetch,
    timeoutMs,
    isResult,
  });
  return reply.kind === 'result' ? reply.body : undefined;
}

function wordsOfArchive(archive: ArchiveView, progress: ArchiveProgressView | undefined): string {
  const { lag_seconds: lag = null, error = null } = progress ?? {};
  const unknown = 'lag unknown, because no leader with ARCHIVE_URL answers';
  const state = lag === null ? unknown : lag === 0 ? 'up to date' : `${spanOf(Math.ceil(lag))} behind`;
  const failure = error === null ? '' : `\nuploads are failing: ${visible(error, false)}`;
  return `archive ${archive.timeline}: first id ${archive.first_id}, ${ageLimit(archive)}, ${state}${failure}`;
}

const wordsOfRescue = ({ first_id, next_id, physical_timestamp }: RescueView): string =>
  `rescued ${new Date(physical_timestamp * 1000).toISOString().slice(0, 16)}Z: acknowledged messages from ${first_id} on may be lost; ids continue at ${next_id}`;

/** The membership table. It includes lost disks and nodes that are not in `--urls`. */
function membersOf(
  { view, nodeId, isLeader }: Seen,
  answers: readonly NodeAnswer[],
  progress: ArchiveProgressView | undefined,
): string {
  const { nodes, format, is_changing, rescue, first_id, keep, archive } = view;
  const rows = nodes.map(({ id, role, is_leader, is_up, release, missing }) => [
    `${id}`,
    is_leader ? 'leads' : role,
    is_up ? 'up' : 'down',
    release ?? '',
    is_up && missing !== null ? `${missing}` : '',
    fitnessIn(answers, id),
  ]);
  const change = is_changing ? '; a membership change is in progress' : '';
  const facts = [
    `log format ${format.agreed}${change}`,
    `first id ${first_id}${archive ? ' on disk' : ''}, ${bothLimits(keep)}`,
    ...(archive ? [wordsOfArchive(archive, progress)] : []),
    ...(rescue ? [wordsOfRescue(rescue)] : []),
    ...(isLeader ? [] : [`as seen by node ${nodeId}, which is not the leader`]),
  ];
  return `${aligned([['node', 'role', '', 'release', 'behind', ''], ...rows])}${facts.join('\n')}\n`;
}
