/**
 * Keeps a worker's shortcuts from taking work that another worker waits for (R122, R123). Pure.
 *
 * A claim can say how many *slots* its worker has. Each lease of that worker takes up one, and any further lease is granted *ahead*.
 * The leader counts the leases itself, because a claim can wait for seconds, and what its worker knew at the start would be outdated.
 */
import type { ClaimRequest } from '../../schema/groupRequests.ts';
import type { Group } from '../../table/groups/group.ts';

/** A claim that the leader holds, and when it has arrived there. */
export interface WaitingClaim {
  readonly request: ClaimRequest;
  readonly arrivedAt: number;
}

/** Writes can take leases past another worker's claim for this long. So that worker costs them at most one lease in this time. */
const maxPassedOverMs = 50;

/** How many of a claim's leases its worker could begin now. If it does not name its slots, that is all of them. */
function needOf(group: Group, { worker, leases = 1, slots }: ClaimRequest): number {
  return slots === undefined ? leases : Math.max(0, Math.min(leases, slots - group.leasesOf(worker)));
}

/** The most leases that a claim gets now. Ahead, it gets only what is left when the free slots of the other workers are filled. */
export function allowanceOf(group: Group, claim: ClaimRequest, others: Iterable<WaitingClaim>, clock: number): number {
  const { leases = 1 } = claim;
  const need = needOf(group, claim);
  if (need === leases) return leases;
  let reserved = 0;
  for (const { request } of others)
    if (request.group === claim.group && request.worker !== claim.worker) reserved += needOf(group, request);
  if (reserved === 0) return leases;
  // Under a limit, the next lease may be the last one for a while, however many streams are ready.
  const spare = group.isLimited(clock) ? 0 : group.ready.size - reserved;
  return Math.min(leases, Math.max(need, spare));
}

/** Whether a write of this worker must leave its stream to the claims that wait in the group. */
export function mustYield(group: Group, worker: string, claims: readonly WaitingClaim[], now: number): boolean {
  const leases = group.leasesOf(worker);
  const own = claims.find(({ request }) => request.worker === worker);
  return claims.some(({ request, arrivedAt }) => {
    if (request.worker === worker || needOf(group, request) === 0) return false;
    // The writer's own claim may be on its way. Until it is here, we assume that the two workers are alike.
    const { slots = Infinity } = own?.request ?? request;
    // A worker that has more to do would only fetch back the work that has just left it.
    return leases >= slots || (now - arrivedAt >= maxPassedOverMs && group.leasesOf(request.worker) <= leases);
  });
}
