/** Restores a timeline onto a spare disk, and compares the result with the log that its cluster committed (I35). */
import { Bucket } from '../../../actors/archive/bucket.ts';
import { ArchiveError, type Task, Tasks, wait } from '../../../actors/archive/tasks.ts';
import { restore } from '../../../actors/restore/restore.ts';
import { recoverNode, type StartOutcome } from '../../../actors/store/startup.ts';
import { newestTimeline } from '../../../protocol/archive/state.ts';
import type { Index, NodeId } from '../../../protocol/epoch.ts';
import { CrashDisk } from '../../support/crashDisk.ts';
import type { Committed, Written } from '../../support/invariants.ts';
import { PlatterAudit } from '../../support/platterAudit.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { SimulatedProcess } from '../../support/simulatedProcess.ts';
import { originalSumsOf } from '../../support/twin/originals.ts';
import { batchesOn } from '../compaction/rescueStory.ts';
import type { ArchiveAudit, AuditedTimeline } from './audit.ts';

export interface RestoreWish {
  readonly timeline: AuditedTimeline;
  /** Null restores everything. */
  readonly beforeId: number | null;
  readonly nodeId: NodeId;
  readonly segmentBytes: number;
}

/** A batch stays as it is if it has so little garbage that its compacted form would be no smaller. */
const maxGarbageBytes = 4096;
/** This is large enough to forget no key. */
const keyMemory = { volumes: 4, marks: 20_000, lastMs: 0 };

/** Where the log started when this entry was its last. */
const startAt = ({ starts }: AuditedTimeline, index: Index): Index =>
  starts.findLast(({ at }) => at <= index)?.start ?? 1;

export class Restores {
  count = 0;
  readonly #cluster: SimulatedCluster;
  readonly #audit: ArchiveAudit;
  readonly #random: SeededRandom;

  constructor(cluster: SimulatedCluster, audit: ArchiveAudit, random: SeededRandom) {
    this.#cluster = cluster;
    this.#audit = audit;
    this.#random = random;
  }

  /** `done` receives null if the point is rightly refused. An error is for the caller to judge, because the bucket may be down. */
  run(wish: RestoreWish, done: (outcome: CrashDisk | ArchiveError | null) => void): void {
    const tasks = new Tasks((step) => this.#cluster.clock.setTimeout(step, 0));
    tasks.run(this.#restore(tasks, wish), done);
  }

  *#restore(tasks: Tasks, wish: RestoreWish): Task<CrashDisk | null> {
    const { clock, bucket } = this.#cluster;
    const { timeline, beforeId, nodeId, segmentBytes } = wish;
    const random = this.#random.fork(clock.now());
    const disk = new CrashDisk({ clock, random: () => random.next() });
    const source = { tasks, bucket: new Bucket(bucket.seenBy(new SimulatedProcess(clock))) };
    // The cluster may still be running, so the restore may find more than this.
    const isWanted = ({ endIndex, nextId }: Committed): boolean =>
      endIndex <= timeline.end && nextId <= (beforeId ?? nextId);
    const due = [...timeline.log.values()].findLast(isWanted)?.endIndex ?? 0;
    const ends = [...this.#audit.timelines.values()].flatMap(
      ({ log, end, chunks }) => [...log.values()].find(({ endIndex }) => endIndex === end && chunks.size > 0) ?? [],
    );
    const archived = [...timeline.log.values()].filter(({ endIndex }) => endIndex <= timeline.end);
    const before = beforeId === null ? null : { id: beforeId };
    const input = {
      timeline: timeline.name,
      before,
      nodeId,
      segmentBytes,
      random,
      wallTime: 1 + Math.floor(clock.now()),
    };
    try {
      yield* restore(source, { ...input, disk: disk.disk });
    } catch (error) {
      if (!(error instanceof ArchiveError) || error.kind !== 'conflict') throw error;
      const archive = timeline.configuration.archive!;
      const oldest = Math.max(archive.start.index, newestTimeline(archive).start.index);
      // An archive that was turned on late cannot restore a point before the `asOf` of a compacted batch (R135).
      const isIncomplete = timeline.compacted.some(({ nextId, asOf }) => nextId <= (beforeId ?? nextId) && due < asOf);
      const isId = ({ type, firstId, nextId }: Committed): boolean =>
        beforeId === null || beforeId === nextId || (type === 'data' && firstId <= beforeId && beforeId < nextId);
      this.#check(
        isIncomplete ||
          !archived.some(isId) ||
          due < Math.max(oldest, timeline.basesAsOf) ||
          startAt(timeline, due) < oldest,
        wish,
        `is refused: ${error.message}`,
      );
      return null;
    }
    disk.crash('power');
    yield* this.#compare(disk, wish, due, ends);
    this.count++;
    return disk;
  }

