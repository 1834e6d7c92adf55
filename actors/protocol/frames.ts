/** Frames between peers: the messages of PROTOCOL §3. Their binary form is in frameCodec.ts. */
import { type Batch, maxBatchBytes } from './batch.ts';
import type { Order } from './changes.ts';
import type { Configuration, Incarnation, Roster } from './configuration.ts';
import type { Epoch, Index, Lamport, NodeId, Position } from './epoch.ts';
import type { Wanted } from './watching.ts';
import type { EncodedWrite } from './write.ts';

export const protocolVersion = 1;
/** Biggest frame: one batch, and room for the fields before it. */
export const maxFrameBytes = maxBatchBytes + 4096;
/** Writes in one FORWARD, at most. */
export const maxForwarded = 20_000;

/** First on every connection, once; everything after it is bound to that. */
export interface Hello {
  readonly kind: 'hello';
  readonly version: number;
  readonly clusterId: string | null;
  readonly from: NodeId;
  readonly incarnation: Incarnation;
  readonly boot: number;
  /** Rising within a boot of the dialler; of the two sides' numbers the dialler's counts. */
  readonly connection: number;
  /** Voters by configuration, ascending. */
  readonly membership: readonly NodeId[];
  readonly priority: number;
  readonly maxFrameBytes: number;
  /** The log was kept in memory only, and is gone. */
  readonly memoryLost: boolean;
  /** Null on connections below version 3. */
  readonly about: (About & Knowledge) | null;
}
/** What people and other nodes want to know of a node. */
export interface About {
  readonly release: string;
  /** Where its peers reach it, `host:port`; `:port` where it does not know by which address others see it; or empty. */
  readonly address: string;
}
interface Knowledge {
  /** The newest log format that it knows; 2 on connections below version 4. */
  readonly format: number;
}
export const formatOf = ({ about }: Pick<Hello, 'about'>): number => about?.format ?? 1;
/** Formation (R25): the holder of a roster repeats it to virgin voters. */
export interface Proposal {
  readonly kind: 'proposal';
  readonly clusterId: string;
  readonly roster: Roster;
}
/**
 * Who votes by the newest configuration that the sender has, and where they are; without itself, and those of whom it does not
 * know that. On connections from version 5 on.
 */
