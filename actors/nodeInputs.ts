/** A node's options, the context of its root actor, and the input that each child actor gets from that context. */
import type { EventObject } from 'xstate-pinned';
import type { StreamLimits, StreamSizes } from '../database/schema/limits.ts';
import type { ArchiveSizes } from '../protocol/archive/sizes.ts';
import type { KeyMemory } from '../protocol/dedup/keyTable.ts';
import type { TimingConfig } from '../protocol/election/timing.ts';
import type { NodeId } from '../protocol/epoch.ts';
import type { About } from '../protocol/formats/frames.ts';
import { LogicalLog } from '../protocol/logicalLog.ts';
import type { NodeRecord } from './observer/record.ts';
import type { Addresses } from './peers/directory.ts';
import type { Past, Ports } from './ports.ts';
import type { AgreedClock } from './runtime/agreedClock.ts';
import type { Recovered } from './runtime/events.ts';
import type { DiskTimes } from './runtime/timedDisk.ts';

export interface NodeOptions {
  readonly nodeId: NodeId;
  /** All voters, including this node. */
  readonly voters: readonly NodeId[];
  readonly ports: Ports;
  /** The node with the highest priority is the preferred leader, and the higher id breaks ties. -1000 to 1000. Default: 0. */
  readonly priority?: number;
  readonly timing?: TimingConfig;
  /** The size of a segment file. Default: 32 MiB. */
  readonly segmentBytes?: number;
  /** If set, a new log starts with a segment of this size, and later ones grow to `segmentBytes`. */
  readonly firstSegmentBytes?: number | undefined;
  /** Whether the free space is measured only every ten seconds while nothing is written. */
  readonly restsDisk?: boolean;
  /** How much of the log's tail is kept in memory. Default: 8 MiB. */
  readonly tailBytes?: number;
  /** The capacity of the idempotency key table. It must be the same on all nodes. */
  readonly keyMemory?: KeyMemory;
  /** The sizes of checkpoints and copies of named streams. */
  readonly streamSizes?: StreamSizes;
  /** They apply while this node leads, so they should be the same on all nodes. */
  readonly streamLimits?: StreamLimits;
  readonly archiveSizes?: ArchiveSizes;
  /** The segments are kept in memory (`--memory`). */
  readonly memory?: boolean;
  /** If false, the node rewrites no file, and does not move the horizon while it leads. Default: true. */
  readonly compacts?: boolean;
  /** The node asks for a vote if it has none (R59). */
  readonly autoVote?: boolean;
  /** This node's incident history, which peers can query. */
  readonly past?: Past | null;
  /** The release and address that this node announces to its peers. */
  readonly about?: About;
  /** The newest log format in which a cluster begins if this node founds it. Tests lower it to run in the floor format (R40). */
  readonly foundingFormat?: number;
  /** Why this node must not found a cluster. It may still join one. */
  readonly objectionToFounding?: string | null;
  /** Whether the dashboard shows the actors, whose events are then counted from the start. */
  readonly showsActors?: boolean;
  /** Called once if the node cannot continue. It must end the process. */
  readonly failed?: (reason: string) => void;
  /** Called for every event that is delivered to an actor. */
  readonly onEvent?: (target: string, event: EventObject) => void;
}

export type Settings = Required<Omit<NodeOptions, 'failed' | 'onEvent' | 'showsActors'>> & {
  readonly record: NodeRecord;
  readonly agreedClock: AgreedClock;
  readonly diskTimes: DiskTimes;
};
export interface NodeContext extends Settings {
  readonly recovered: Recovered | null;
  readonly keys: { last: number };
  /** Peers that have a link. */
  readonly linked: Set<NodeId>;
  readonly addresses: Addresses;
  readonly stopped: (() => void) | null;
}

