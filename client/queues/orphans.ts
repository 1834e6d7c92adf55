/**
 * The jobs of a sequence run one at a time because they share the leases of one stream, and so do the runs of a schedule. But a dead
 * job can be replayed after that stream has been cleaned up. Such an orphan runs under the leases of `dead/NAME` instead, so whatever
 * comes into a new stream of the same name must wait for it. No further letter becomes an orphan while that stream exists.
 */
import { RetryLater } from '../errors.ts';
import { askLines } from '../streams/lines.ts';
import type { CallOptions, DeadLetter, Delivery } from '../types.ts';
import type { QueueContext } from './context.ts';

const waitMs = 500;

/** Throws a `RetryLater` if the message's stream has orphans, unless it is one of them. */
export async function yieldToOrphans(
  { layout, source }: QueueContext,
  { stream, offset }: Delivery<unknown>,
  options: CallOptions,
): Promise<void> {
  const query = new URLSearchParams({ stream, orphaned: 'true' });
  for (;;) {
    const path = `/v1/groups/${layout.name}/dead?${query}`;
    const orphans = await askLines<DeadLetter<unknown>>(source(), path, options, 'letter');
    if (orphans.some((orphan) => orphan.offset === offset)) return;
    const last = orphans.at(-1);
    if (!last) break;
    query.set('after', last.letter);
  }
  if (query.has('after')) throw new RetryLater({ afterMs: waitMs, reason: 'an earlier job is being replayed' });
}
