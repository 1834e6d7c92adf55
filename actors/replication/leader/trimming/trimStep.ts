/**
 * Chooses how far the next step of a trim goes, and copies the kept streams for it (R38, R51).
 *
 * With plenty of free space, one step reaches the goal. Otherwise a step passes only as many segments as the disks could hold again, and the
 * files that it frees provide the space for the next one. The smallest step is one segment. If not even its copies fit, the leader
 * writes none, and says how much space is missing.
 *
 * Retention copies only if that is cheap, if the log is about twice as large as the kept streams, or if the disks are filling up.
 */

import { liveBytesOf, minLogPerKeptByte, steadyLogBytesOf } from '../../../../database/table/space.ts';
import { keyBytesWhenFull } from '../../../../protocol/dedup/keyCheckpoint.ts';
import type { Index, Lamport } from '../../../../protocol/epoch.ts';
import { type Task, wait } from '../../../../protocol/task.ts';
import type { SegmentStart } from '../../../runtime/events.ts';
import { tell } from '../../../runtime/system.ts';
import type { BlockedTrim } from '../../../status.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { Garbage } from '../streams/garbage.ts';
import type { StreamWriter } from '../streams/streamWriter.ts';
import { AppendTask } from './appendTask.ts';
import { Copier, type Survey } from './copier.ts';

/** A step plans with this share of the spare capacity. Clients write meanwhile, and the nodes of a local cluster share one disk. */
const shareOfCapacity = 1 / 4;
const bytesPerKey = 100;
/** The nodes need a moment to delete the previous step's files, and to report their free space. */
const patience = { looks: 30, everyMs: 100, looksBeforeReserve: 5 };
/** Rather than let the disks fill up, retention copies kept streams in a log that is only this many times their size. */
const minLogPerLiveByte = 1.25;

/** A batch at which the log can start. */
export interface Start {
  readonly index: Index;
  readonly firstId: number;
  readonly lamport: Lamport;
}

export interface Plan {
  readonly start: Start;
  /** How much space the idempotency keys of the removed messages may take. */
  readonly keyBytes: number;
  readonly isTight: boolean;
  /** If the free space falls below this, a smaller step must be planned. */
  readonly floor: number;
}

export class TrimStep {
  /** It is set once all copies are committed, or the trim cannot go on. */
  outcome: Plan | BlockedTrim | undefined;
  /** None of its copies lies before this index. */
  readonly firstIndex: Index;
  readonly #core: Core;
  readonly #goal: Start;
  readonly #task: AppendTask;
  readonly #copier: Copier;
  readonly #garbage: Garbage;
  #floor = Number.NEGATIVE_INFINITY;

  /** An optional trim is given up if it would copy too much for what it frees. */
  constructor(core: Core, writer: StreamWriter, goal: Start, isOptional: boolean) {
    this.#core = core;
    this.#goal = goal;
    this.firstIndex = core.log.last.index + 1;
    this.#garbage = writer.garbage;
    // An append task first waits for the log's end, where a stream may just have become a kept one.
    this.#task = new AppendTask(core, () => this.#run(isOptional));
    this.#copier = new Copier(core, writer, this.#task);
    if (core.configuration.tableFrom === 0) this.outcome = this.#atOnce();
  }

  /** Whether others have used the space that this step has planned with. */
  get isTooLarge(): boolean {
    return this.#core.room.bytes < this.#floor;
  }

  next(): InternalEntry | null {
    return this.outcome ? null : this.#task.next();
  }

