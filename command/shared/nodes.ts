/** Asks each node for its `/health`, and turns the responses into advice for the operator. */

import type { AnswerOf } from '../../api/call.ts';
import type { ClusterView } from '../../api/cluster.ts';
import type { getHealth } from '../../api/health.ts';
import { problemCodes } from '../../api/problemCodes.ts';
import { absentVoters, adviceForAbsent, named } from '../../diagnosis/cluster/clusterAdvice.ts';
import { hasMajority, reasonFor, stepsFor } from '../../diagnosis/cluster/clusterSteps.ts';
import { fitnessCodes } from '../../diagnosis/cluster/fitnessProblems.ts';
import { Loopback } from '../../server/embedded/loopback.ts';
import { called } from './called.ts';
import { ExitError } from './exitError.ts';
import { callNode } from './nodeCall.ts';
import type { Target } from './target.ts';

export type Health = AnswerOf<typeof getHealth>;
export interface NodeAnswer {
  readonly url: string;
  readonly health?: Health;
  /** Names the node's log, once it has one. */
  readonly log_id?: string;
  /** Why there is no `health`. */
  readonly reason?: string;
}

const healthTimeoutMs = 3_000;

/** Asks all nodes in parallel. The responses are in the order of `urls`. */
export const askNodes = ({ urls, fetch }: Pick<Target, 'urls' | 'fetch'>): Promise<readonly NodeAnswer[]> =>
  Promise.all(urls.map((url) => answerOf(url, fetch)));

/** Asks the embedded node of a folder. A proxy could not reach it, so the call goes directly. */
export function askNode(url: string): Promise<NodeAnswer> {
  const loopback = new Loopback();
  return answerOf(url, loopback.fetch).finally(() => loopback.close());
}

async function answerOf(url: string, fetch: Target['fetch']): Promise<NodeAnswer> {
  const reply = await callNode(url, 'GET /health', {
    fetch,
    timeoutMs: healthTimeoutMs,
    isResult: ({ node_id, leader_id }) => typeof node_id === 'number' && leader_id !== undefined,
  });
  if (reply.kind === 'result') return { url, health: reply.body, ...(reply.logId !== null && { log_id: reply.logId }) };
  if (reply.code === 'HTTPS_REQUIRED') return { url, reason: 'requires HTTPS: use an https:// address' };
  return { url, reason: reply.words.replace('\n', '. ') };
}

/** A learner reports itself as unhealthy, but it knows the leader and forwards calls to it. */
export const knowsLeader = ({ health }: NodeAnswer): boolean => health !== undefined && health.leader_id !== null;
export const hasLeader = (nodes: readonly NodeAnswer[]): boolean => nodes.some(knowsLeader);

/** Whether the node reports this problem about itself. */
export const reports = ({ health }: NodeAnswer, code: string): boolean =>
  health?.troubles?.some((problem) => problem.code === code && problem.nodes === undefined) ?? false;

const isLeftBehind = (node: NodeAnswer): boolean => reports(node, 'LEFT_BEHIND');

const awaitsUpgrade = (node: NodeAnswer): boolean => reports(node, 'OLD_LOG_FORMAT');

const isStarting = (health: Health): boolean => health.status === 'unhealthy' && health.role === 'starting';

/** Describes a node's state in a few words. */
export function stateOf(node: NodeAnswer): string {
  const { health, reason = '' } = node;
  if (health === undefined) return `down: ${reason}`;
  if (health.is_leader) return 'leads';
  if (health.leader_id !== null) return `follows ${health.leader_id}`;
  if (isStarting(health)) return 'starting';
  return isLeftBehind(node) ? 'refused after a rescue' : 'knows no leader';
}

/** Ends a command that needs a leader. */
export const withoutLeader = (nodes: readonly NodeAnswer[]): ExitError =>
  new ExitError('noLeader', [...nodes.map((node) => `${node.url}  ${stateOf(node)}`), ...adviceFor(nodes)].join('\n'));

/** An old address may belong to another cluster by now. A command must not pick one of the two by chance. */
export function mixedLogs(nodes: readonly NodeAnswer[]): string | undefined {
  const led = nodes.filter((node) => knowsLeader(node) && node.log_id !== undefined);
  const other = led.find(({ log_id }) => log_id !== led[0]?.log_id);
  return other && `${led[0]?.url} and ${other.url} serve different logs. Give only one cluster's addresses in --urls.`;
}

/**
 * Returns advice, or nothing if all is well. With the cluster's `view`, it also covers nodes that are not in `--urls`.
 * `explained` has the codes of the problems that the caller explains itself.
 */
