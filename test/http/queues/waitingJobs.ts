/** Jobs that have become ready in every way, and in another order than that of their ids. */
import type { TestCluster } from '../../../testing/cluster.ts';
import { QueueCalls } from './queueCalls.ts';

/** The order in which they must run. The tenant has a priority of its own, so the order does not depend on whose turn it is. */
export const readyOrder = [
  ...['urgent-z', 'urgent-a'],
  ...['retried-z', 'retried-a'],
  ...['z', 'plain-9', 'plain-5', 'plain-7', 'line-2', 'é', 'delayed-z', 'delayed-a', 'replayed', 'a'],
  ...['tenant-z', 'tenant-m', 'tenant-a'],
];

/** Adds them to the queue `q`. */
export async function addWaitingJobs(cluster: TestCluster): Promise<void> {
  const queue = new QueueCalls(cluster.leader, 'q');
  await queue.add('replayed');
  await queue.kill();
  for (const [i, id] of ['retried-z', 'retried-a'].entries()) {
    await queue.add(id);
    await queue.run('/fail', { error: 'later', retry_after_ms: 60_000 + 1_000 * i });
  }
  await queue.add('delayed-a', { after_ms: 61_000 });
  await queue.add('delayed-z', { after_ms: 59_000 });
  for (const id of ['line-1', 'line-2']) await queue.add(id, { sequence: 'line' });
  const { receipt } = await queue.claim();
  await queue.add('z');
  await queue.post('/add-many', { jobs: [9, 5, 7].map((value) => ({ id: `plain-${value}`, value })) });
  await queue.post('/complete', { receipt });
  await queue.add('é');
  await cluster.advance(63_000);
  await queue.act('/retry', { state: 'dead' });
  await queue.add('a');
  for (const id of ['tenant-z', 'tenant-m', 'tenant-a']) await queue.add(id, { tenant: 'acme', priority: 5 });
  for (const id of ['urgent-z', 'urgent-a']) await queue.add(id, { priority: 1 });
}

/** Completes all of them, and returns their ids in the order in which they ran. */
export async function runAll(queue: QueueCalls): Promise<unknown[]> {
  const ids: unknown[] = [];
  while (ids.length < readyOrder.length) ids.push(await queue.run('/complete'));
  return ids;
}