export function recoveredOf({ recovered }: NodeContext): Recovered {
  if (!recovered) throw new Error('the actor tree was built before the log was recovered');
  return recovered;
}
const recoveredLogs = new WeakMap<Recovered, LogicalLog>();
/** The log as it was recovered, for the actors' inputs. The pipeline has its own. Building it decodes every configuration. */
export function logOf(context: NodeContext): LogicalLog {
  const recovered = recoveredOf(context);
  return recoveredLogs.getOrInsertComputed(
    recovered,
    () => new LogicalLog(recovered.log, context.tailBytes, recovered.identity.roster),
  );
}

const committedIn = ({ configurations, commit }: LogicalLog) => configurations.committedAt(commit);
export const metricsInput = (context: NodeContext) => ({
  self: context.nodeId,
  clock: context.ports.clock,
  log: context.ports.log,
  trace: context.record.trace,
  violations: recoveredOf(context).violations,
  configuration: committedIn(logOf(context)),
});
export function ingressInput(context: NodeContext) {
  const { commit, commitLamport, lastCommittedId: lastId } = logOf(context);
  const { clock: time } = context.ports;
  const { agreedClock: wallClock } = context;
  const { boot } = recoveredOf(context).identity;
  const { format } = committedIn(logOf(context));
  return { self: context.nodeId, boot, clock: time, wallClock, commit, commitLamport, lastId, format };
}
export function sessionsInput(context: NodeContext) {
  const log = logOf(context);
  const { commit, commitLamport, lastCommittedId: lastId } = log;
  return {
    self: context.nodeId,
    boot: recoveredOf(context).identity.boot,
    clock: context.ports.clock,
    commit,
    commitLamport,
    lastId,
    lastLamport: log.lastCommittedMessageLamport,
  };
}
export const pipelineInput = (context: NodeContext) => ({
  self: context.nodeId,
  about: context.about,
  clock: context.ports.clock,
  wallClock: context.agreedClock,
  failpoints: context.ports.failpoints,
  leaseHolders: context.ports.leaseHolders,
  recovered: recoveredOf(context),
  tailBytes: context.tailBytes,
  streamSizes: context.streamSizes,
  streamLimits: context.streamLimits,
  compacts: context.compacts,
  archiveRandom: context.ports.archive && context.ports.random,
});
export function electionInput(context: NodeContext) {
  const { identity } = recoveredOf(context);
  const { clock: time, wallClock, random, failpoints, log } = context.ports;
  const { last, configurations } = logOf(context);
  return {
    self: context.nodeId,
    disk: identity.incarnation,
    configuration: configurations.newest,
    priority: context.priority,
    timing: context.timing,
    promised: identity.promised,
    promisedTo: identity.promisedTo,
    position: last,
    bound: identity.clusterId !== null,
    damaged: identity.damaged,
    clock: time,
    wallClock,
    agreedClock: context.agreedClock,
    diskTimes: context.diskTimes,
    random,
    failpoints,
    log,
  };
}
export const autoVoteInput = (context: NodeContext) => ({
  nodeId: context.nodeId,
  disk: recoveredOf(context).identity.incarnation,
  peers: context.voters,
  committed: committedIn(logOf(context)),
  log: context.ports.log,
});
export const directoryInput = (context: NodeContext) => ({
  self: context.nodeId,
  addresses: context.addresses,
  roster: recoveredOf(context).identity.roster,
  configuration: logOf(context).configurations.newest,
});
export const duplicateNodesInput = ({ nodeId, linked, ports }: NodeContext) => ({
  self: nodeId,
  peers: linked,
  clock: ports.clock,
  log: ports.log,
});
export const formationInput = (context: NodeContext) => ({
  identity: recoveredOf(context).identity,
  configuration: logOf(context).configurations.newest,
  about: context.about,
  foundingFormat: context.foundingFormat,
  objectionToFounding: context.objectionToFounding,
  priority: context.priority,
  memoryLost: recoveredOf(context).memoryLost,
  clock: context.ports.clock,
  random: context.ports.random,
  log: context.ports.log,
});
