/**
 * Frames between peers: the messages of PROTOCOL §3. Most are declared here with their binary form. The ping, and those that are sent
 * for each batch, have interfaces, and frameCodec.ts encodes them by hand.
 */

import { type Epoch, type Index, isNodeId, type Lamport, type NodeId, type Position } from '../epoch.ts';
import { type Order, orderIn } from '../membership/changes.ts';
import {
  type Configuration,
  emptyConfiguration,
  encodeConfiguration,
  maxAddressBytes,
  maxMembers,
  maxVoters,
  type Roster,
  readConfiguration,
} from '../membership/configuration.ts';
import { type Batch, maxBatchBytes } from './batch.ts';
import { objectIn } from './json.ts';
import {
  bool,
  bytes,
  checked,
  finite,
  integer,
  type KindsOf,
  kinds,
  type Layout,
  list,
  nullable,
  oneOf,
  struct,
  text,
  trailing,
  u16,
  u32,
  type ValueOf,
  varint,
} from './layouts.ts';
import type { Vitals } from './vitals.ts';
import { maxOneOf, maxPartBytes, maxQuestionBytes, maxViewBytes } from './watching.ts';
import type { EncodedWrite } from './write.ts';

export const protocolVersion = 1;
/** The largest frame: one batch plus space for the fields before it. */
export const maxFrameBytes = maxBatchBytes + 4096;
/** The maximum number of writes in one FORWARD. */
export const maxForwarded = 20_000;

// --------------------------------------------------------------------------------------------------------- fields

const epoch = integer;
const index = integer;
const nonce = integer;
const nodeId = u16;
const clusterId = text(64);
const incarnation = text(64);
const address = text(maxAddressBytes);
const maxOrderBytes = 4096;
/** Enough for an address and a process id. */
const processPlace = text(128);

const priority: Layout<number> = {
  write: (out, value) => out.u16(value + 32_768),
  read: (from) => from.u16() - 32_768,
};

/** Information about a node for operators and for other nodes. */
const about = struct({
  release: text(64),
  /** The `host:port` at which its peers reach it, just `:port` if it does not know its external host, or empty. */
  address,
  /** The newest log format that the node supports. */
  format: u16,
});
export type About = Omit<ValueOf<typeof about>, 'format'>;

const founders = list(struct({ id: nodeId, disk: incarnation }), maxVoters);
const roster: Layout<Roster> = {
  write: (out, all) =>
    founders.write(
      out,
      [...all].map(([id, disk]) => ({ id, disk })),
    ),
  read: (from) => new Map(founders.read(from).map(({ id, disk }) => [id, disk])),
};

const voter = checked(struct({ id: nodeId, address }), ({ id, address }) => isNodeId(id) && address !== '');

/** Every APPEND has one. */
export const position: Layout<Position> = {
  write: (out, { epoch, index }) => out.f64(epoch).f64(index),
  read: (from) => ({ epoch: from.integer(), index: from.integer() }),
};

const room = struct({
  /** How much the log can grow: the rest of its segments, and the further segments that fit. */
  bytes: integer,
  /** With less free space than this, the node refuses new data (R38). */
  reserve: integer,
  segmentBytes: integer,
});
export type Room = ValueOf<typeof room>;

/** The size of the log and the free space on its disk, in bytes. */
export const diskSpace = struct({ log: integer, free: integer, room: trailing(room, undefined) });
export type DiskSpace = ValueOf<typeof diskSpace>;

export const probeNoReasons = ['leader', 'bully', 'abstain'] as const;

/** Identifies the leader term that is being handed over in a leadership transfer (R17). */
const handoverToken = struct({ epoch, by: nodeId });
export type HandoverToken = ValueOf<typeof handoverToken>;

/** Encodes "no voters known". The log starts after its last configuration and has not received the next one yet (R26). */
const nobody = Buffer.alloc(2);
const configuration: Layout<Configuration> = {
  write: (out, value) => out.raw(value.voters.length === 0 ? nobody : encodeConfiguration(value)),
  read(from) {
    if (from.left !== nobody.length) return readConfiguration(from);
    if (from.u16() !== 0) from.fail();
    return emptyConfiguration;
  },
};

const order: Layout<Order> = {
  write: (out, value) => out.text(JSON.stringify(value)),
  read(from) {
    const value = orderIn(objectIn(from.text(maxOrderBytes)));
    if (!value) from.fail();
    return value ?? { revision: null, change: { format: 1 } };
  },
};

export type OrderAnswer =
  | { readonly kind: 'done'; readonly revision: Index }
  | { readonly kind: 'refused'; readonly code: 'CLUSTER_CHANGED' | 'CLUSTER_REFUSED'; readonly reason: string }
  /** The recipient no longer leads. Ask the next leader for the outcome. */
  | { readonly kind: 'notLeader' };

