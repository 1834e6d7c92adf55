/**
 * The leader's deadlines for streams that expire (R47). They are only in its memory, so a new leader starts every time to live
 * again. `now` is monotonic time and `wallNow` is wall time, both in milliseconds.
 */
import type { StreamId, StreamRow } from './rows.ts';
import type { StreamTable } from './table.ts';

/** A node reports reads at most this often. The leader adds the same time to each deadline, so that no read is overlooked. */
export const slackMsOf = (ttlSeconds: number): number => Math.min(60_000, ttlSeconds * 250);

export const canExpire = ({ isDeleted, settings: { ttlSeconds, expiresAt } }: StreamRow): boolean =>
  !isDeleted && (ttlSeconds !== null || expiresAt !== null);

/** Each check looks at all deadlines, so checks are at least this far apart. The longest gap bounds the effect of a clock step. */
const minCheckGapMs = 100;
const maxCheckGapMs = 10_000;

const isNeeded = ({ timers, groups }: StreamTable, { id, name, settings }: StreamRow): boolean =>
  timers.countOf(id) > 0 || (settings.ttlSeconds !== null && groups.covering(name).some(({ lags }) => lags.has(id)));

export class Expiry {
  /** For a time to live, the deadline in monotonic time. For a fixed expiry, the deadline in wall time. */
  readonly #deadlines = new Map<StreamId, number>();
  #checkAt = Number.POSITIVE_INFINITY;

  /** The stream was created, written to or read. */
  used(row: StreamRow, now: number, wallNow: number): void {
    if (!canExpire(row)) return;
    const { ttlSeconds, expiresAt } = row.settings;
    const deadline =
      ttlSeconds === null ? Date.parse(expiresAt ?? '') : now + ttlSeconds * 1000 + slackMsOf(ttlSeconds);
    this.#deadlines.set(row.id, deadline);
    this.#checkIn(deadline - (ttlSeconds === null ? wallNow : now), now);
  }

  isDue(now: number): boolean {
    return now >= this.#checkAt;
  }

  /** Returns up to `max` streams that have expired. A stream with timers stays (R71), and so does one with a time to live on which a group lags (R57). */
  takeExpired(table: StreamTable, now: number, wallNow: number, max: number): StreamRow[] {
    const expired: StreamRow[] = [];
    if (!this.isDue(now)) return expired;
    this.#checkAt = Number.POSITIVE_INFINITY;
    for (const [id, deadline] of this.#deadlines) {
      const row = table.get(id);
      const leftMs = deadline - (row?.settings.ttlSeconds === null ? wallNow : now);
      if (!row || row.isDeleted) this.#deadlines.delete(id);
      else if (leftMs > 0 || expired.length === max) this.#checkIn(leftMs, now);
      else if (isNeeded(table, row)) this.used(row, now, wallNow);
      else {
        this.#deadlines.delete(id);
        expired.push(row);
      }
    }
    return expired;
  }

  #checkIn(ms: number, now: number): void {
    this.#checkAt = Math.min(this.#checkAt, now + Math.max(minCheckGapMs, Math.min(maxCheckGapMs, ms)));
  }
}
