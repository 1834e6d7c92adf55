/**
 * A program that leaves jobs in every state in the folder of `openLog`, and then waits to be killed while one of them runs. With `share`,
 * it is one of several that run the remaining jobs instead. With `load`, it is one of several that keep adding and running other jobs.
 *
 *   node embeddedProgram.js PACKAGE DIR leave|share|load   PACKAGE is the URL of the module that exports `openLog`
 */
import type { JobOptions, RunningJob } from '../../client/node.ts';
import { pause, untilTrue } from '../support/waiting.ts';
import { leftJobs, todaysPackage } from './embeddedJobs.ts';

const [url = '', dir = '', mode] = process.argv.slice(2);
const { openLog }: typeof import('../../server/index.ts') = await import(url);
const { PermanentFailure, RetryLater }: typeof import('../../client/node.ts') = await import(
  new URL(url === todaysPackage.href ? '../client/node.ts' : 'client.mjs', url).href
);
// Attempts store their stacks, which would put this machine's paths into saved data.
Error.stackTraceLimit = 0;

const hourMs = 3_600_000;
const log = await openLog({ dir, ...(mode !== 'leave' && { shared: true }) });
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

const print = (word: string, text: string): boolean => process.stdout.write(`${word} ${text}\n`);

/** The first job of each sequence fails once. */
const loadKinds = (round: string): Record<string, JobOptions> => ({
  plain: {},
  delayed: { afterMs: 50 },
  unique: { unique: round },
  first: { sequence: round },
  second: { sequence: round },
});

/** Prints `added VALUE` for each acknowledged job and `ran VALUE` for each run. It ends with `failed MESSAGE` if its log fails. */
async function load(): Promise<void> {
  const orders = log.queue<string>('orders');
  const worker = orders.work(
    async ({ value, failures, attach }) => {
      print('ran', value);
      await pause(20);
      if (value.endsWith('first') && failures === 0) throw new RetryLater({ afterMs: 20 });
      attach({ stream: 'shipped', values: [value] });
    },
    { concurrency: 2 },
  );
  const addRounds = async (): Promise<never> => {
    for (let n = 0; ; n++) {
      const round = `${process.pid}-${n}`;
      for (const [kind, options] of Object.entries(loadKinds(round))) {
        await orders.add(`${round}-${kind}`, options);
        print('added', `${round}-${kind}`);
      }
      await pause(50);
    }
  };
  await Promise.all([worker.done, addRounds()]).catch((error: Error) => print('failed', error.message));
}

if (mode === 'share') queue.work(succeed, settings);
if (mode === 'leave') await leave();
process.stdout.write('ready\n');
if (mode === 'load') await load();
