/**
 * What is wrong, as /health lists it: to each trouble its code, the nodes that it is about, and what a person can do.
 *
 * Whoever finds another kind adds a function to `kinds`. The gravest comes first: its hint is also the hint of an unhealthy
 * node.
 */
import type { NodeStatus, RefusedPeer } from '../../actors/status.ts';
import { describeValidity, expiresSoon, isValidAt } from '../door/certificate.ts';
import type { Edge } from '../edge.ts';
import { absentVoters, adviceForAbsent, named } from './clusterAdvice.ts';
import { formatOfLimits, hasMajority, reasonFor, stepsFor } from './clusterSteps.ts';
import { type ClusterView, viewOf } from './clusterView.ts';

export const troubleCodes = [
  'TWO_PROCESSES',
  'LEFT_BEHIND',
  'NO_MAJORITY',
  'IDENTITY_LOST',
  'NOT_A_VOTER',
  'CONFIG_MISMATCH',
  'DAMAGED',
  'WRONG_SECRET',
  'OLD_RELEASE',
  'NOT_FORMED',
  'NOT_CALLED',
  'DISK_FULL',
  'VOTER_DOWN',
  'DISK_NEARLY_FULL',
  'DISK_TOO_SMALL',
  'FEW_CONNECTIONS_LEFT',
  'CERTIFICATE_INVALID',
  'CERTIFICATE_EXPIRING',
] as const;
export interface HealthTrouble {
  readonly code: (typeof troubleCodes)[number];
  /** Ids, ascending; not where it concerns the node that answers alone. */
  readonly nodes?: readonly number[];
  readonly hint: string;
}
type Kind = (status: NodeStatus, edge: Edge) => HealthTrouble | readonly HealthTrouble[] | null;

/** One for each node: both addresses are in the words. */
const twoProcesses: Kind = ({ doubles }) =>
  doubles.map(({ node, first, second }) => ({
    code: 'TWO_PROCESSES',
    nodes: [node],
    hint: `Two processes run as node ${node}: the first at ${first}, the second at ${second}. The second takes no part. Stop one of them; if that is the first, start the other again: it votes once it has caught up.`,
  }));

const refusedFor = ({ refused }: NodeStatus, cause: RefusedPeer['cause']): readonly number[] =>
  refused.filter((peer) => peer.cause === cause).map(({ id }) => id);

/** Such a node copies nothing, and what it knows about the voters is out of date. */
const isLeftBehind = (status: NodeStatus): boolean =>
  status.leaderId === null && status.refused.some(({ cause }) => cause === 'rescuedThere' || cause === 'rescuedTwice');

/** The old folder may hold messages that the rescue lost, so no hint says to delete it. */
const leftBehind: Kind = (status) => {
  const rescued = named(refusedFor(status, 'rescuedThere'));
  const hints = {
    rescuedThere: () =>
      status.leaderId === null
        ? `The cluster was rescued without this node, which is now refused by ${rescued} and copies nothing. Stop this node, move its data folder aside, and start it with an empty one.`
        : `The log was rescued at ${rescued}, but this cluster still has a majority, so two logs take writes now. Back up both, and decide which one goes on. Start the nodes of the other with empty data folders.`,
    rescuedHere: (nodes: string) =>
      `The cluster was rescued without ${nodes}, and refuses every data folder from before the rescue. Stop ${nodes}, move the data aside, and start again with an empty folder.`,
    rescuedTwice: (nodes: string) =>
      `This node and ${nodes} come from different rescues, and refuse each other. The cluster that was rescued last goes on (see "rescue" in /health). Stop the other nodes, move their data folders aside, and start them with empty ones.`,
  };
  return (['rescuedThere', 'rescuedHere', 'rescuedTwice'] as const).flatMap((cause) => {
    const nodes = refusedFor(status, cause);
    if (nodes.length === 0) return [];
    return { code: 'LEFT_BEHIND', ...(cause !== 'rescuedThere' && { nodes }), hint: hints[cause](named(nodes)) };
  });
};

/** The cluster as it would be without refusals. A refused voter is running, and another trouble says what it needs. */
function viewWithRefused(status: NodeStatus, edge: Edge): ClusterView {
  const view = viewOf(edge.node.cluster());
  const running = [...withOtherSecret(status, edge), ...refusedFor(status, 'release')];
  return { ...view, nodes: view.nodes.map((node) => (running.includes(node.id) ? { ...node, is_up: true } : node)) };
}

