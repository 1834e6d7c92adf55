/**
 * Applier: the database, as replication sees it on every node. It applies each committed batch to the stream table, and keeps what
 * this node knows about that table apart from the log.
 *
 * `Core` and `Pipeline` only call its methods, so they do not depend on what the table holds. Its fields are for the database's own
 * code. The leader has a second link to the database, which decides writes (leader/streams/decider.ts).
 */

import { OpenSnapshots } from '../../database/compaction/openSnapshots.ts';
import { closingSeconds } from '../../database/schema/erasures.ts';
import type { StreamLimits, StreamSizes } from '../../database/schema/limits.ts';
import { CommittedStreams, hasClockReading, type LoggedWrite } from '../../database/table/committed.ts';
import { LeaseAges } from '../../database/table/groups/leaseAges.ts';
import type { StreamTable } from '../../database/table/table.ts';
import type { KeyTable } from '../../protocol/dedup/keyTable.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { DiskSpace } from '../../protocol/formats/frames.ts';
import type { LogicalLog } from '../../protocol/logicalLog.ts';
import type { Configuration } from '../../protocol/membership/configuration.ts';
import type { Clock, LeaseHolders } from '../ports.ts';
import type { CommitAdvanced } from '../runtime/events.ts';
import { type Scope, tell } from '../runtime/system.ts';

const reportTableEveryMs = 500;

export interface ApplierInput {
  readonly leaseHolders?: LeaseHolders | undefined;
  readonly streamSizes: StreamSizes;
  readonly streamLimits: StreamLimits;
}

/** The parts of `Core` that the applier reads. */
interface Node {
  readonly clock: Clock;
  readonly scope: Scope;
  readonly log: LogicalLog;
  readonly keys: KeyTable;
  readonly configuration: Configuration;
  readonly space: DiskSpace | null;
  readonly room: { readonly reserve: number };
}

type Applied = Pick<CommitAdvanced, 'streamWrites' | 'changedGroups' | 'hasNewTable'>;

export class Applier {
  streams: CommittedStreams;
  readonly snapshots = new OpenSnapshots();
  readonly leaseAges = new LeaseAges();
  readonly leaseHolders: LeaseHolders | undefined;
  /** When this node last saw a reading of the stream clock committed (R47). */
  streamClockSeenAt: number;
  readonly streamSizes: StreamSizes;
  readonly streamLimits: StreamLimits;
  readonly #node: Node;
  /** Whether live readers have yet to learn that the table is complete. */
  #isRebuilding: boolean;
  #closedAt = Number.NEGATIVE_INFINITY;
  #tableReportedAt = Number.NEGATIVE_INFINITY;

  constructor(node: Node, input: ApplierInput, recovered: CommittedStreams) {
    this.#node = node;
    this.streams = recovered;
    this.leaseHolders = input.leaseHolders;
    this.streamClockSeenAt = node.clock.now();
    this.streamSizes = input.streamSizes;
    this.streamLimits = input.streamLimits;
    this.#isRebuilding = !this.hasAllStreams;
  }

  get table(): StreamTable {
    return this.streams.table;
  }
  /**
   * Whether the stream table is complete. It is not while this node's files begin after the start that it has committed (R50),
   * while it lacks the checkpoint that its table must start from (R49), or while it has rows whose messages are compacted away (R135).
   */
  get hasAllStreams(): boolean {
    const { commit, configurations, beginning } = this.#node.log;
    const { start, tableFrom } = configurations.committedAt(commit);
    const { knownFrom, completeAt } = this.streams;
    return beginning.index < start.index && tableFrom >= knownFrom && commit >= completeAt;
  }

  /** Applies the newly committed batches in order. Returns what they changed, or null if they changed no stream. */
  apply(batches: readonly Batch[]): Applied | null {
    const reading = this.table.clock;
    const streamWrites = batches.flatMap((batch) => this.#commit(batch));
    const { table } = this;
    // A leader that has only just learned the newest reading logs the same one again, however old it is.
    if (table.clock > reading || streamWrites.some(hasClockReading)) this.streamClockSeenAt = this.#node.clock.now();
    const applied =
      streamWrites.length > 0 ? { streamWrites, changedGroups: table.groups.shortlists.takeChanged() } : null;
    if (!this.#isRebuilding || !this.hasAllStreams) return applied;
    this.#isRebuilding = false;
    // A checkpoint does not say how old its reading of the stream clock is.
    this.streamClockSeenAt = this.#node.clock.now();
    return { ...applied, hasNewTable: true };
  }
  #commit(batch: Batch): readonly LoggedWrite[] {
    if (batch.type !== 'compacted') return this.streams.commit(batch);
    this.#rebuild(this.streams.after(batch));
    return [];
  }

  /** Starts again with an empty table, because the whole log has been replaced (R34). */
  reset(): void {
    this.#rebuild(new CommittedStreams(this.streamSizes));
  }
  /** The store must hear of this at once, because it may be saving the old table, or compacting by it. */
  #rebuild(empty: CommittedStreams): void {
    const wasComplete = !this.#isRebuilding;
    this.streams = empty;
    this.#isRebuilding = true;
    if (wasComplete) this.#reportTable();
  }

  /** The cluster has been able to commit for another `intervalMs`. Leases age only by such time (R58). */
  tick(intervalMs: number): void {
    this.leaseAges.count(intervalMs, this.table.groups);
  }

  roleChanged(): void {
    this.leaseAges.noteFailover(this.table.groups);
  }

  /** Runs on each heartbeat, and sends the writer what it needs to know about the table. */
  report(): void {
    this.#closeErased();
    const isDue = this.#node.clock.now() >= this.#tableReportedAt + reportTableEveryMs;
    if (isDue && this.streams.lastBatch) this.#reportTable();
  }

  /** Retention deletes only whole segments, and a quiet log might never fill the one that holds an erasure (R78). */
  #closeErased(): void {
    const node = this.#node;
    const newest = this.table.erasures.at(-1);
    const now = node.clock.now();
    const { seconds } = node.configuration.keep;
    if (!newest || seconds === 0 || now < this.#closedAt + closingSeconds(seconds) * 1000) return;
    this.#closedAt = now;
    const freeBytes = (node.space?.free ?? Number.POSITIVE_INFINITY) - node.room.reserve;
    tell(node.scope, 'writer', { type: 'segment.close', after: newest.to, freeBytes });
  }

  #reportTable(): void {
    const { streams, snapshots } = this;
    const node = this.#node;
    this.#tableReportedAt = node.clock.now();
    const { commit, configurations } = node.log;
    const { start, horizon, keep } = configurations.committedAt(commit);
    tell(node.scope, 'writer', {
      type: 'table.reported',
      streams,
      isComplete: !this.#isRebuilding && this.hasAllStreams,
      start: start.index,
      commit: () => node.log.commit,
      keys: node.keys,
      horizon,
      keepSeconds: keep.seconds,
      snapshots,
    });
  }
}
