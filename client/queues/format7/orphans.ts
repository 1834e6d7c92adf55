/**
 * The jobs of a sequence run one at a time because they share the leases of one stream, and so do the runs of a schedule. But a dead
 * job can be replayed after that stream has been cleaned up. Such an orphan runs under the leases of `dead/NAME` instead, so whatever
 * comes into a new stream of the same name must wait for it. No further letter becomes an orphan while that stream exists.
 */

import { lifetime } from '../../streams/lifetime.ts';
import { askLines } from '../../streams/lines.ts';
import type { CallOptions, DeadLetter, Delivery } from '../../types.ts';
import type { QueueContext } from '../context.ts';

/** Whether the message's stream has orphans, and the message is not one of them. */
export async function isBehindOrphans(
  { layout, source }: QueueContext,
  { stream, offset }: Delivery<unknown>,
  options: CallOptions,
): Promise<boolean> {
  const query = new URLSearchParams({ stream, orphaned: 'true' });
  for (;;) {
    const path = `/v1/groups/${layout.name}/dead?${query}`;
    const orphans = await askLines<DeadLetter<unknown>>(source(), path, options, 'letter');
    if (orphans.some((orphan) => orphan.offset === offset)) return false;
    const last = orphans.at(-1);
    if (!last) return query.has('after');
    query.set('after', last.letter);
  }
}

/** Gives orphans the best priority. Otherwise a more urgent job that waits for them could get every lease, and they would never run. */
export async function hurryOrphans({ layout, source }: QueueContext, options: CallOptions): Promise<void> {
  await lifetime
    .configureStream(source(), `dead/${layout.name}`, { ...options, priority: 1 })
    .catch((error) => error.code === 'STREAM_NOT_FOUND' || Promise.reject(error));
}
