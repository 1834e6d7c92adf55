/** What must hold when the queue's handler begins a job (L4, L17, L24, L25, L27). */
import { keepsPlace } from '../places.ts';
import { isOver } from './ledger.ts';
import type { Run } from './runs.ts';
import type { QueueWorld } from './world.ts';

/** A worker may begin a job for a second after it has received its lease, and that takes a moment too. */
const graceMs = 1_400;

/** `n` is the job's number. The runs of a schedule have none. */
export function checkStart(world: QueueWorld, run: Run, n: number | undefined): void {
  const { journal, board } = world;
  const { entry, process, id } = run;
  const checkWithdrawal = (what: string, at = Infinity): void => {
    if (journal.now > at + graceMs && journal.disturbances(process.machine.name, journal.now - graceMs).length === 0)
      journal.report('L4', `${id} began ${Math.round(journal.now - at)} ms after ${what}`);
  };
  checkWithdrawal('it was cancelled', entry?.cancelledAt);
  checkWithdrawal('the queue was paused', board.pausedAt);
  checkPlace(world, run);
  if (n === undefined) return;
  if (!entry?.before) return journal.report('L25', `job ${n} has started before it was due`);
  const earlier = entry.before.find((other) => !isOver(other));
  if (earlier) journal.report('L24', `job ${n} has started before job ${earlier.draft.n} was over`);
  if (entry.cancelledAt !== undefined) journal.counts.queueStartsAfterCancel++;
}

function checkPlace({ journal, runs, settings }: QueueWorld, run: Run): void {
  const { stream, tenant, entry } = run;
  const running = runs.all.filter((each) => keepsPlace(journal, each, settings));
  if (!running.includes(run)) return;
  const check = (rivals: readonly Run[], max: number | undefined, promise: 'L17' | 'L24' | 'L27', where: string) => {
    if (rivals.length > (max ?? Infinity))
      journal.report(promise, `${rivals.length} handlers run at once in ${where}: ${rivals.map(({ id }) => id)}`);
  };
  const inStream = running.filter((each) => each.stream === stream);
  const inTenant = running.filter((each) => each.tenant === tenant);
  if (/\/(sequences|schedules)\//.test(stream)) check(inStream, 1, entry ? 'L24' : 'L27', stream);
  if (tenant !== undefined) check(inTenant, settings.tenantLimit.concurrency, 'L17', `the tenant ${tenant}`);
  check(running, settings.limit.concurrency, 'L17', 'the queue');
}
