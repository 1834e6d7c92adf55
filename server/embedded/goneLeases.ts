/** Ends leases that nobody holds any more, so that their jobs need not wait until those run out. */

import { isError, type StreamsFacade } from '../../actors/facade.ts';
import type { GroupRequest } from '../../database/schema/groupRequests.ts';
import type { Lease, Position } from '../../database/schema/groupRows.ts';

const writeTimeoutMs = 10_000;
const maxWritesInFlight = 500;

export function* leasesIn(streams: StreamsFacade): Iterable<{ readonly lease: Lease; readonly position: Position }> {
  const view = streams.view();
  if (isError(view)) return;
  for (const { held } of view.table.groups.all)
    for (const position of held.values()) if (position.lease) yield { lease: position.lease, position };
}

/** A node that cannot tell, for example because it is stopping, may still have one. */
export const mayHaveLease = (streams: StreamsFacade, isMeant: (lease: Lease) => boolean): boolean =>
  isError(streams.view()) || [...leasesIn(streams)].some(({ lease }) => isMeant(lease));

/** Without a crash, the leases are released. A write may be refused, for example on a full disk. That lease then runs out by itself. */
export async function endLeases(
  streams: StreamsFacade,
  isMeant: (lease: Lease) => boolean,
  hasCrashed: boolean,
): Promise<void> {
  const requests: GroupRequest[] = [];
  for (const { lease, position } of leasesIn(streams)) {
    if (!isMeant(lease)) continue;
    const { group, stream, offset, count } = position;
    const target = { group, receipt: { stream, offset, count, lease: lease.number } };
    const isCrash = hasCrashed && !lease.isRevoked;
    requests.push(isCrash ? { kind: 'expire', ...target } : { kind: 'ack', ...target, keepsPlace: true });
  }
  const write = (head: GroupRequest) => streams.write([{ head, messages: [] }], { timeoutMs: writeTimeoutMs });
  while (requests.length > 0) await Promise.all(requests.splice(0, maxWritesInFlight).map(write));
}
