/**
 * The leader's count of the finished streams in each folder, which tells when one has too many after it (R86). The runs of a
 * queue's schedules are counted apart from its other jobs (R103).
 *
 * A new leader finds the older ones only bit by bit. Until then it counts too few, so it never deletes a stream early.
 *
 * The count takes an entry in memory for each such stream.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import { Heap } from '../../collections/heap.ts';
import { finishGraceMs } from '../../schema/finish.ts';
import { hasGeneratedId } from '../../schema/jobNames.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';

/** The stream clock and the wall clock. */
export interface Clocks {
  readonly clock: number;
  readonly wallNow: number;
}

/** A stream that has too many after it, with the folder and the limit under which it was counted. */
export interface Counted {
  readonly id: StreamId;
  readonly list: { readonly folder: string; readonly max: number };
  /** If it is a job's record, a caller has chosen its id. */
  readonly mayBeSpared: boolean;
}

interface Entry extends Counted {
  readonly finishedAt: Lamport;
  /** The wall time of its last write, and the stream clock when this leader learned of that. */
  readonly writtenAt: number;
  readonly notedAt: number;
  readonly list: List;
}

/** The finished streams of one folder that have the same limit, and either all are runs of schedules or none is. */
interface List {
  readonly key: string;
  readonly folder: string;
  readonly max: number;
  readonly hasRuns: boolean;
  readonly oldest: Heap<Entry>;
  size: number;
}

const graceMsOf = ({ writtenAt, notedAt }: Entry, { clock, wallNow }: Clocks): number =>
  finishGraceMs - Math.max(wallNow - writtenAt, clock - notedAt);

export class Surplus {
  readonly #entries = new Map<StreamId, Entry>();
  readonly #lists = new Map<string, List>();
  /** The lists that have more than their `max`. */
  readonly #overfull = new Set<List>();
  /** Plain jobs often finish together, and only name their folder. */
  #lastList: List | undefined;

  /**
   * Call this when a stream may have become finished, or may have ceased to be. Only one that is finished has a `max`.
   * Pass `name` if the row names only its folder.
   */
  note(
    row: Pick<StreamRow, 'id' | 'name' | 'time' | 'job'>,
    finishedAt: Lamport,
    max: number | null | undefined,
    clock: number,
    name = row.name,
  ): void {
    if (max == null) return this.forget(row.id);
    const known = this.#entries.get(row.id);
    const isRun = row.job?.isRun === true;
    if (known?.finishedAt === finishedAt && known.list.max === max && known.list.hasRuns === isRun) return;
    if (known) this.forget(row.id);
    const list = this.#listFor(row.name, max, isRun);
    const mayBeSpared = !isRun && !hasGeneratedId(name);
    const entry = { id: row.id, finishedAt, writtenAt: row.time, notedAt: clock, list, mayBeSpared };
    this.#entries.set(row.id, entry);
    list.oldest.add(entry);
    if (++list.size > list.max) this.#overfull.add(list);
  }

  forget(id: StreamId): void {
    const list = this.#entries.get(id)?.list;
    if (!list) return;
    this.#entries.delete(id);
    if (--list.size <= list.max) this.#overfull.delete(list);
    if (list.size === 0) this.#lists.delete(list.key);
  }

  /**
   * A stream that may be deleted now. It stays first until it is forgotten. Its grace also ends by the stream clock, so that a write
   * under a wall clock that ran far ahead does not hold up its whole folder.
   */
  firstAt(clocks: Clocks): Counted | undefined {
    for (const { oldest } of this.#overfull) if (graceMsOf(oldest.first as Entry, clocks) <= 0) return oldest.first;
    return undefined;
  }
  /** How long it is until `firstAt` returns a stream. */
  idleMs(clocks: Clocks): number {
    let idleMs = Number.POSITIVE_INFINITY;
    for (const { oldest } of this.#overfull) idleMs = Math.min(idleMs, graceMsOf(oldest.first as Entry, clocks));
    return idleMs;
  }

  #listFor(name: string, max: number, hasRuns: boolean): List {
    const last = this.#lastList;
    if (last?.size && last.max === max && last.hasRuns === hasRuns && name === last.folder) return last;
    const folder = name.slice(0, name.lastIndexOf('/') + 1);
    const key = `${max} ${hasRuns} ${folder}`;
    this.#lastList = this.#lists.get(key) ?? this.#newList(key, folder, max, hasRuns);
    return this.#lastList;
  }
  #newList(key: string, folder: string, max: number, hasRuns: boolean): List {
    const oldest = new Heap<Entry>(
      (a, b) => a.finishedAt < b.finishedAt,
      (entry) => this.#entries.get(entry.id) === entry,
    );
    const list = { key, folder, max, hasRuns, oldest, size: 0 };
    this.#lists.set(key, list);
    return list;
  }
}
