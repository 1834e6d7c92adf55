/** The checks of the handler's runs that need the whole history (L2, L17, L22, L24, L27). */
import { passedLimit } from '../limits.ts';
import type { LostLease } from '../nodes.ts';
import type { Run } from './handler.ts';
import { deadStream, prefix } from './model.ts';
import type { QueueWorld } from './world.ts';

/** `lost` has the leases that ran out, or that a finish of their stream has ended. */
export function checkRuns(world: QueueWorld, runs: readonly Run[], lost: readonly LostLease[], leaseMs: number): void {
  const passed = passedLimit({ rate: world.plan.rate }, runs, lost, leaseMs);
  if (passed) world.journal.report('L17', `the queue has had ${passed}`);
  checkChildren(world, runs);
  checkOverlaps(world, runs, lost);
  checkSchedule(world, runs);
  for (const { draft, id, letters } of world.ledger.entries.values()) {
    const stream = `${prefix}${draft.options.sequence ? `sequences/${draft.options.sequence}` : id}`;
    const isHealthy = draft.kind === 'healthy' || draft.kind === 'parent';
    if (isHealthy && letters > 0 && !lost.some((lease) => lease.stream === stream && !lease.isWithdrawn))
      world.journal.report('L2', `job ${draft.n} has died`);
  }
}

function checkChildren({ ledger, journal }: QueueWorld, runs: readonly Run[]): void {
  for (const [number, { child, at }] of runs.entries()) {
    if (!child) continue;
    const exists = ledger.entries.has(child.draft.n);
    const wasTaken = ledger.standingsOf(child.id, at).some(({ entry }) => entry);
    if (ledger.effects.has(number) ? !exists && !wasTaken : exists)
      journal.report(
        'L22',
        `run ${number} has attached job ${child.draft.n}, which ${exists ? 'exists' : 'is missing'}`,
      );
  }
}

/** A handler may go on after its lease has run out, or after `close()` has timed out and left it behind, and nothing can prevent that. */
function checkOverlaps({ journal }: QueueWorld, runs: readonly Run[], lost: readonly LostLease[]): void {
  const hasLostLease = ({ stream, worker, at, isReplay, endedAt = Infinity }: Run): boolean =>
    lost.some(
      (lease) =>
        !lease.isWithdrawn &&
        // A replay whose stream is gone runs under a lease on the dead letters.
        (lease.stream === stream || (isReplay && lease.stream === deadStream)) &&
        lease.worker === worker &&
        lease.grantedAt <= at &&
        lease.endedAt <= endedAt,
    );
  const newest = new Map<string, Run>();
  for (const run of runs) {
    const isLeftBehind = run.process.isClosing && run.endedAt === undefined;
    if (!/\/(sequences|schedules)\//.test(run.stream) || isLeftBehind || hasLostLease(run)) continue;
    const previous = newest.get(run.stream);
    newest.set(run.stream, run);
    if (previous && (previous.endedAt ?? Infinity) > run.at)
      journal.report(run.entry ? 'L24' : 'L27', `two handlers ran at once in ${run.stream}, at ${run.at}`);
  }
}

function checkSchedule({ ledger, journal }: QueueWorld, runs: readonly Run[]): void {
  const ids = runs.flatMap(({ entry, id }, number) => (!entry && ledger.effects.has(number) ? [id] : []));
  journal.counts.queueScheduledRuns = ids.length;
  if (new Set(ids).size < ids.length) journal.report('L27', `the schedule's runs that are done have repeats: ${ids}`);
}
