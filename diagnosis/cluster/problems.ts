/**
 * The problems that /health reports. Each has a code, the nodes it affects, and a hint about what to do.
 *
 * To detect a new problem, add a function to `kinds`. That list is ordered by severity, because an unhealthy node uses the
 * first problem's hint as its top-level hint.
 */

import type { NodeFacade } from '../../actors/facade.ts';
import type { NodeStatus, RefusedPeer } from '../../actors/status.ts';
import type { ClusterView } from '../../api/cluster.ts';
import type { HealthProblem } from '../../api/health.ts';
import { floorRelease } from '../../protocol/formats/logFormats.ts';
import { archiveProblem } from './archiveProblems.ts';
import {
  absentVoters,
  adviceForAbsent,
  isLearnerCode,
  learnerCauses,
  learnerWithoutLeader,
  named,
} from './clusterAdvice.ts';
import { hasMajority, reasonFor, stepsFor } from './clusterSteps.ts';
import { viewOf } from './clusterView.ts';
import { disagreeingClocks, sickNodes, slowMajority } from './fitnessProblems.ts';
import { limitUses } from './limitUse.ts';
import { awaitsUpgrade } from './oldFormat.ts';
import { spaceAdviceOf } from './space/advice.ts';
import { spaceFactsOf } from './space/facts.ts';
import type { MayRead } from './space/keptPrefixes.ts';
import { fullDisks, type Situation, spaceWarnings } from './space/problems.ts';
import { describeValidity, expiresSoon, isValidAt, type Validity } from './validity.ts';

export type Credential = 'tokens' | 'certificate';

/** The node, and what only the server around it knows. */
export interface HealthNeeds {
  readonly node: NodeFacade;
  readonly limits: { readonly maxConnections: number };
  openConnections(): number;
  /** The validity of the HTTPS certificate in use; null without HTTPS. */
  certificateValidity(): Validity | null;
  /** The credentials whose files could not be reloaded, so that an earlier version is still in use. */
  refusedCredentials(): readonly Credential[];
  /** Peers whose handshake recently failed because their cluster secret differs from ours. */
  wrongSecretWith(): readonly number[];
}

type Kind = (
  status: NodeStatus,
  needs: HealthNeeds,
  mayRead: boolean,
) => HealthProblem | readonly HealthProblem[] | null;

/** Reports each duplicate node separately, because the hint names both of its addresses. */
const twoProcesses: Kind = ({ doubles }) =>
  doubles.map(({ node, first, second }) => ({
    code: 'TWO_PROCESSES',
    nodes: [node],
    hint: `Two processes are running as node ${node}: the first at ${first}, the second at ${second}. The second is ignored. Stop one of them. If you stop the first, restart the second: it can vote once it has caught up.`,
  }));

const refusedFor = ({ refused }: NodeStatus, cause: RefusedPeer['cause']): readonly number[] =>
  refused.filter((peer) => peer.cause === cause).map(({ id }) => id);

/** A node that a rescue left behind replicates nothing, and its view of the membership is out of date. */
const isLeftBehind = (status: NodeStatus): boolean =>
  status.leaderId === null && status.refused.some(({ cause }) => cause === 'rescuedThere' || cause === 'rescuedTwice');

/** The old folder may hold messages that the rescue lost, so no hint says to delete it. */
const leftBehind: Kind = (status) => {
  const rescued = named(refusedFor(status, 'rescuedThere'));
  const hints = {
    rescuedThere: () =>
      status.leaderId === null
        ? `The cluster was rescued without this node, which is now refused by ${rescued} and no longer replicates. Stop this node, move its data folder aside, and start it with an empty one.`
        : `The log was rescued at ${rescued}, but this cluster still has a majority, so two logs are now accepting writes. Back up both, and decide which one to keep. Start the nodes of the other with empty data folders.`,
    rescuedHere: (nodes: string) =>
      `The cluster was rescued without ${nodes}, and refuses every data folder from before the rescue. Stop ${nodes}, move the data aside, and start again with an empty folder.`,
    rescuedTwice: (nodes: string) =>
      `This node and ${nodes} come from different rescues, and refuse each other. The cluster that was rescued last is the one to keep (see "rescue" in /health). Stop the other nodes, move their data folders aside, and start them with empty ones.`,
  };
  return (['rescuedThere', 'rescuedHere', 'rescuedTwice'] as const).flatMap((cause) => {
    const nodes = refusedFor(status, cause);
    if (nodes.length === 0) return [];
    return { code: 'LEFT_BEHIND', ...(cause !== 'rescuedThere' && { nodes }), hint: hints[cause](named(nodes)) };
  });
};

