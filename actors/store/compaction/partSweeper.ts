/** Keeps the set of copies' parts that rows name (R145). An old sweep is safe, because it can only count a dead part as live. */
import { type NamedParts, sweepNamedParts } from '../../../database/compaction/namedParts.ts';
import type { Task } from '../../../protocol/task.ts';
import type { Clock } from '../../ports.ts';
import type { TableReport } from '../../runtime/events.ts';
import type { Pacer } from './pacer.ts';

/** A sweep reads the whole table, so the next one waits this many times as long as it took. */
const restShare = 20;

/** Nothing in a file can die without a change to this. The horizon stands for the copies that later ones have replaced. */
export function deathsIn({ streams, keys, horizon }: TableReport): string {
  const { all, shortLived } = keys.policy.floors;
  return [streams.table.erasures.at(-1)?.to, all.index, shortLived.index, horizon].join();
}

export class PartSweeper {
  readonly #clock: Clock;
  readonly #pacer: Pacer;
  /** The result of the last sweep, and the value of `deathsIn` when that began. */
  parts: NamedParts | null = null;
  sweptAt = '';
  #restsUntil = 0;

  constructor(clock: Clock, pacer: Pacer) {
    this.#clock = clock;
    this.#pacer = pacer;
  }

  /** Only a trim makes copies. */
  isOutdated(report: TableReport): boolean {
    return report.start > 1 && report.horizon > report.start && this.sweptAt !== deathsIn(report);
  }

  *sweepIfDue(report: TableReport, mayGoOn: () => boolean): Task {
    const clock = this.#clock;
    const begunAt = clock.now();
    if (!this.isOutdated(report) || begunAt < this.#restsUntil) return;
    const deaths = deathsIn(report);
    const sweep = sweepNamedParts(report.streams.table, report.horizon);
    let step = sweep.next();
    while (!step.done && mayGoOn()) step = yield* this.#pacer.work(() => sweep.next());
    if (!step.done) return;
    this.parts = step.value;
    this.sweptAt = deaths;
    this.#restsUntil = clock.now() + (clock.now() - begunAt) * restShare;
  }
}
