/**
 * Runs the stream clock at the leader, and tells `Expiry` what is logged (R47).
 *
 * The clock goes on from the newest reading in the log, counted from the moment when this node saw that committed. A node that
 * restarts forgets that moment, so the leader logs a reading now and then for as long as any time to live is running, or a rate or a hold depends on the clock (R84).
 */
import { Expiry } from '../../../../database/decide/streams/expiry.ts';
import { SparedJobs } from '../../../../database/decide/streams/sparedJobs.ts';
import type { Operation } from '../../../../database/schema/operations.ts';
import type { StreamId } from '../../../../database/schema/rows.ts';
import type { StreamTable } from '../../../../database/table/table.ts';
import { formatOfLastingIds } from '../../../../protocol/formats/logFormats.ts';
import type { Core } from '../../core.ts';

/** A restart of all nodes forgets at most an eighth of the leader's term, within these bounds. */
const tick = { shareOfTerm: 1 / 8, minMs: 1_000, maxMs: 600_000 };

export class Expirer {
  readonly #core: Core;
  readonly #table: StreamTable;
  readonly #expiry: Expiry;
  readonly #origin: number;
  readonly #firstReading: number;

  constructor(core: Core, table: StreamTable) {
    this.#core = core;
    this.#table = table;
    const { streamSizes, streamLimits, streamClockSeenAt } = core.applier;
    const spared = new SparedJobs(table, {
      limits: streamLimits,
      isEnabled: () => core.configuration.format >= formatOfLastingIds,
      isShortOfDisk: () => core.diskFull || core.room.isShort,
    });
    this.#expiry = new Expiry(table, streamSizes.sweepRows, spared);
    this.#origin = table.clock > 0 ? streamClockSeenAt - table.clock : core.clock.now();
    this.#firstReading = this.clock;
  }

  get clock(): number {
    return Math.max(1, Math.floor(this.#core.clock.now() - this.#origin));
  }
  get #clocks(): { readonly clock: number; readonly wallNow: number } {
    return { clock: this.clock, wallNow: this.#core.wallClock.now() };
  }

  get needsTick(): boolean {
    const table = this.#table;
    if (this.clock - table.clock < tick.minMs) return false;
    const everyMs = Math.min(tick.maxMs, Math.max(tick.minMs, (this.clock - this.#firstReading) * tick.shareOfTerm));
    return this.clock - table.clock >= everyMs && (this.#expiry.needsClock || this.#hasOpenWindow);
  }
  get #hasOpenWindow(): boolean {
    const { groups, clock } = this.#table;
    for (const { limiter } of groups.shortlists.get('withWindows')) if (limiter.openUntil > clock) return true;
    return false;
  }
  get isDue(): boolean {
    return this.#expiry.isDue(this.#clocks) || this.needsTick;
  }
  get idleMs(): number {
    return this.#table.expiring === 0 ? Number.POSITIVE_INFINITY : this.#expiry.idleMs(this.#clocks);
  }

  takeExpired(max: number): StreamId[] {
    return this.#expiry.takeExpired(this.#clocks, max);
  }

  /** Call this after the operation has been applied. */
  logged(head: Operation): void {
    if (head.kind === 'delete') return this.#expiry.deleted(head.id);
    if (head.kind === 'append' && !head.finish) this.#expiry.appended(head.id);
    if (this.#table.expiring === 0) return;
    const job = head.kind === 'append' && head.finish ? this.#table.streams.plainJob(head.id) : undefined;
    if (job && head.kind === 'append') return this.#expiry.ended(job, head.name, this.#clocks);
    // A plain append to an existing stream cannot bring its end closer.
    const setsEnd = head.kind === 'change' || (head.kind === 'append' && (head.settings || head.finish));
    // A restored run of a schedule was counted with the other jobs until it got its mark.
    const marksRun = head.kind === 'mark' && head.job.isRun;
    const row = setsEnd || marksRun ? this.#table.get(head.id) : undefined;
    if (row) this.#expiry.used(row, this.#clocks);
  }
}