export function adviceFor(
  nodes: readonly NodeAnswer[],
  view?: ClusterView,
  explained: readonly string[] = [],
): readonly string[] {
  if (nodes.every(({ health }) => health === undefined))
    return [
      `No node answers. If one has exited, the end of its log says why. Otherwise give their addresses with --urls or the folder of openLog() with --dir, or start three nodes on this machine: ${called} start`,
    ];
  // A node that was left behind has an outdated view of the membership.
  if (!hasLeader(nodes) && nodes.some(isLeftBehind)) return hintsOf(nodes, []);
  const lead = hasLeader(nodes) ? [] : ['There is no leader: a majority of the voters must be running and connected.'];
  if (view === undefined) return [...lead, ...adviceForDown(nodes, true), ...hintsOf(nodes, [])];
  const mayBeVoters = absentVoters(view).some((id) => !answers(nodes, id));
  // The /health hints already cover disks that are too small, and an upgrade that a node is waiting for.
  const hinted = nodes.some(awaitsUpgrade) ? ['keepLess', 'upgrade'] : ['keepLess'];
  const steps = stepsFor(view).filter(({ kind }) => !hinted.includes(kind));
  return [
    ...lead,
    ...adviceForDown(nodes, mayBeVoters),
    ...adviceForVoters(nodes, view),
    // One node cannot tell a dead peer from a cut link. The advice above can, so it replaces theirs.
    ...hintsOf(nodes, ['NO_MAJORITY', 'VOTER_DOWN', 'NOT_CALLED', ...explained]),
    ...steps.map((step) => `${reasonFor(step)}: ${called} ${step.command}`),
  ];
}

const answers = (nodes: readonly NodeAnswer[], id: number): boolean =>
  nodes.some(({ health }) => health?.node_id === id);

function adviceForDown(nodes: readonly NodeAnswer[], mayBeVoters: boolean): readonly string[] {
  const urls = nodes.flatMap(({ url, health }) => (health === undefined ? [url] : [])).join(', ');
  if (urls === '') return [];
  return mayBeVoters
    ? [`Restart the nodes that are down: ${urls}. They catch up automatically.`]
    : [`No voter is down, but no node answers at ${urls}. Correct that address, or drop it if its node was removed.`];
}

/** Each of these problems already says why a running node is not connected. */
const refusals = ['LEFT_BEHIND', 'WRONG_SECRET', 'OLD_RELEASE', 'CONFIG_MISMATCH', 'TWO_PROCESSES'];

function adviceForVoters(nodes: readonly NodeAnswer[], view: ClusterView): readonly string[] {
  const troubles = nodes.flatMap(({ health }) =>
    (health?.troubles ?? []).map(({ code, nodes: about = [] }) => ({ code, ids: [health?.node_id, ...about] })),
  );
  const isRefused = (id: number): boolean =>
    troubles.some(({ code, ids }) => refusals.includes(code) && ids.includes(id));
  const hasOtherFolder = (id: number): boolean =>
    view.nodes.some((node) => node.id === id && node.is_up) ||
    nodes.some((node) => node.health?.node_id === id && reports(node, 'IDENTITY_LOST'));
  const running = absentVoters(view).filter((id) => !hasOtherFolder(id) && (answers(nodes, id) || isRefused(id)));
  const starting = nodes.flatMap(({ health }) => (health && isStarting(health) ? [health.node_id] : []));
  const cutOff = running.filter((id) => !isRefused(id) && !starting.includes(id));
  const rest = {
    ...view,
    nodes: view.nodes.map((node) => (running.includes(node.id) ? { ...node, is_up: true } : node)),
  };
  const network = `There is no connection to ${named(cutOff)}, although ${cutOff.length > 1 ? 'they are' : 'it is'} not down. Check the network between the peer ports, and the addresses in PEERS. The logs of the nodes say why a connection failed.`;
  // While a node leads, it has a majority, even if the node that gave this view is not in contact with all of it.
  const isSound = absentVoters(rest).length > 0 && (hasMajority(rest) || !hasLeader(nodes));
  return [...(cutOff.length > 0 ? [network] : []), ...(isSound ? [adviceForAbsent(rest, called)] : [])];
}

/** What the nodes that wait for `upgrade` say about it. */
export function upgradeHints(nodes: readonly NodeAnswer[]): readonly string[] {
  const others = problemCodes.filter((code) => code !== 'OLD_LOG_FORMAT');
  return hintsOf(nodes, others);
}

/** Hints speak of "this node", so each names the nodes that gave it. */
function hintsOf(nodes: readonly NodeAnswer[], replaced: readonly string[]): readonly string[] {
  const sources = new Map<string, Set<number>>();
  const firstHints = new Map<string, string>();
  for (const { health } of nodes) {
    if (health === undefined) continue;
    for (const problem of health.troubles ?? []) {
      const { code } = problem;
      if (replaced.includes(code)) continue;
      // The nodes' figures for one sickness differ a little, and one of them is enough.
      const subject = fitnessCodes.includes(code) ? `${code} ${problem.nodes}` : problem.hint;
      const hint = firstHints.getOrInsert(subject, problem.hint);
      const line = `${code}: ${hint}`;
      sources.getOrInsertComputed(line, () => new Set()).add(health.node_id);
    }
  }
  return [...sources].map(([line, ids]) => line.replace(': ', `: [${named([...ids])}] `));
}
