/**
 * The interface between a node and the HTTP layer. This is the only place with promises: inside the node everything is an
 * event, and nodeFacade.ts translates between the two.
 *
 * Calls never reject. Errors are returned as values, and only a bug throws.
 */

import type { StreamRange } from '../database/reading/reading.ts';
import type { StreamChunk } from '../database/schema/chunks.ts';
import type { StreamLimits } from '../database/schema/limits.ts';
import type { Operation } from '../database/schema/operations.ts';
import type { StreamRequest } from '../database/schema/requests.ts';
import type { StreamId } from '../database/schema/rows.ts';
import type { Step } from '../database/schema/steps.ts';
import type { StreamTable } from '../database/table/table.ts';
import type { Index, Lamport, NodeId } from '../protocol/epoch.ts';
import type { Batch } from '../protocol/formats/batch.ts';
import type { OrderAnswer } from '../protocol/formats/frames.ts';
import type { Histogram } from '../protocol/histogram.ts';
import type { Order } from '../protocol/membership/changes.ts';
import type { Ids } from '../protocol/membership/configurations.ts';
import type { ChartView, SeenView, TrafficView, Wanted } from './observation.ts';
import type { ClusterStatus, NodeStatus } from './status.ts';

// -------------------------------------------------------------------------------------------------------- writing

export interface AppendRequest {
  /** One or more UTF-8 messages. They form one write, which is appended contiguously and atomically. */
  readonly contents: readonly Buffer[];
  readonly key?: { readonly key: string; readonly bodyHash: Buffer } | undefined;
  /**
   * For a keyed write, a Lamport time that the client saw before its first attempt. If keys from that time may have been
   * forgotten, the write fails with KEY_EXPIRED.
   */
  readonly keySince?: Lamport | undefined;
  /** The client's Lamport token. The write waits until this node has committed up to that time. */
  readonly lamportTime?: Lamport | undefined;
  /** How long the caller waits, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * Per-producer ordering. Writes that pass the same object enter the log in the order of their calls. After one of them
   * fails, those still waiting fail as `not_done`.
   */
  readonly lane?: object;
  /** The contents are encoded requests to named streams. */
  readonly isStreams?: true;
  /** The write is a claim that waits at the leader (R80), and is withdrawn when its time is up. */
  readonly waits?: boolean;
  /** Full disks still accept the write (R38). */
  readonly isRemoval?: boolean;
}

/** A run: many single-message writes for the cost of one. Message i has the idempotency key `session:first + i` (R10e). */
export interface RunRequest extends Omit<AppendRequest, 'key'> {
  readonly session: string;
  readonly first: number;
}
/** Either one outcome for the whole run, or one per message. */
export type RunOutcomes = readonly (Appended | RequestError)[];

/** Message i of the request has id `firstId + i` and Lamport time `firstLamport + i`. */
export interface Appended {
  readonly kind: 'done';
  readonly firstId: number;
  readonly firstLamport: Lamport;
  readonly count: number;
  /** The node that received the write from the client. If `repeated` is set, this refers to the earlier attempt. */
  readonly nodeId: NodeId;
  readonly seen: number;
  readonly physicalSeconds: number;
  /** The write was a duplicate, and this is the result of the first attempt. */
  readonly repeated: boolean;
  /** What the leader logged for a write to named streams, which may be a refusal (R44). Absent if `repeated` is set. */
  readonly steps?: readonly Step<Operation>[];
}

/** Why a call failed. `api/errors.ts` maps each code to a status, a message and a hint. */
export type RequestErrorCode =
  | 'NO_LEADER'
  | 'LEADER_UNREACHABLE'
  | 'OUTCOME_UNKNOWN'
  | 'LOG_NOT_CAUGHT_UP'
  | 'LOG_REPLACED'
  | 'LAMPORT_TIME_ABSURD'
  | 'KEY_REUSED'
  | 'KEY_EXPIRED'
  | 'TOO_MANY_KEYS'
  | 'OVERLOADED'
  | 'DISK_FULL'
  | 'DAMAGED'
  | 'NOT_LINEARIZABLE'
  | 'IDENTITY_LOST'
  | 'ARCHIVE_UNAVAILABLE'
  | 'STOPPING'
  | 'STARTING';

/** The `kind` of every `RequestError`. Programs see it through the facade that `serve` returns, so its value cannot change. */
export const errorKind = 'trouble';
export const isError = (result: { readonly kind: string } | null | undefined): result is RequestError =>
  result?.kind === errorKind;