export interface Voters {
  readonly kind: 'voters';
  readonly revision: Index;
  readonly voters: readonly { readonly id: NodeId; readonly address: string }[];
}
/** The answer to every HELLO (R24). */
export interface Greeted {
  readonly kind: 'greeted';
  /** Non-zero only while leading (also establishing, draining) in this boot. */
  readonly epoch: Epoch;
  /** The highest n of the greeted origin and boot that was appended in this epoch. */
  readonly appended: number;
  /** The log's end, appended but perhaps not yet fsynced or committed. */
  readonly last: Index;
}
export type Unelectable = 'none' | 'disconnected' | 'damaged' | 'unbound' | 'grey' | 'leaving' | 'disk';
export const unelectableReasons: readonly Unelectable[] = [
  'none',
  'disconnected',
  'damaged',
  'unbound',
  'grey',
  'leaving',
  'disk',
];
export interface Ping {
  readonly kind: 'ping';
  /** Sender's monotonic clock, milliseconds. */
  readonly sentAt: number;
  /** The `sentAt` last received from the addressee, or -1; and how long it was held before this answer. */
  readonly echo: number;
  readonly heldMs: number;
  /** Since its last ping the sender got something from the addressee, but no ping: they wait behind data on a thin link. */
  readonly receiving: boolean;
  readonly quorumConnected: boolean;
  /** Why the sender could not lead well, or 'none'. */
  readonly unelectable: Unelectable;
  /** The sender's epoch while it leads, else 0. */
  readonly leading: Epoch;
  readonly promised: Epoch;
  readonly seenEpoch: Epoch;
  readonly commit: Index;
  readonly position: Position;
  /** The sender's own, only if leading. */
  readonly readRound: number;
  /** The newest round heard of the leader of `confirmEpoch`; 0 = none. */
  readonly confirmEpoch: Epoch;
  readonly confirmRound: number;
  /** With which entry the log begins by agreement (R35), only if leading; 0 on connections below version 5. */
  readonly start: Index;
  /** Null also on connections below version 5. */
  readonly space: DiskSpace | null;
}
/** In bytes: what the log takes on its disk, and what is free there. */
export interface DiskSpace {
  readonly log: number;
  readonly free: number;
}
export interface Probe {
  readonly kind: 'probe';
  readonly nonce: number;
}
export interface ProbeOk {
  readonly kind: 'probeOk';
  readonly nonce: number;
  readonly seenEpoch: Epoch;
}
export interface ProbeNo {
  readonly kind: 'probeNo';
  readonly nonce: number;
  readonly reason: 'leader' | 'bully' | 'abstain';
  readonly seenEpoch: Epoch;
}
export const probeNoReasons = ['leader', 'bully', 'abstain'] as const;
/** Names the leadership that is handed over (R17). */
export interface HandoverToken {
  readonly epoch: Epoch;
  readonly by: NodeId;
}
export interface Prepare {
  readonly kind: 'prepare';
  readonly epoch: Epoch;
  readonly handover: HandoverToken | null;
}
export interface Promised {
  readonly kind: 'promise';
  readonly epoch: Epoch;
  readonly position: Position;
  /** The newest one in the promiser's log (R29); null on connections below version 3: there nothing was ever changed. */
  readonly configuration: Configuration | null;
}
export interface Nack {
  readonly kind: 'nack';
  readonly refused: Epoch;
  readonly seenEpoch: Epoch;
  /** Of a live leader heard within TS, else 0. */
  readonly leaderEpoch: Epoch;
}
export interface Fetch {
  readonly kind: 'fetch';
  readonly epoch: Epoch;
  readonly after: Position;
}
export interface FetchBack {
  readonly kind: 'fetchBack';
  readonly epoch: Epoch;
  /** The end of the donor's last entry with an epoch at or below the asked one. */
  readonly hint: Position;
}
/** The donor's log no longer serves this epoch. */
export interface Gone {
  readonly kind: 'gone';
  readonly epoch: Epoch;
}
export interface Data {
  readonly kind: 'data';
  readonly epoch: Epoch;
  readonly after: Position;
  /** Further batches follow without being asked for. */
  readonly more: boolean;
  /** As in APPEND. */
  readonly begins?: true;
  readonly batch: Batch;
}
export interface Append {
  readonly kind: 'append';
  readonly epoch: Epoch;
  readonly previous: Position;
  readonly commit: Index;
  readonly readRound: number;
  /** News only: no ACK is wanted. */
  readonly quiet: boolean;
  /** For the sender alone, and not among the bytes: no write waits for this frame, and it may stay so long (link/outbox.ts). */
  readonly holdMs?: number;
  /**
   * The sender's log begins with this batch, or is agreed to: whoever lacks `previous` puts it in place of its whole log (R34).
   * Only where format 3 is agreed.
   */
  readonly begins?: true;
  readonly batch: Batch | null;
}
export interface Ack {
  readonly kind: 'ack';
  readonly epoch: Epoch;
  /** End of the batch of the answered APPEND (R8). */
  readonly match: Index;
  readonly readRound: number;
  /** From a damaged node: moves `next`, never `match` (R-D3). */
  readonly learner: boolean;
}
export interface Reject {
  readonly kind: 'reject';
  readonly epoch: Epoch;
  readonly hint: Position;
}
/**
 * When a write may first have been tried: what its origin had committed then, or the Lamport time that its client says. Both
 * are one number, as in the first release, which takes every Lamport time for "just now".
 */
export type FirstTry = number;
const lamportTimes = 2 ** 52;
export const triedAt = (lamport: Lamport): FirstTry => lamportTimes + Math.min(lamport, lamportTimes - 1);
export const isTriedBefore = (
  firstTry: FirstTry,
  entry: { readonly index: Index; readonly lamport: Lamport },
): boolean => (firstTry < lamportTimes ? firstTry < entry.index : firstTry - lamportTimes < entry.lamport);

