/** Ends the leases of workers that are known to be gone, so that their jobs need not wait until those run out. */
import { isError, type NodeFacade } from '../../actors/facade.ts';
import type { GroupRequest } from '../../actors/protocol/groups/requests.ts';
import type { GoneWorkers } from './hostWorkers.ts';

const writeTimeoutMs = 10_000;
const maxWritesInFlight = 500;

/** A write may be refused, for example on a full disk. That lease then runs out by itself. */
export async function endLeasesOf({ names, haveCrashed }: GoneWorkers, { streams }: NodeFacade): Promise<void> {
  const view = streams.view();
  if (isError(view)) return;
  const requests: GroupRequest[] = [];
  for (const { row, held } of view.table.groups.all)
    for (const { lease, stream, offset, count } of held.values()) {
      if (!lease || !names.has(lease.worker)) continue;
      const target = { group: row.id, receipt: { stream, offset, count, lease: lease.number } };
      const isCrash = haveCrashed && !lease.isRevoked;
      requests.push(isCrash ? { kind: 'expire', ...target } : { kind: 'ack', ...target, keepsPlace: true });
    }
  const write = (head: GroupRequest) => streams.write([{ head, messages: [] }], { timeoutMs: writeTimeoutMs });
  while (requests.length > 0) await Promise.all(requests.splice(0, maxWritesInFlight).map(write));
}