  *#run(isOptional: boolean): Task {
    const { scope, configuration } = this.#core;
    const segments = yield* wait<readonly SegmentStart[]>((reply) =>
      tell(scope, 'writer', { type: 'segments.list', after: configuration.start.index, upTo: this.#goal.index, reply }),
    );
    const cheapBytes = (segments.at(-1)?.freedBytes ?? 0) / minLogPerKeptByte;
    const maxBytes = isOptional && !this.#requestFullCopy() ? cheapBytes : Number.POSITIVE_INFINITY;
    const due = yield* this.#copier.survey(this.#goal.lamport, maxBytes);
    const plan: Plan | BlockedTrim =
      due.bytes > maxBytes ? { cause: 'smallLog', streamId: due.largest } : yield* this.#plan(due, segments);
    if ('start' in plan) {
      // Estimates can be wrong, and copies must never take the last free space.
      this.#floor = due.bytes > 0 ? Math.max(plan.floor, this.#core.room.last) : plan.floor;
      yield* this.#copier.copy(plan.start.lamport, plan.isTight);
      this.#floor = plan.floor;
    }
    this.outcome = plan;
  }

  *#plan(due: Survey, segments: readonly SegmentStart[]): Task<Plan | BlockedTrim> {
    const { room, keys, applier, configuration } = this.#core;
    if (applier.table.size === 0) return this.#atOnce();
    while (!room.isKnown) yield* this.#task.pause(patience.everyMs);

    const floor = room.bytes > room.reserve ? room.reserve : room.working;
    const budget = shareOfCapacity * (room.bytes - floor);
    const keyBytes = this.#keyBytes;
    const bytes = due.bytes + this.#checkpointBytesFor(this.#goal) + Math.min(keyBytes, bytesPerKey * keys.count);
    if (bytes <= budget) return { ...this.#atOnce(), floor };
    // First free what needs no new checkpoint of the table.
    const early = segments.filter(({ index }) => index <= configuration.tableFrom);
    const segment = (early.length > 0 ? early : segments).findLast(({ freedBytes }) => freedBytes <= budget);
    if (segment) return { start: this.#startAt(segment), keyBytes, isTight: true, floor };
    return yield* this.#smallestStep(this.#startAt(segments[0]), due);
  }

  *#smallestStep(start: Start, due: Survey): Task<Plan | BlockedTrim> {
    const { room } = this.#core;
    const bytes = (yield* this.#copier.measure(start.lamport)) + this.#checkpointBytesFor(start);
    const needed = bytes + due.bytes > 0 ? bytes + room.last : 0;
    // Without this, quick steps would use up the reserve, and so make the disks full.
    const usesReserve = (): boolean => !this.#core.diskFull && room.bytes < room.reserve + bytes;
    for (let looks = 0; looks < patience.looksBeforeReserve && usesReserve(); looks++)
      yield* this.#task.pause(patience.everyMs);
    for (let looks = 0; room.bytes < needed; looks++) {
      if (looks >= patience.looks && room.isKnown)
        return { cause: 'noRoom', streamId: due.largest, neededBytes: room.missingFor(needed) };
      yield* this.#task.pause(patience.everyMs);
    }
    const keyBytes = Math.min(this.#keyBytes, Math.max(0, room.bytes - needed) / 2);
    return { start, keyBytes, isTight: true, floor: Number.NEGATIVE_INFINITY };
  }

  /** Returns whether so much of the log is not kept that retention may copy whatever lies in the way. */
  #requestFullCopy(): boolean {
    const { room, space, diskFull, applier, log, time, configuration } = this.#core;
    if (!space || diskFull) return true;
    const { table } = applier;
    const { seconds } = configuration.keep;
    const isOld = seconds > 0 && this.#goal.index <= log.configurations.datedBy(time - seconds);
    // An age limit copies each message only once in its period, so the copies' overhead does not matter.
    if (isOld && space.log >= minLogPerKeptByte * table.keptBytes) return true;
    const minLogBytes = room.isShort ? minLogPerLiveByte * liveBytesOf(table) : steadyLogBytesOf(table);
    return space.log >= minLogBytes && this.#garbage.requestRound();
  }

  #atOnce(): Plan {
    return { start: this.#goal, keyBytes: this.#keyBytes, isTight: false, floor: Number.NEGATIVE_INFINITY };
  }
  #startAt(segment: Start | undefined): Start {
    return segment && segment.index < this.#goal.index ? segment : this.#goal;
  }
  get #keyBytes(): number {
    return this.#core.diskFull ? keyBytesWhenFull : Number.POSITIVE_INFINITY;
  }
  #checkpointBytesFor({ index }: Start): number {
    const { configuration, applier } = this.#core;
    return index > configuration.tableFrom ? applier.table.checkpointBytes : 0;
  }
}