const noMajority: Kind = (status, edge) => {
  if (status.leaderId !== null || status.identityTrouble === 'TWO_PROCESSES' || isLeftBehind(status)) return null;
  const view = viewWithRefused(status, edge);
  const nodes = absentVoters(view);
  if (nodes.length === 0 || hasMajority(view)) return null;
  return { code: 'NO_MAJORITY', nodes, hint: adviceForAbsent(view) };
};

/** A node that has just started may wait this long for its peers to call. */
const connectingSeconds = 10;
const voterDown: Kind = (status, edge) => {
  if (status.uptimeSeconds < connectingSeconds || status.identityTrouble !== null || isLeftBehind(status)) return null;
  const view = viewWithRefused(status, edge);
  const nodes = absentVoters(view);
  if (nodes.length === 0 || !hasMajority(view)) return null;
  const steps = stepsFor(view).some(({ kind }) => kind === 'replace') ? ` ${commandsFor(status.nodeId, view)}` : '';
  return { code: 'VOTER_DOWN', nodes, hint: adviceForAbsent(view) + steps };
};

/** A node copies the log from the leader, and only a leader can give it a vote (PROTOCOL R25). */
const notVoting: Kind = (status, { node }) => {
  const { identityTrouble: code, nodeId, leaderId } = status;
  if ((code !== 'IDENTITY_LOST' && code !== 'NOT_A_VOTER') || isLeftBehind(status)) return null;
  const cause =
    code === 'IDENTITY_LOST'
      ? 'The cluster knows this node with another data folder, so it does not vote. Start it with that folder, if it is still there.'
      : 'This node is not one of the voters, which may be as you want it.';
  const next =
    leaderId === null
      ? 'It copies nothing until it reaches a leader.'
      : `It copies the log. ${commandsFor(nodeId, viewOf(node.cluster()))}`;
  return { code, hint: `${cause} ${next}` };
};

/** Both sides report a mismatch, because neither knows which of them is wrong. */
const mismatch: Kind = (status) => {
  if (status.identityTrouble !== 'CONFIG_MISMATCH') return null;
  const strangers = refusedFor(status, 'otherCluster');
  const nodes = strangers.length > 0 ? strangers : refusedFor(status, 'otherPeers');
  const hint =
    strangers.length > 0
      ? `This node and ${named(nodes)} have data folders of different clusters. Stop the node that is in the wrong place, and correct its DATA_DIR or PEERS.`
      : `This node and ${named(nodes)} have different lists in PEERS. Give every node the same list, and restart those that had another.`;
  return { code: 'CONFIG_MISMATCH', ...(nodes.length > 0 && { nodes }), hint };
};

const damaged: Kind = (status) => {
  const { identityTrouble, damageFound, memoryLost, leaderId } = status;
  if (isLeftBehind(status)) return null;
  if (damageFound) {
    const hint = 'The log on this disk is damaged. Restart this node: it then takes the damaged part from the others.';
    return { code: 'DAMAGED', hint };
  }
  if (identityTrouble !== 'DAMAGED') return null;
  const [cause, lastResort] = memoryLost
    ? [
        'This node keeps its log in memory, and lost it in a restart.',
        'If a majority has lost the log, stop all nodes, then start them again: they begin an empty log.',
      ]
    : [
        'The log on this disk is damaged; keep a copy of the folder.',
        'If a majority is damaged, stop all nodes, copy all folders, and run distributed-log rescue FOLDER on the one with the most messages.',
      ];
  const withoutLeader = leaderId === null ? ` No node leads now: start those that are down. ${lastResort}` : '';
  return { code: 'DAMAGED', hint: `${cause} It votes again once it has the log from a leader.${withoutLeader}` };
};

/** By which a node that copies gets a vote. */
function commandsFor(self: number, view: ClusterView): string {
  const steps = stepsFor(view);
  if (steps.some(({ command }) => command.startsWith('voters')))
    return steps.map((step) => `${reasonFor(step)}: distributed-log ${step.command}.`).join(' ');
  const isVoter = view.nodes.some(({ id, role }) => id === self && role !== 'copies');
  return `To let it vote: distributed-log voters LIST${isVoter ? ` --new-disk ${self}` : ''}, where LIST names all who shall vote.`;
}

