/** Checks each lease that runs out, in every group: it needs a cause (L9, L30), and must not cost a try too early (L31). */
import { crashesBeforeAlone, type EndedLease, ranAlone, triesUsedBy } from './leases.ts';
import type { Journal } from './promises.ts';

/** Whether a fault of the nodes, the link or the process can have kept the worker from renewing or settling its lease in time. */
export function isLostToFault(journal: Journal, { worker, renewedAt, end }: EndedLease, leaseMs: number): boolean {
  const { machine, abortsAt } = journal.lifeOf(worker);
  // A client that closes has only a moment to release its leases.
  const toleratedMs = abortsAt === undefined ? leaseMs / 2 : 0;
  return journal.aftermaths(machine, renewedAt, end.at).some(({ kind, ms }) => kind !== 'delay' || ms > toleratedMs);
}

export function checkLostLease(journal: Journal, lease: EndedLease, leaseMs: number): void {
  const { stream, worker, grantedAt, crashes, end } = lease;
  const { killedAt, abortsAt } = journal.lifeOf(worker);
  journal.counts.leasesRunOut++;
  journal.tell(`the lease of ${worker} on ${stream} runs out`);
  const hasCause = killedAt !== undefined || isLostToFault(journal, lease, leaseMs);
  if (!hasCause) {
    if (abortsAt === undefined)
      journal.report('L9', `${worker} has lost its lease on ${stream} after ${Math.round(end.at - grantedAt)} ms`);
    else journal.report('L30', `the stop of ${worker} counts as a crash of ${stream}`);
  }
  if (triesUsedBy(lease) > 0 && !(ranAlone(lease) && crashes >= crashesBeforeAlone))
    journal.report('L31', `crash ${crashes + 1} of ${stream} has used a try, before the job had to run alone`);
}

/** A revoked lease runs out too, but that is no crash. */
export function checkRevokedLease(journal: Journal, lease: EndedLease): void {
  const { stream, worker, position, end } = lease;
  journal.counts.leasesRevoked++;
  journal.tell(`the revoked lease of ${worker} on ${stream} ends`);
  if (triesUsedBy(lease) > 0 || (end.position?.unchargedCrashes ?? 0) > position.unchargedCrashes)
    journal.report('L30', `the revoked lease of ${worker} counts as a crash of ${stream}`);
}