/** The cluster view with refused voters counted as up. They are running, and another problem explains what they need. */
function viewWithRefused(status: NodeStatus, needs: HealthNeeds): ClusterView {
  const view = viewOf(needs.node.cluster());
  const running = [...withOtherSecret(status, needs), ...refusedFor(status, 'release')];
  return { ...view, nodes: view.nodes.map((node) => (running.includes(node.id) ? { ...node, is_up: true } : node)) };
}

const noMajority: Kind = (status, needs) => {
  if (status.leaderId !== null || status.identityTrouble === 'TWO_PROCESSES' || isLeftBehind(status)) return null;
  const view = viewWithRefused(status, needs);
  const nodes = absentVoters(view);
  if (nodes.length === 0 || hasMajority(view)) return null;
  return { code: 'NO_MAJORITY', nodes, hint: adviceForAbsent(view) };
};

const sickness: Kind = (status) => (isLeftBehind(status) ? null : sickNodes(status));

/** How long a node that has just started waits for its peers to connect before it reports them as down. */
const connectingSeconds = 10;
const voterDown: Kind = (status, needs) => {
  if (status.uptimeSeconds < connectingSeconds || status.identityTrouble !== null || isLeftBehind(status)) return null;
  const view = viewWithRefused(status, needs);
  const nodes = absentVoters(view);
  if (nodes.length === 0 || !hasMajority(view)) return null;
  // Only a leader can change the voters.
  const mayReplace = status.leaderId !== null && stepsFor(view).some(({ kind }) => kind === 'replace');
  const steps = mayReplace ? ` ${commandsFor(status.nodeId, view)}` : '';
  return { code: 'VOTER_DOWN', nodes, hint: adviceForAbsent(view) + steps };
};

/** A learner replicates the log from the leader, and only a leader can make it a voter (R25). */
const notVoting: Kind = (status, { node }) => {
  const { identityTrouble: code, nodeId, leaderId } = status;
  if (!isLearnerCode(code) || isLeftBehind(status)) return null;
  const removal =
    'An operator has removed this node from the voters, and AUTO_VOTE does not undo that for this data folder. Stop the node if you no longer need it.';
  const next =
    leaderId === null
      ? learnerWithoutLeader
      : `It replicates the log as a learner. ${commandsFor(nodeId, viewOf(node.cluster()))}`;
  return { code, hint: `${status.wasRemoved ? removal : learnerCauses[code]} ${next}` };
};

/** Both sides report a mismatch, because neither knows which of them is wrong. */
const mismatch: Kind = (status) => {
  if (status.identityTrouble !== 'CONFIG_MISMATCH') return null;
  const strangers = refusedFor(status, 'otherCluster');
  const nodes = strangers.length > 0 ? strangers : refusedFor(status, 'otherPeers');
  const hint =
    strangers.length > 0
      ? `This node and ${named(nodes)} have data folders of different clusters. Stop the node that is in the wrong place, and correct its DATA_DIR or PEERS.`
      : `This node and ${named(nodes)} have different lists in PEERS. Give every node the same list, and restart the ones you changed.`;
  return { code: 'CONFIG_MISMATCH', ...(nodes.length > 0 && { nodes }), hint };
};

