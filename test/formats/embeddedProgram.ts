/**
 * A program that leaves jobs in every state in the folder of `openLog`, and then waits to be killed while one of them runs. With `share`,
 * it is one of several that run the remaining jobs instead.
 *
 *   node embeddedProgram.js PACKAGE DIR leave|share        PACKAGE is the URL of the module that exports `openLog`
 */
import type { JobOptions, RunningJob } from '../../client/node.ts';
import { untilTrue } from '../support/waiting.ts';
import { leftJobs } from './embeddedJobs.ts';

const [url = '', dir = '', mode] = process.argv.slice(2);
const { openLog }: typeof import('../../server/index.ts') = await import(url);
const { PermanentFailure, RetryLater }: typeof import('../../client/node.ts') = await import(
  new URL('client.mjs', url).href
);
// Attempts store their stacks, which would put this machine's paths into saved data.
Error.stackTraceLimit = 0;

const hourMs = 3_600_000;
const log = await openLog({ dir, ...(mode === 'share' && { shared: true }) });
const queue = log.queue<string, string>('mails', { keepFinished: { seconds: 3650 * 86_400 } });
// No test waits this long, so a job that runs again has not waited for its lease.
const settings = { worker: 'w1', leaseMs: 600_000, concurrency: 1, onFailed: () => {} };

function succeed({ value, attach }: RunningJob<string>): string {
  attach({ stream: 'sent', values: [value] });
  return value;
}

async function add(id: keyof typeof leftJobs, options: JobOptions = {}): Promise<void> {
  const job = await queue.add(id, options.unique ? options : { ...options, id });
  if (id === 'cancelled') await job.cancel();
  await untilTrue(`the job ${id}`, async () => (await job.status()).state === leftJobs[id]);
}

async function leave(): Promise<void> {
  const pool = queue.work((job) => {
    if (job.id === 'dead') throw new PermanentFailure('no such address');
    if (job.id === 'retrying') throw new RetryLater({ afterMs: hourMs });
    return succeed(job);
  }, settings);
  for (const id of ['done', 'dead'] as const) await add(id);
  await add('retrying', { sequence: 'ann' });
  // A worker whose jobs were quick claims ahead, and would take the waiting jobs too. A new one does not.
  await pool.stop();
  queue.work(() => new Promise(() => {}), settings);
  await add('running');
  await add('waiting');
  await add('next', { sequence: 'ann' });
  await add('tenant', { tenant: 'acme', priority: 2 });
  await add('unique', { unique: 'index' });
  for (const id of ['delayed', 'cancelled'] as const) await add(id, { afterMs: hourMs });
  await queue.schedule('digest', 'scheduled', { everyMs: 3650 * 24 * hourMs, at: new Date() });
  await untilTrue('the run of the schedule', async () => (await queue.counts()).waiting === 5);
}

if (mode === 'share') queue.work(succeed, settings);
else await leave();
process.stdout.write('ready\n');