const answerKinds = ['done', 'notLeader', 'CLUSTER_CHANGED', 'CLUSTER_REFUSED'] as const;
const orderAnswer: Layout<OrderAnswer> = {
  write(out, answer) {
    out.u8(answerKinds.indexOf(answer.kind === 'refused' ? answer.code : answer.kind));
    out.f64(answer.kind === 'done' ? answer.revision : 0).text(answer.kind === 'refused' ? answer.reason : '');
  },
  read(from) {
    const kind = from.oneOf(answerKinds);
    const revision = from.integer();
    const reason = from.text(maxOrderBytes);
    if (kind === 'notLeader') return { kind };
    return kind === 'done' ? { kind, revision } : { kind: 'refused', code: kind, reason };
  },
};

const oneOfFrames = checked(varint, (count) => count >= 1 && count <= maxOneOf);

/** A READ_INDEX with this nonce only says that the follower has readers. No read has it, and it gets no reply. */
export const readersNonce = 0;

// ------------------------------------------------------------------------------------------------ declared frames

export const declaredFrames = kinds({
  /** Sent once, as the first frame on a connection. It identifies the sender of all later frames. Only PINGs carry positions. */
  hello: {
    code: 1,
    fields: {
      version: u16,
      clusterId: nullable(clusterId),
      from: nodeId,
      incarnation,
      boot: varint,
      /** The connection's number, which increases within one boot of the dialler. Both sides use the dialler's number. */
      connection: varint,
      /** The ids of the configured voters, in ascending order. */
      membership: list(nodeId, maxMembers),
      priority,
      maxFrameBytes: u32,
      /** Whether the sender kept its log only in memory and has lost it. */
      memoryLost: bool,
      about,
    },
  },
  /** Cluster formation (R25): a node that has the roster sends its `Founding` to voters that have not joined a cluster yet. */
  proposal: { code: 2, fields: { clusterId, roster, foundersFormat: trailing(u16, undefined) } },
  /** The answer to every HELLO, which completes the handshake (R24). */
  greeted: {
    code: 3,
    fields: {
      /** The sender's epoch if it is leading (or establishing or draining) in this boot, otherwise 0. */
      epoch,
      /** The highest send number `n` appended in this epoch for the node and boot that sent the HELLO. */
      appended: integer,
      /** The index of the last appended entry, which may not be durable or committed yet. */
      last: index,
    },
  },
  /**
   * The voters in the sender's newest configuration, with their addresses. It omits the sender and any voter whose address the
   * sender does not know.
   */
  voters: { code: 27, fields: { revision: index, voters: list(voter, 2 * maxVoters) } },

  probe: { code: 5, fields: { nonce } },
  probeOk: { code: 6, fields: { nonce, seenEpoch: epoch } },
  probeNo: { code: 7, fields: { nonce, reason: oneOf(probeNoReasons), seenEpoch: epoch } },
  prepare: { code: 8, fields: { epoch, handover: nullable(handoverToken) } },
  /** It has the newest configuration in the sender's log (R29). */
  promise: { code: 9, fields: { epoch, position, configuration } },
  /** `leaderEpoch` is the epoch of a leader that the sender has heard from within TS, otherwise 0. */
  nack: { code: 10, fields: { refused: epoch, seenEpoch: epoch, leaderEpoch: epoch } },
  handover: { code: 21, fields: { epoch } },

  fetch: { code: 11, fields: { epoch, after: position } },
  /** `hint` is the position of the donor's last entry whose epoch is at most the requested one. */
  fetchBack: { code: 12, fields: { epoch, hint: position } },
  /** The donor can no longer serve its log to the candidate of this epoch. */
  gone: { code: 13, fields: { epoch } },

  reject: { code: 17, fields: { epoch, hint: position } },
  /** Takes back the waiting claim that was forwarded as `n`. If the leader still holds it, it refuses it. */
  withdraw: { code: 28, fields: { n: varint } },

  /**
   * `epoch` is the one that the sender has promised, if it counts as a voter. For this read, that confirms the leader of that epoch
   * (R6a). It is null for non-voters.
   */
  readIndex: { code: 22, fields: { nonce, epoch: trailing(epoch, null) } },
  readIndexOk: { code: 23, fields: { nonce, epoch, index } },
  readIndexNo: { code: 24, fields: { nonce } },

  /** An admin request forwarded to the leader (R28). TOLD is the reply. */
  ask: { code: 25, fields: { nonce, order } },
  told: { code: 26, fields: { nonce, answer: orderAnswer } },

  // Codes from 40 up are for monitoring and play no part in replication.
  /** Subscribes to the recipient's views, because the sender's dashboard is open. Expires after a few seconds. */
  watch: { code: 40, fields: { wanted: struct({ trace: bool, actors: bool, oneOf: oneOfFrames }) } },
  /** Sent repeatedly in reply to WATCH: a NodeView as JSON text. The content has not been validated. */
  view: { code: 41, fields: { bytes: bytes(maxViewBytes) } },
  /** Asks for a part of the recipient's incident history of some period. Parts are counted from 0. */
  recall: { code: 43, fields: { nonce, part: varint, question: text(maxQuestionBytes) } },
  recalled: {
    code: 44,
    fields: {
      nonce,
      part: varint,
      parts: varint,
      /** When the question arrived and when this answer was sent, by the responder's wall clock. */
      heardAt: finite,
      saidAt: finite,
      /** The content has not been validated. */
      bytes: bytes(maxPartBytes),
    },
  },
  /**
   * Reports a duplicate node: two processes run with one identity. Sent only to peers with a higher id. The others are dialled
   * by both processes, and notice it themselves. The original runs at `first`, and `toSecond` says whether the recipient is the duplicate.
   */
  doubled: { code: 42, fields: { node: nodeId, first: processPlace, second: processPlace, toSecond: bool } },
  /** What the sender last knew of the recipient's disk: its boot, and the committed index that it held. Both are 0 if it knows nothing (R25a). */
  sighted: { code: 45, fields: { boot: varint, index: varint } },
  /** The sender's disk holds the committed log up to this index. It is sent only after the recipient's SIGHTED has been checked. */
  holding: { code: 46, fields: { index: varint } },
});