const damaged: Kind = (status) => {
  const { identityTrouble, damageFound, memoryLost, leaderId } = status;
  if (isLeftBehind(status)) return null;
  if (damageFound) {
    const hint =
      'The log on this disk is damaged. Restart this node: it will fetch the damaged part from the other nodes. If it has no peers, restore a backup, or run distributed-log rescue FOLDER, which keeps the log up to the damage.';
    return { code: 'DAMAGED', hint };
  }
  if (identityTrouble !== 'DAMAGED') return null;
  const [cause, lastResort] = memoryLost
    ? [
        'This node keeps its log in memory, and lost it in a restart.',
        'If a majority has lost the log, stop all nodes, then start them again: they will create an empty log. If the voters have ever changed, empty the data folders first.',
      ]
    : [
        'The log on this disk is damaged; keep a copy of the folder.',
        'If a majority is damaged, stop all nodes, copy all folders, and run distributed-log rescue FOLDER on the one with the most messages.',
      ];
  const withoutLeader = leaderId === null ? ` There is no leader: start the nodes that are down. ${lastResort}` : '';
  return {
    code: 'DAMAGED',
    hint: `${cause} The node can vote again once it has fetched the log from a leader.${withoutLeader}`,
  };
};

/** Returns the commands that make a learner a voter. */
function commandsFor(self: number, view: ClusterView): string {
  const steps = stepsFor(view);
  if (steps.some(({ command }) => command.startsWith('voters')))
    return steps.map((step) => `${reasonFor(step)}: distributed-log ${step.command}.`).join(' ');
  const isVoter = view.nodes.some(({ id, role }) => id === self && role !== 'copies');
  return `To make it a voter: distributed-log voters LIST${isVoter ? ` --new-disk ${self}` : ''}, where LIST is the full list of voters.`;
}

/** Returns the peers that had a different secret and have not connected since. */
function withOtherSecret({ peers }: NodeStatus, { wrongSecretWith }: HealthNeeds): readonly number[] {
  const unlinked = new Set(peers.filter(({ link }) => link !== 'up').map(({ id }) => id));
  return wrongSecretWith().filter((id) => unlinked.has(id));
}
const wrongSecret: Kind = (status, needs) => {
  const nodes = withOtherSecret(status, needs);
  const hint = `This node and ${named(nodes)} have different values of CLUSTER_SECRET. Give every node the same one, and restart the ones you changed.`;
  return nodes.length === 0 ? null : { code: 'WRONG_SECRET', nodes, hint };
};

const oldRelease: Kind = (status) => {
  const nodes = refusedFor(status, 'release');
  const hint = `This node refuses ${named(nodes)}, whose release is too old for this cluster. A rolling restart must go through release ${floorRelease} and distributed-log upgrade. From an older release, you can also stop all nodes, and start them with the release that this node runs.`;
  return nodes.length === 0 ? null : { code: 'OLD_RELEASE', nodes, hint };
};

const oldLogFormat: Kind = ({ nodeId, leaderId, lastId }, { node }) => {
  const cluster = node.cluster();
  if (leaderId === null || !awaitsUpgrade(cluster, nodeId, lastId)) return null;
  const hint = `The log has format ${cluster.format.agreed}, in which this node takes no writes and is not ready. The leader, node ${leaderId}, runs an earlier release, and will not raise the format by itself. Run: distributed-log upgrade`;
  return { code: 'OLD_LOG_FORMAT', hint };
};

/** Forming a cluster takes all of its voters. After that, a majority is enough. */
const notFormed: Kind = ({ serving, clusterId, voters }) => {
  const hint = `This node is not part of a cluster yet. The cluster forms once all of ${voters.join(', ')} are connected. Start any that are not running.`;
  return serving && clusterId === null ? { code: 'NOT_FORMED', hint } : null;
};

/** The node with the lowest id never dials, so it cannot find out that it is at the wrong address or is a duplicate. */
const notCalled: Kind = ({ nodeId, clusterId, peers, leaderId, refused }) => {
  const isAlone = peers.length > 0 && refused.length === 0 && peers.every(({ link }) => link === 'down');
  const hint = `No other node is connecting to this one. Start any that are not running, and check that their PEERS list this node's address for node ${nodeId}.`;
  return clusterId !== null && leaderId === null && isAlone ? { code: 'NOT_CALLED', hint } : null;
};

