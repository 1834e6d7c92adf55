/**
 * An application that embeds a log. The tests run it as a process, or as a worker thread.
 *
 *   node host.js DIR hang      runs the jobs of the queue `q`, whose handlers never end
 *   node host.js DIR listen    the same, with a listener of its own for SIGTERM
 *   node host.js DIR idle      appends a message, and does not close the log
 *   node host.js DIR relay     as a thread, appends each message of its parent, and answers with the id
 */
import { parentPort } from 'node:worker_threads';
import { openLog } from '../../../server/index.ts';

const [dir = '', mode] = process.argv.slice(2);
const say = (text: string): boolean => process.stdout.write(`${text}\n`);

const log = await openLog({ dir });
if (mode === 'idle') say(`${(await log.append('hello')).id}`);
else if (mode === 'relay')
  parentPort?.on('message', async (text) => parentPort?.postMessage((await log.append(text)).id));
else
  log.queue('q').work(
    ({ id }) => {
      say(`began ${id}`);
      return new Promise(() => {});
    },
    // No test waits this long, so a job that runs again has not waited for its lease.
    { leaseMs: 600_000, tries: 1, ...(mode === 'listen' && { worker: 'named' }) },
  );
if (mode === 'listen') process.prependOnceListener('SIGTERM', () => setTimeout(() => process.exit(7), 50));
