/**
 * Who holds a lease on an embedded node (R105). Processes can share a worker's name, so that name cannot tell whose leases must end when
 * one of them dies. A worker of `openLog` therefore puts the id of its *opening* before its name. The lease stores both, in any log
 * format, and users see only the name.
 */

/** It is the unit separator, which no one types into a name. */
const separator = '\x1f';

export const holderName = (opening: string, worker: string): string => `${separator}${opening}${separator}${worker}`;

const endOfOpening = (name: string): number => (name[0] === separator ? name.indexOf(separator, 1) : -1);

/** Returns undefined for a worker that has connected from outside. */
export function openingOf({ worker }: { readonly worker: string }): string | undefined {
  const end = endOfOpening(worker);
  return end < 0 ? undefined : worker.slice(1, end);
}

/** The name that the worker's program has given it. */
export const workerOf = ({ worker }: { readonly worker: string }): string => worker.slice(endOfOpening(worker) + 1);