const nearLimits: Kind = (_, { node }) =>
  limitUses(node.streams)
    .filter(({ used, limit }) => used / limit >= 0.8)
    .map(({ warning }) => ({ code: 'LIMIT_NEARLY_REACHED', hint: warning() }));

/** Warns before the node runs out of connections. */
const fewConnections: Kind = (_, { openConnections, limits: { maxConnections } }) => {
  const open = openConnections();
  const hint = `Clients are using ${open} of ${maxConnections} connections, and new ones are refused at the limit. Close idle connections, or raise MAX_CONNECTIONS and the open file limit (ulimit -n).`;
  return open < 0.9 * maxConnections ? null : { code: 'FEW_CONNECTIONS_LEFT', hint };
};

const certificate: Kind = ({ nodeId }, { certificateValidity }) => {
  const [validity, now] = [certificateValidity(), Date.now()];
  if (validity === null) return null;
  const state = `The HTTPS certificate of node ${nodeId} ${describeValidity(validity, now)}`;
  const step = 'Put a new one into the files TLS_CERT and TLS_KEY; the node reloads them within seconds.';
  if (!isValidAt(validity, now))
    return { code: 'CERTIFICATE_INVALID', hint: `${state}, so clients refuse to connect. ${step}` };
  return expiresSoon(validity, now) ? { code: 'CERTIFICATE_EXPIRING', hint: `${state}. ${step}` } : null;
};

/** /health needs no token, so the reason stays in the log: it may name a path. */
const reloadProblems: Readonly<Record<Credential, HealthProblem>> = {
  tokens: {
    code: 'TOKENS_NOT_RELOADED',
    hint: 'TOKENS_FILE is invalid or unreadable, so this node may refuse some or all of its tokens. Correct the file before you restart the node. The event settings_refused in its log says what is wrong.',
  },
  certificate: {
    code: 'CERTIFICATE_NOT_RELOADED',
    hint: 'The files TLS_CERT and TLS_KEY cannot be used, so this node still uses its previous certificate. Correct them before you restart the node. The event settings_refused in its log says what is wrong.',
  },
};
const notReloaded: Kind = (_, { refusedCredentials }) => refusedCredentials().map((one) => reloadProblems[one]);

const archive: Kind = (status, { node }, mayRead) => archiveProblem(status, node.cluster(), mayRead);

/** The reason may name a path, so it is only for those who may read the log. */
const failedCompaction: Kind = ({ compaction }, _, mayRead) => {
  if (!compaction?.failure) return null;
  const reason = mayRead ? `: ${compaction.failure}` : '';
  const hint = `Compaction could not rewrite a file${reason}. The old file has stayed, and the node will try again. If this lasts, check the disk and the node's log, because deleted data keeps its space meanwhile.`;
  return { code: 'COMPACTION_FAILED', hint };
};

const kinds = (space: Situation): readonly Kind[] => [
  twoProcesses,
  leftBehind,
  noMajority,
  notVoting,
  mismatch,
  damaged,
  wrongSecret,
  oldRelease,
  oldLogFormat,
  notFormed,
  notCalled,
  certificate,
  () => fullDisks(space),
  voterDown,
  sickness,
  slowMajority,
  disagreeingClocks,
  notReloaded,
  archive,
  () => spaceWarnings(space),
  failedCompaction,
  nearLimits,
  fewConnections,
];

/** /health needs no token. `mayRead` says whether the caller may read the log, and `mayName` which streams it may know about. */
export function problemsOf(
  status: NodeStatus,
  needs: HealthNeeds,
  mayRead: boolean,
  mayName: MayRead = () => mayRead,
): readonly HealthProblem[] {
  const advice = spaceAdviceOf(spaceFactsOf(status, needs.node, mayName));
  return kinds({ status, cluster: needs.node.cluster(), advice }).flatMap((kind) => kind(status, needs, mayRead) ?? []);
}