  *#compare(disk: CrashDisk, wish: RestoreWish, due: Index, ends: readonly Committed[]): Task {
    const { timeline, beforeId, nodeId, segmentBytes } = wish;
    const written: Written[] = [];
    new PlatterAudit(disk, disk, { wrote: (batch) => written.push(batch), began: () => {}, lost: () => {} }).look();
    const leap = written.pop() as Written;
    const point = leap.baseIndex - 1;
    const start = startAt(timeline, point);
    const log = [...timeline.log.values()].filter(({ endIndex }) => endIndex <= point);
    const sums = (batches: readonly Committed[]): string => originalSumsOf(log, batches).join();
    const isEqual = sums(written) === sums(log.filter(({ baseIndex }) => baseIndex >= start));
    this.#check(isEqual, wish, `differs from the committed entries ${start}..${point}`);
    this.#checkSize(disk, wish, point);
    const isTooLate = beforeId !== null && (log.at(-1)?.nextId ?? 0) > beforeId;
    this.#check(point >= due && !isTooLate, wish, `ends at entry ${point}, not at ${due}`);
    const isNew = ends.every(({ nextId, endLamport }) => leap.firstId >= nextId && leap.baseLamport > endLamport);
    this.#check(isNew, wish, `goes on with id ${leap.firstId} and Lamport time ${leap.baseLamport}, which were used`);

    const quiet = { failpoints: { reach: () => {} }, log: { write: () => {} }, memory: false, tailBytes: 0 };
    const input = { ...quiet, nodeId, voters: [nodeId], segmentBytes, keyMemory, random: this.#random };
    const outcome = yield* wait<StartOutcome>((done) => recoverNode({ ...input, disk: disk.restart() }, done));
    if (outcome.kind === 'failed') return this.#check(false, wish, `does not start: ${outcome.reason}`);
    // The cluster itself may have had to forget old keys (R10d).
    const { keys } = outcome.recovered;
    const remembered = log.filter(({ baseIndex }) => baseIndex > keys.floor.index);
    const lost = remembered.flatMap(({ crc }) => this.#audit.keys.get(crc) ?? []).find((key) => keys.find(key) === 0);
    this.#check(lost === undefined, wish, `does not know the key "${lost}"`);
  }

  /** A node may have compacted all that lay before the horizon, so the restored log may hold no more than it would (I47). */
  #checkSize(disk: CrashDisk, { timeline }: RestoreWish, point: Index): void {
    const cluster = this.#cluster;
    const { twin, invariants } = cluster;
    // The twin knows only the present history.
    if (timeline.log !== this.#audit.current?.log || invariants.gaps.length > 0) return;
    const batches = batchesOn(disk).map(({ batch }) => batch);
    const horizon = batches.at(-1)?.configuration?.horizon ?? 0;
    let garbage = 0;
    for (const batch of batches) {
      if (batch.type === 'compacted') cluster.compaction.archived(batch);
      else if (batch.type === 'streams' && batch.endIndex < horizon)
        for (const { stream, value } of twin.originalsIn(batch).flatMap(({ messages }) => messages))
          if (!stream.isHeldAt(point)) garbage += value.length;
    }
    const words = (): string =>
      `the restore of ${timeline.name} holds ${garbage} bytes that the nodes could compact away`;
    invariants.check(garbage <= maxGarbageBytes, 'I47', words);
  }

  #check(holds: boolean, { timeline, beforeId }: RestoreWish, words: string): void {
    const what = `the restore of ${timeline.name} ${beforeId === null ? 'to its end' : `before id ${beforeId}`}`;
    this.#cluster.invariants.check(holds, 'I35', () => `${what} ${words}`);
  }
}