/** Of those who came with another secret the ones that are not connected by now. */
function withOtherSecret({ peers }: NodeStatus, { wrongSecretWith }: Edge): readonly number[] {
  const unlinked = new Set(peers.filter(({ link }) => link !== 'up').map(({ id }) => id));
  return wrongSecretWith().filter((id) => unlinked.has(id));
}
const wrongSecret: Kind = (status, edge) => {
  const nodes = withOtherSecret(status, edge);
  const hint = `This node and ${named(nodes)} have different values of CLUSTER_SECRET. Give every node the same one, and restart those that had another.`;
  return nodes.length === 0 ? null : { code: 'WRONG_SECRET', nodes, hint };
};

const oldRelease: Kind = (status) => {
  const nodes = refusedFor(status, 'release');
  const hint = `This node refuses ${named(nodes)}, whose release is too old for this cluster. Install the release that this node runs there, and restart.`;
  return nodes.length === 0 ? null : { code: 'OLD_RELEASE', nodes, hint };
};

/** A new node does not serve before all of them are there; a formed cluster is content with a majority. */
const notFormed: Kind = ({ serving, clusterId, voters }) => {
  const hint = `This node belongs to no cluster yet: one is formed once all of ${voters.join(', ')} have met. Start those that do not run.`;
  return serving && clusterId === null ? { code: 'NOT_FORMED', hint } : null;
};

/** The lowest id calls nobody, so nobody can tell it that it is at a wrong address, or a copy of the node that is at the right one. */
const notCalled: Kind = ({ nodeId, clusterId, peers, leaderId, refused }) => {
  const isAlone = peers.length > 0 && refused.length === 0 && peers.every(({ link }) => link === 'down');
  const hint = `No other node calls this one. Start those that do not run; they call the address that their PEERS have for node ${nodeId}, and whoever runs there is node ${nodeId} to them.`;
  return clusterId !== null && leaderId === null && isAlone ? { code: 'NOT_CALLED', hint } : null;
};

const nearlyFull = 0.9;
function lessLog({ node }: Edge): string {
  const upgrade = node.cluster().format.agreed < formatOfLimits ? ' Both need distributed-log upgrade first.' : '';
  return `To remove old messages: distributed-log trim ID, and distributed-log keep --days N --gb N from then on.${upgrade}`;
}
/** Also of the others: where a majority has no room, no node takes writes. */
const fullDisks: Kind = ({ nodeId, diskFull, peers }, edge) => {
  const others = peers.flatMap((peer) => (peer.diskFull ? [peer.id] : []));
  const nodes = [...(diskFull ? [nodeId] : []), ...others].sort((a, b) => a - b);
  const hint = `There is no room on the disk of ${named(nodes)}. ${lessLog(edge)} Or make room, or move the data folder to a larger disk; writes go on by themselves.`;
  return nodes.length === 0 ? null : { code: 'DISK_FULL', nodes, hint };
};

/** Early enough to do something about it. */
const nearlyFullDisk: Kind = ({ diskFull, diskUsed }, edge) => {
  if (diskFull || diskUsed === null || diskUsed < nearlyFull) return null;
  const percent = Math.floor(diskUsed * 100);
  const hint = `The disk of this node is ${percent} % full; without room it takes no writes. ${lessLog(edge)}`;
  return { code: 'DISK_NEARLY_FULL', hint };
};

/** Of any voter: `keep` would remove nothing in time. */
const smallDisks: Kind = (_, { node }) =>
  stepsFor(viewOf(node.cluster())).flatMap((step) => {
    if (step.kind !== 'keepLess') return [];
    const hint = `${reasonFor(step)}: distributed-log ${step.command}. Or move the data folder to a larger disk.`;
    return [{ code: 'DISK_TOO_SMALL', nodes: step.nodes, hint }];
  });

/** Said while there still are some. */
const fewConnections: Kind = (_, { openConnections, limits: { maxConnections } }) => {
  const open = openConnections();
  const hint = `Clients have ${open} of ${maxConnections} connections; beyond these they are refused. Close those that nobody uses, or raise MAX_CONNECTIONS, and the number of files that this process may open (ulimit -n).`;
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

const kinds: readonly Kind[] = [
  twoProcesses,
  leftBehind,
  noMajority,
  notVoting,
  mismatch,
  damaged,
  wrongSecret,
  oldRelease,
  notFormed,
  notCalled,
  certificate,
  fullDisks,
  voterDown,
  nearlyFullDisk,
  smallDisks,
  fewConnections,
];

export const troublesOf = (status: NodeStatus, edge: Edge): readonly HealthTrouble[] =>
  kinds.flatMap((kind) => kind(status, edge) ?? []);