export interface RequestError {
  readonly kind: typeof errorKind;
  readonly code: RequestErrorCode;
  /** `not_done`: the write is definitely not in the log, so a retry is safe. `unknown`: it may be committed, now or later. */
  readonly outcome: 'not_done' | 'unknown';
  /** Details for the error message, such as the node's state and what was requested. */
  readonly detail: string;
  readonly retryAfterMs?: number;
}

// -------------------------------------------------------------------------------------------------------- reading

export interface ReadRequest {
  readonly lamportTime?: Lamport;
  readonly linearizable?: boolean;
  readonly timeoutMs: number;
}

/** How far the caller may read: this node's commit point at the moment when the request's conditions were met. */
export interface ReadPoint {
  readonly kind: 'ready';
  /** The highest committed message id, or 0 if there is none. */
  readonly lastId: number;
  /** The Lamport time of the newest committed *message*, or 0 if there is none. */
  readonly lastLamport: Lamport;
}

/** One message as clients see it. */
export interface Message {
  readonly id: number;
  readonly content: string;
  readonly lamport: Lamport;
  readonly nodeId: NodeId;
  readonly physicalSeconds: number;
  readonly seen: number;
}

// -------------------------------------------------------------------------------------------------- named streams

/** The committed state of the streams at this node. Use it at once, because the table changes with the next commit. */
export interface StreamsView {
  readonly kind: 'view';
  readonly table: Readonly<Omit<StreamTable, 'apply' | 'draft'>>;
  /** The limits as this node would enforce them. */
  readonly limits: StreamLimits;
  readonly wallClock: { now(): number };
  /** This node's estimate of the stream clock (R47). */
  streamClock(): number;
  /** The log format that the cluster has agreed on. */
  readonly format: number;
  readonly commit: Lamport;
  /** Messages before this offset have been trimmed (R50), and are not in the archive either. */
  readonly start: Lamport;
  /** The same two points as log indexes, for `scan`. */
  readonly commitIndex: Index;
  readonly startIndex: Index;
  /** After a restore from a backup, lower offsets are those of the old cluster. Otherwise it is 0. */
  readonly firstOffset: Lamport;
  /** The start of what is on the disks. What lies between `start` and this is only in the archive. */
  readonly localStart: Lamport;
  readonly localStartIndex: Index;
  /** Up to this time, the nodes may have forgotten such an idempotency key, and the reply to its write (R138). */
  keyFloorFor(key: string): Lamport;
  /** Call this with a snapshot of the table, to keep its messages readable until you call the result (R141). */
  keepMessages(): () => void;
}

/** Called when a commit changes a stream, with the messages that it added if they are known. It must return quickly. */
export type StreamListener = (chunk: StreamChunk | null) => void;

export interface StreamWriteOptions extends Pick<AppendRequest, 'keySince' | 'lamportTime' | 'timeoutMs'> {
  readonly key?: string | undefined;
  /** For a claim that waits: when this aborts, the claim is withdrawn. It may have been granted by then. */
  readonly until?: AbortSignal | undefined;
}

/** One part of a joint write. Its steps must name different streams, and are appended whole or not at all. */
export interface Part {
  readonly steps: readonly Step<StreamRequest>[];
  readonly key?: string | undefined;
}

export type RangeResult = readonly StreamChunk[] | RequestError;

export interface StreamsFacade {
  /** The steps must name different streams, and are appended whole or not at all. */
  write(steps: readonly Step<StreamRequest>[], options: StreamWriteOptions): Promise<Appended | RequestError>;
  /** Makes a joint write (R81). Its parts are sent together and in order, and each has its own outcome. */
  writeJointly(
    parts: readonly Part[],
    options: Omit<StreamWriteOptions, 'key' | 'until'>,
  ): Promise<readonly (Appended | RequestError)[]>;
  view(): StreamsView | RequestError;
  /** Returns the first writes of the range that still exist. The first may hold messages before `after` too. */
  read(range: StreamRange): Promise<RangeResult>;
  /** Like `read` for each of the first ranges, and for at least one. It begins no further read once it has found `maxBytes`. */
  readMany(ranges: readonly StreamRange[], maxBytes: number): Promise<readonly RangeResult[]>;
  /** Returns about `maxBytes` of committed batches, from the one that holds `after + 1`, or none if that has been trimmed. */
  scan(after: Index, maxBytes: number): Promise<readonly Batch[] | RequestError>;
  /**
   * Watches one stream or group, a prefix that is empty or ends in a slash, `*` for every write to streams and groups, a claim's name for
   * its `endWait`, or the name of a job's side stream for its creation. Returns the function that ends the subscription.
   */
  watch(id: StreamId | string, listener: StreamListener): () => void;
}

