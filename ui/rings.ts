/**
 * Bounded buffers for the messages and chart points that the page receives. Pure.
 *
 * Messages are kept in log order, by (Lamport time, id) and without duplicates, however nodes deliver them. The oldest are
 * evicted first, except that ordinary messages can displace violations from at most half of the buffer.
 */
import type { MessageView } from '../actors/observation.ts';
import { isViolation, rareFirst } from '../api/live/newest.ts';

export class MessageRing {
  #rows: readonly MessageView[] = [];
  readonly #capacity: number;
  #firstId = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The rows, oldest first. Each change creates a new array, so callers can keep one as a snapshot. */
  get rows(): readonly MessageView[] {
    return this.#rows;
  }

  /** Returns true if anything changed. */
  add(rows: readonly MessageView[]): boolean {
    if (rows.length === 0) return false;
    const all = [...this.#rows];
    let changed = false;
    for (const row of rows) changed = (row.id >= this.#firstId && this.#insert(all, row)) || changed;
    if (changed) this.#rows = rareFirst(this.#capacity, this.#capacity / 2, all, isViolation);
    return changed;
  }

  /** Drops the messages that were trimmed, and refuses them from now on. Returns true if anything changed. */
  startAt(firstId: number): boolean {
    if (firstId === this.#firstId) return false;
    this.#firstId = firstId;
    this.#rows = this.#rows.filter(({ id }) => id >= firstId);
    return true;
  }

  clear(): void {
    this.#rows = [];
    this.#firstId = 0;
  }

  /** Searches from the end, because nearly every row belongs at or near it. */
  #insert(all: MessageView[], row: MessageView): boolean {
    let at = all.length;
    while (at > 0 && compareRows(all[at - 1] as MessageView, row) > 0) at--;
    const before = all[at - 1];
    if (before !== undefined && compareRows(before, row) === 0) {
      // Once any node has reported a violation, reports from other nodes do not clear it.
      if (before.violation || !row.violation) return false;
      all[at - 1] = { ...before, violation: true };
      return true;
    }
    all.splice(at, 0, row);
    return true;
  }
}

export const compareRows = (a: MessageView, b: MessageView): number => a.lamport - b.lamport || a.id - b.id;

/**
 * Marks violations in messages that did not come from the feed. In log order, each Lamport time must exceed all earlier ones.
 * `lamport` is the highest Lamport time before these rows.
 */
export function judged<T extends Pick<MessageView, 'lamport' | 'violation'>>(
  rows: readonly T[],
  lamport = 0,
): readonly T[] {
  let highest = lamport;
  return rows.map((row) => {
    const violation = row.lamport <= highest;
    highest = Math.max(highest, row.lamport);
    return violation ? { ...row, violation } : row;
  });
}

export interface Point {
  readonly wallMs: number;
  readonly perSecond: number;
  /** The latencies are null if there were no samples. */
  readonly replicationMs: number | null;
  readonly medianMs: number | null;
  readonly maxMs: number | null;
}

/** Adds the points that are newer than all known ones, and keeps the newest. Without any, it returns the same array. */
export function withPoints(known: readonly Point[], points: readonly Point[], capacity: number): readonly Point[] {
  const fresh = points.filter(({ wallMs }) => wallMs > (known.at(-1)?.wallMs ?? -1));
  return fresh.length === 0 ? known : [...known, ...fresh].slice(-capacity);
}

export type Timed = Pick<Point, 'wallMs'>;

/** Converts points to chart columns. Missing seconds become a gap, so that no line is drawn across them. */
export function columnsOf<P extends Timed>(
  points: readonly P[],
  values: readonly ((point: P) => number | null)[],
): (number | null)[][] {
  const gapMs = 3000;
  const columns: (number | null)[][] = [[], ...values.map(() => [])];
  let before: P | undefined;
  for (const point of points) {
    if (before !== undefined && point.wallMs - before.wallMs > gapMs) {
      columns[0]?.push(before.wallMs / 1000 + 1);
      for (const column of columns.slice(1)) column.push(null);
    }
    columns[0]?.push(point.wallMs / 1000);
    for (const [i, value] of values.entries()) columns[i + 1]?.push(value(point));
    before = point;
  }
  return columns;
}