export interface ForwardedWrite {
  readonly write: EncodedWrite;
  /** What is older than the key table's floor is refused. */
  readonly firstTry: FirstTry;
}
export interface Forward {
  readonly kind: 'forward';
  readonly epoch: Epoch;
  readonly writes: readonly ForwardedWrite[];
}
export interface ForwardResult {
  readonly n: number;
  readonly firstId: number;
  readonly firstLamport: Lamport;
  /** Set when the key was known: what the first try had. */
  readonly earlier: { readonly origin: NodeId; readonly seen: number; readonly physicalSeconds: number } | null;
}
export interface ForwardOk {
  readonly kind: 'forwardOk';
  readonly results: readonly ForwardResult[];
}
export const refusals = ['notLeader', 'overloaded', 'keyReused', 'keyExpired', 'diskFull'] as const;
/** `keysFull` is always certain. The first release does not know it, and is told that the leader is overloaded. */
export type Refusal = (typeof refusals)[number] | 'keysFull';
export interface ForwardNo {
  readonly kind: 'forwardNo';
  readonly ns: readonly number[];
  /** Never put into the log in memory nor into an APPEND. */
  readonly certain: boolean;
  readonly reason: Refusal;
}
export interface Handover {
  readonly kind: 'handover';
  readonly epoch: Epoch;
}
export interface ReadIndex {
  readonly kind: 'readIndex';
  readonly nonce: number;
  /**
   * The one that the asker has promised, if it counts as a voter: then it counts for the leader of that epoch, for this read
   * (R6a). Null also on connections of version 1, which know no such field.
   */
  readonly epoch: Epoch | null;
}
export interface ReadIndexOk {
  readonly kind: 'readIndexOk';
  readonly nonce: number;
  readonly epoch: Epoch;
  readonly index: Index;
}
export interface ReadIndexNo {
  readonly kind: 'readIndexNo';
  readonly nonce: number;
}

/** A person's order on its way to the leader (R28), and what came of it. On connections from version 3 on. */
export interface Ask {
  readonly kind: 'ask';
  readonly nonce: number;
  readonly order: Order;
}
export interface Told {
  readonly kind: 'told';
  readonly nonce: number;
  readonly answer: OrderAnswer;
}
export type OrderAnswer =
  | { readonly kind: 'done'; readonly revision: Index }
  | { readonly kind: 'refused'; readonly code: 'CLUSTER_CHANGED' | 'CLUSTER_REFUSED'; readonly reason: string }
  /** Not any more: the next leader knows. */
  | { readonly kind: 'notLeader' };

/** People look at the sender's page: it wants to show the addressee too. Good for a few seconds. */
export interface Watch {
  readonly kind: 'watch';
  readonly wanted: Wanted;
}
/** The answer, again and again: a NodeView as JSON text. What is in it nobody has checked. */
export interface View {
  readonly kind: 'view';
  readonly bytes: Buffer;
}

/** Somebody asks what all nodes kept of some time. On connections from version 6 on. */
export interface RecallAsked {
  readonly kind: 'recall';
  readonly nonce: number;
  /** Of the answer, from 0 on. */
  readonly part: number;
  readonly question: string;
}
export interface Recalled {
  readonly kind: 'recalled';
  readonly nonce: number;
  readonly part: number;
  readonly parts: number;
  /** When the question came and this answer left, by the wall clock of who answers. */
  readonly heardAt: number;
  readonly saidAt: number;
  /** What is in it nobody has checked. */
  readonly bytes: Buffer;
}

/**
 * Two processes run as one node. Told to whoever has a higher id and is of a release that names its process: the others do
 * not know this frame, or hear both call themselves.
 */
export interface Doubled {
  readonly kind: 'doubled';
  readonly node: NodeId;
  /** Where the one runs that was there first, and where the other. */
  readonly first: string;
  readonly second: string;
  /** The addressee is that other one. */
  readonly toSecond: boolean;
}

export type Frame =
  | Hello
  | Proposal
  | Voters
  | Greeted
  | Ping
  | Probe
  | ProbeOk
  | ProbeNo
  | Prepare
  | Promised
  | Nack
  | Fetch
  | FetchBack
  | Gone
  | Data
  | Append
  | Ack
  | Reject
  | Forward
  | ForwardOk
  | ForwardNo
  | Handover
  | ReadIndex
  | ReadIndexOk
  | ReadIndexNo
  | Ask
  | Told
  | Watch
  | View
  | RecallAsked
  | Recalled
  | Doubled;
export type FrameKind = Frame['kind'];
export type FrameOf<K extends FrameKind> = Extract<Frame, { kind: K }>;
