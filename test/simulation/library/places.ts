/**
 * A running handler takes up a *place*: in the order of its stream, and under the limits on concurrency. Nothing can stop a handler
 * that ignores its signal, so it keeps its place for one more lease time after its worker has given up on it, and no longer.
 */
import type { Lease } from './leases.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

export interface Occupant {
  readonly process: AppProcess;
  readonly lease: Lease;
  readonly endedAt?: number | undefined;
}

/** Whether the handler is running now, and no other may take its place. */
export function keepsPlace(
  journal: Journal,
  { process, lease, endedAt }: Occupant,
  { leaseMs, handlerMs = Infinity }: { readonly leaseMs: number; readonly handlerMs?: number | undefined },
): boolean {
  const { grantedAt, end } = lease;
  if (endedAt !== undefined || !process.isAlive) return false;
  const { abortsAt = Infinity } = journal.lifeOf(process.name);
  // A worker that is paused or cut off goes on without its lease. leaseChecks.ts makes sure that there was such a fault.
  if (end?.how === 'ranOut') return false;
  const withdrawnAt = end?.how === 'withdrawn' ? end.at : Infinity;
  return journal.now < Math.min(grantedAt + handlerMs, abortsAt, withdrawnAt) + leaseMs;
}

/**
 * The lease under which a handler begins now, among those that `isOwn` accepts. A worker that has been held up may begin a lease that has
 * run out, even if it has got the next one too. We cannot tell the two apart then, and take the older one.
 */
export function leaseOf(process: AppProcess, isOwn: (lease: Lease) => boolean): Lease {
  const { journal, nodes } = process.machine.world;
  const leases = nodes.leases.of(process.name);
  const heldUpSince = Math.min(
    ...journal.disturbances(process.machine.name, journal.now - 1000).map(({ from }) => from),
  );
  const isLate = (lease: Lease): boolean => lease.end?.how === 'ranOut' && lease.end.at >= heldUpSince;
  const lease =
    (heldUpSince < Infinity ? leases.findLast((each) => isOwn(each) && isLate(each)) : undefined) ??
    leases.findLast((each) => isOwn(each) && !each.end && !each.stream.startsWith('dead/')) ??
    leases.findLast((each) => isOwn(each) && !each.end) ??
    leases.findLast(isOwn);
  if (!lease) throw new Error(`${process.name} has begun a job without its lease`);
  return lease;
}