// ----------------------------------------------------------------------------------------------------- monitoring

/** Counters since the process started or since the last reset. See metrics.ts. */
export interface MetricsReading {
  readonly uptimeSeconds: number;
  readonly messagesSent: number;
  readonly messagesReceived: number;
  readonly causalityViolations: number;
  readonly leaderElections: number;
  /** The time from sending a batch until a follower acknowledges it, over the last minute. */
  readonly averageLatencyMs: number;
  readonly p95LatencyMs: number;
  /** Averaged over the last 10 seconds. */
  readonly messagesPerSecond: number;
  /** The same three figures for the messages of named streams. */
  readonly streamMessages: TrafficView;
  readonly latencyMeasurements: readonly { readonly source: NodeId; readonly target: NodeId; readonly ms: number }[];
  readonly histograms: Readonly<Record<'commit_latency' | 'fsync' | 'election', Histogram>>;
  /** The writes to named streams that this node took from clients, by what the leader decided. */
  readonly streamWrites: Readonly<Record<'written' | 'unchanged' | 'refused', number>>;
  /** Monotonic counters by name without prefix or `_total`, for Prometheus. */
  readonly counters: Readonly<Record<string, number>>;
}

/** Receives this node's new view and the latest views of its peers, at most every 100 ms. It must return quickly. */
export type ViewListener = (views: readonly SeenView[]) => void;
/** A subscription to views. It lasts until `end` is called. */
export interface Watching {
  /** Changes what the views should include. */
  want(wanted: Wanted): void;
  end(): void;
}

/** A peer's incident history for the requested period, or the reason why it is unavailable. */
export type PastOfPeer = { readonly peer: NodeId } & (
  | {
      readonly kind: 'answered';
      readonly bytes: Buffer;
      /** How far the peer's wall clock is ahead of ours, and the error bound of that estimate. */
      readonly aheadMs: number;
      readonly withinMs: number;
    }
  | { readonly kind: 'unreachable' }
);

/** Called in order, each time the commit index advances. It must return quickly. */
export type CommitListener = (point: ReadPoint) => void;

/** The outcome of an admin request. */
export type OrderOutcome =
  | Exclude<OrderAnswer, { kind: 'notLeader' }>
  /** No answer arrived in time. Call `cluster()` to see whether the request took effect. */
  | { readonly kind: 'unknown' };

export interface NodeFacade {
  readonly streams: StreamsFacade;
  append(request: AppendRequest): Promise<Appended | RequestError>;
  appendRun(request: RunRequest): Promise<RunOutcomes>;
  /** Returns why a write of this size (or, without a size, any write) would be refused now. Call it before reading a body. */
  writeRefusal(bytes?: number): RequestError | null;
  /** Waits until the request's conditions are met. */
  readPoint(request: ReadRequest): Promise<ReadPoint | RequestError>;
  /**
   * Returns the committed batches that hold the messages with ids in (afterId, upToId], in order. The result is about
   * `maxBytes` long, and has at least one batch if there are any. The first and last batch may hold extra messages, so filter
   * by id. To read a long range, call again from the last batch's `nextId - 1` until the result is empty. Only a read of an
   * id for which `isArchived` holds can fail.
   */
  read(afterId: number, upToId: number, maxBytes: number): Promise<readonly Batch[] | RequestError>;
  /** Returns the next contiguous range of message ids after this id and, if ids are missing before that range, the reason. */
  idsAfter(id: number): Ids;
  /** Whether this id precedes the local log of a cluster that has an archive, or may have one. Reading it can then fail. */
  isArchived(id: number): boolean;
  /** Identifies the log, and changes only if the log is replaced. Null until this node has committed an entry. */
  logId(): string | null;
  status(): NodeStatus;
  /** The cluster's members and voters, as far as this node knows. */
  cluster(): ClusterStatus;
  /** Sends an admin request, such as a membership change (R28), to the leader. */
  order(order: Order): Promise<OrderOutcome | RequestError>;
  metrics(): MetricsReading;
  resetMetrics(): void;
  /** Returns the function that ends the subscription. */
  onCommit(listener: CommitListener): () => void;
  /** Subscribes to live views of the cluster. Without subscribers, nothing is recorded or requested from peers. */
  watch(wanted: Wanted, listener: ViewListener): Watching;
  /** Queries the incident history of all peers (`Past` in ports.ts). Resolves within two seconds. */
  recall(question: string): Promise<readonly PastOfPeer[]>;
  /** The node's statecharts as data. They are listed per machine, so the actor `link:2` uses the chart `link`. */
  charts(): readonly ChartView[];
}