// ------------------------------------------------------------------------------------------------- encoded by hand

export const unelectableReasons = ['none', 'disconnected', 'damaged', 'unbound', 'grey', 'leaving', 'disk'] as const;
export type Unelectable = (typeof unelectableReasons)[number];
/** The states of a node that has no work of its own (election/rest.ts). */
export type Idleness = 'alert' | 'resting';
export interface Ping {
  readonly kind: 'ping';
  /** Sender's monotonic clock, milliseconds. */
  readonly sentAt: number;
  /** The last `sentAt` received from the recipient, or -1. `heldMs` is the time between receiving it and sending this ping. */
  readonly echo: number;
  readonly heldMs: number;
  /** Since its last ping, the sender received data from the recipient but no ping. On a slow link, pings queue behind data. */
  readonly receiving: boolean;
  readonly quorumConnected: boolean;
  /** The reason why the sender should not lead, or 'none'. */
  readonly unelectable: Unelectable;
  /** The sender's epoch if it is the leader, otherwise 0. */
  readonly leading: Epoch;
  readonly promised: Epoch;
  readonly seenEpoch: Epoch;
  readonly commit: Index;
  readonly position: Position;
  /** The sender's current read index round. Set only by a leader. */
  readonly readRound: number;
  /** `confirmRound` is the newest read round received from the leader of `confirmEpoch`, or 0 for none. */
  readonly confirmEpoch: Epoch;
  readonly confirmRound: number;
  /** The agreed start index of the log (R35). Set only by a leader. */
  readonly start: Index;
  /** Null if unknown. */
  readonly space: DiskSpace | null;
  readonly vitals?: Vitals | undefined;
  /** Absent if the sender is busy. A node that cannot rest therefore keeps its peers awake (R104). */
  readonly idle?: Idleness | undefined;
}
export interface Data {
  readonly kind: 'data';
  readonly epoch: Epoch;
  readonly after: Position;
  /** Whether more batches will follow without another FETCH. */
  readonly more: boolean;
  /** See `Append.begins`. */
  readonly begins?: true;
  readonly batch: Batch;
}
export interface Append {
  readonly kind: 'append';
  readonly epoch: Epoch;
  readonly previous: Position;
  readonly commit: Index;
  readonly readRound: number;
  /** Marks a notification that needs no ACK. */
  readonly quiet: boolean;
  /**
   * The sender's log starts with this batch, either on disk or by agreement. A follower that lacks `previous` replaces its whole
   * log with the batch (R34).
   */
  readonly begins?: true;
  readonly batch: Batch | null;
}
export interface Ack {
  readonly kind: 'ack';
  readonly epoch: Epoch;
  /** The last index of the batch in the APPEND that is being acknowledged (R8). */
  readonly match: Index;
  readonly readRound: number;
  /** Set by a node with a damaged log. Its ACKs advance `next` but never `match`, so they do not count for commits (R-D3). */
  readonly learner: boolean;
}
/**
 * The earliest point at which a write may have been tried: either the origin's commit index at that time, or the Lamport time
 * that the client gave. Both share one number on the wire.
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
  /** The write is refused if this is before the key table's floor. */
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
  /** Set if the key was a duplicate. Holds the metadata of the original write. */
  readonly earlier: { readonly origin: NodeId; readonly seen: number; readonly physicalSeconds: number } | null;
}
export interface ForwardOk {
  readonly kind: 'forwardOk';
  readonly results: readonly ForwardResult[];
}
export const refusals = ['notLeader', 'overloaded', 'keyReused', 'keyExpired', 'diskFull', 'withdrawn'] as const;
/** `keysFull` is always certain. */
export type Refusal = (typeof refusals)[number] | 'keysFull';
export interface ForwardNo {
  readonly kind: 'forwardNo';
  readonly ns: readonly number[];
  /** True if the writes were never added to the in-memory log or sent in an APPEND. */
  readonly certain: boolean;
  readonly reason: Refusal;
}

export type Frame = KindsOf<typeof declaredFrames> | Ping | Data | Append | Ack | Forward | ForwardOk | ForwardNo;
export type FrameKind = Frame['kind'];
export type FrameOf<K extends FrameKind> = Extract<Frame, { kind: K }>;

export type Hello = FrameOf<'hello'>;
export type Greeted = FrameOf<'greeted'>;
export type Prepare = FrameOf<'prepare'>;
