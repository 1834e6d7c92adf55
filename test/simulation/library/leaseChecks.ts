/** Checks each lease that runs out, in every group: it needs a cause (L9, L30), and must not cost a try too early (L31). */
import { crashesBeforeAlone, type EndedLease, type Lease, type Leases, ranAlone, triesUsedBy } from './leases.ts';
import { deadConnectionMs, type Journal } from './promises.ts';

/**
 * Whether a lease has only the promises of 0.10.0 (R70), because of its worker's library or the log format. A worker learns of an
 * upgrade from the response to a claim, which may be waiting on a dead connection.
 */
export function hasOldTerms(journal: Journal, { worker, grantedAt, position }: Lease): boolean {
  return (
    journal.lifeOf(worker).isOld || (!position.lease?.isSupervised && grantedAt < journal.upgradedAt + deadConnectionMs)
  );
}

/** After how many crashes the job of this lease may have to run alone. */
export const crashesBeforeAloneIn = (journal: Journal, lease: Lease): number =>
  hasOldTerms(journal, lease) ? 1 : crashesBeforeAlone;

/** Whether a fault of the nodes, the link or the process can have kept the worker from renewing or settling its lease in time. */
export function isLostToFault(journal: Journal, { worker, renewedAt, end }: EndedLease, leaseMs: number): boolean {
  const { machine, abortsAt } = journal.lifeOf(worker);
  // A client that closes has only a moment to release its leases.
  const toleratedMs = abortsAt === undefined ? leaseMs / 2 : 0;
  return journal.aftermaths(machine, renewedAt, end.at).some(({ kind, ms }) => kind !== 'delay' || ms > toleratedMs);
}

/** The library of 0.10.0 aborts a claim within a second. The rest allows for a round trip. */
const oldClaimAbortMs = 1_050;

/** When the library of 0.10.0 gets a suspect, it aborts its other claims, and never sees a response that is already on its way. */
function isLostToAbortedClaim(journal: Journal, lease: EndedLease, leases: Leases): boolean {
  const { worker, group, grantedAt, renewedAt } = lease;
  if (!journal.lifeOf(worker).isOld || renewedAt > grantedAt) return false;
  return leases
    .of(worker)
    .filter((other) => other !== lease && other.group === group && other.crashes > 0)
    .some((suspect) => suspect.grantedAt <= grantedAt && grantedAt <= suspect.grantedAt + oldClaimAbortMs);
}

export function checkLostLease(journal: Journal, lease: EndedLease, leaseMs: number, leases: Leases): void {
  const { stream, worker, grantedAt, crashes, end } = lease;
  const { killedAt, abortsAt } = journal.lifeOf(worker);
  journal.counts.leasesRunOut++;
  journal.tell(`the lease of ${worker} on ${stream} runs out`);
  const hasCause =
    killedAt !== undefined || isLostToFault(journal, lease, leaseMs) || isLostToAbortedClaim(journal, lease, leases);
  if (!hasCause) {
    if (abortsAt === undefined)
      journal.report('L9', `${worker} has lost its lease on ${stream} after ${Math.round(end.at - grantedAt)} ms`);
    else if (!hasOldTerms(journal, lease))
      journal.report('L30', `the stop of ${worker} counts as a crash of ${stream}`);
  }
  if (triesUsedBy(lease) > 0 && !(ranAlone(lease) && crashes >= crashesBeforeAloneIn(journal, lease)))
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
