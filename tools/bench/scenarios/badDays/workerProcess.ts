/** A worker process. It gets its plan as an argument, and reports when each run of a job starts and ends. */
import { setTimeout as sleep } from 'node:timers/promises';
import { libraryOf } from './libraries.ts';
import type { Handler } from './library.ts';
import { type CloseCommand, now, type WorkerPlan, type WorkerReport } from './messages.ts';

const { side, settings, jobMs, endless = [], poisonous } = JSON.parse(process.argv[2]!) as WorkerPlan;
const endlessMs = 24 * 3_600_000;

const report = (message: WorkerReport): Promise<unknown> => new Promise((sent) => process.send!(message, sent));

const handle: Handler = async (job, failures, signal) => {
  void report({ type: 'started', job, failures, at: now() });
  if (job === poisonous) {
    await sleep(jobMs / 2);
    process.kill(process.pid, 'SIGKILL');
  }
  try {
    await sleep(endless.includes(job) ? endlessMs : jobMs, undefined, { signal });
  } finally {
    void report({ type: 'ended', job, isDone: !signal.aborted, at: now() });
  }
};

process.once('disconnect', () => process.exit(1));
const worker = (await libraryOf(side)).work(settings, handle);
process.once('message', async ({ timeoutMs }: CloseCommand) => {
  await worker.close(timeoutMs);
  await report({ type: 'closed' });
  process.exit(0);
});
await report({ type: 'ready' });
