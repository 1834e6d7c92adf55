/** Opens a pg-boss queue, and drains it with the options for low latency and high throughput. */
import type { Job, PgBoss } from 'pg-boss';
import type { Endpoint } from '../systems.ts';

/** Connections stay open while the other systems take their turns, and a thousand callers may queue for them. */
const pool = { idleTimeoutMillis: 0, connectionTimeoutMillis: 600_000 };
/** A worker fetches again at once after a full batch, and otherwise polls as often as pg-boss allows. */
const fetching = { burstWhenBatchFull: true, pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 };
/** Larger batches save little more, and a second worker lets Postgres work while the first one runs its jobs. */
const maxBatchSize = 50;

/** `notify` wakes an idle worker at once. It slows concurrent callers down, because Postgres commits notifying transactions one at a time. */
export async function openBoss(
  { host, port }: Endpoint,
  queue: string,
  { notify }: { readonly notify: boolean },
): Promise<PgBoss> {
  const { PgBoss } = await import('pg-boss'); // Only the scenarios that use it wait for it to load.
  const boss = new PgBoss({ host, port, user: 'postgres', database: 'postgres', useListenNotify: notify, ...pool });
  await boss.start();
  await boss.createQueue(queue, { notify });
  return boss;
}

/** Runs up to `concurrency` jobs at a time, and stores each job's own result. */
export function workInBatches<Data>(
  boss: PgBoss,
  queue: string,
  concurrency: number,
  handle: (job: Job<Data>) => Promise<object>,
): Promise<string> {
  const complete = async (job: Job<Data>) => ({ id: job.id, status: 'completed' as const, output: await handle(job) });
  const localConcurrency = Math.ceil(concurrency / maxBatchSize);
  const batchSize = concurrency / localConcurrency;
  const options = { ...fetching, localConcurrency, batchSize, perJobResults: true } as const;
  return boss.work(queue, options, (jobs: Job<Data>[]) => Promise.all(jobs.map(complete)));
}
