/** Checks what the end of each lease costs its job (L2, L3, L30, L31). */
import { isLostToFault } from '../leaseChecks.ts';
import { crashesBeforeAlone, type EndedLease, triesUsedBy } from '../leases.ts';
import { prefix } from './drafts.ts';
import type { Entry } from './ledger.ts';
import type { Run } from './runs.ts';
import type { QueueWorld } from './world.ts';

/** After its handler has stopped for `close()`, a job is ready again within this time. */
const giveBackMs = 1_000;

export class Tries {
  readonly #world: QueueWorld;
  /** The streams in which a fault has used the newest try. */
  readonly #unlucky = new Set<string>();

  constructor(world: QueueWorld) {
    this.#world = world;
  }

  leaseEnded(lease: EndedLease): void {
    const { journal, runs } = this.#world;
    const { stream, worker, end } = lease;
    const run = runs.under(lease);
    if (run?.ending === 'stopped') this.#checkGivenBack(lease, run);
    if (run?.ending === 'crashed' && run.entry) this.#checkCrashes(run.entry, run);
    if (triesUsedBy(lease) === 0) return;
    this.#unlucky.delete(stream);
    if (this.#isOwnFailure(lease, run)) return;
    if (this.#isBadLuck(lease)) this.#unlucky.add(stream);
    else {
      const promise = end.how === 'ranOut' ? 'L31' : journal.lifeOf(worker).abortsAt === undefined ? 'L3' : 'L30';
      journal.report(
        promise,
        `${stream} has used a try in ${worker} through no fault of its own: ${end.position?.error}`,
      );
    }
  }

  /** Call it when a job becomes a dead letter. */
  died({ draft, id }: Entry, stream: string): void {
    const { journal } = this.#world;
    if (!['healthy', 'parent', 'holdsTwice', 'holding', 'crashesOnce'].includes(draft.kind)) return;
    if (this.#unlucky.has(stream) || this.#unlucky.has(`${prefix}${id}`)) journal.counts.unluckyJobs++;
    else journal.report('L2', `the ${draft.kind} job ${draft.n} has died`);
  }

  #isOwnFailure(lease: EndedLease, run: Run | undefined): boolean {
    if (lease.end.how === 'ranOut') return run?.ending === 'crashed';
    return run?.ending === 'failed' || (run?.entry?.draft.kind === 'long' && this.#hasTimedOut(lease));
  }

  /** A fault looks like the job's own crash if it hits a job that runs alone, and like its own slowness if it delays the handler. */
  #isBadLuck(lease: EndedLease): boolean {
    const { journal, settings, runs } = this.#world;
    const { worker, grantedAt, end } = lease;
    const { machine, killedAt } = journal.lifeOf(worker);
    if (end.how !== 'ranOut') return this.#hasTimedOut(lease) && journal.aftermaths(machine, grantedAt).length > 0;
    const isCulprit = ({ process, ending }: Run): boolean => process.name === worker && ending === 'crashed';
    return (killedAt !== undefined && !runs.all.some(isCulprit)) || isLostToFault(journal, lease, settings.leaseMs);
  }

  #hasTimedOut({ grantedAt, end }: EndedLease): boolean {
    return end.at - grantedAt >= (this.#world.settings.handlerMs ?? Infinity);
  }

  #checkGivenBack(lease: EndedLease, { endedAt = Infinity, id }: Run): void {
    const { journal } = this.#world;
    const { worker, end } = lease;
    const { machine, abortsAt = Infinity, killedAt, closedAt = Infinity } = journal.lifeOf(worker);
    if (endedAt < abortsAt || endedAt > Math.min(end.at, closedAt) || this.#hasTimedOut(lease)) return;
    journal.counts.queueStops++;
    if (killedAt !== undefined || journal.aftermaths(machine, abortsAt).length > 0) return;
    if (end.at > endedAt + giveBackMs || end.position?.isBackingOff)
      journal.report(
        'L30',
        `${id} has stopped for the close() of ${worker}, but was not ready within ${giveBackMs} ms`,
      );
  }

  /** Only the crashes of a worker that still had the lease can count. */
  #checkCrashes(entry: Entry, { letters }: Run): void {
    const { journal, runs, settings } = this.#world;
    const counts = (run: Run): boolean =>
      run.letters === letters && run.ending === 'crashed' && run.lease.end?.how === 'ranOut';
    const crashes = runs.of(entry).filter(counts).length;
    if (crashes > Math.max(settings.tries, crashesBeforeAlone + 1))
      journal.report('L31', `job ${entry.draft.n} has crashed ${crashes} workers`);
  }
}
