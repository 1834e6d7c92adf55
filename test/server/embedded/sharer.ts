/**
 * An application that shares a folder with others of its kind (turmoil.soak.test.ts). It adds jobs and runs them, and prints a line for
 * each fact that the log has acknowledged. It closes the log on SIGTERM, and blocks its event loop for a while on SIGUSR2.
 *
 *   FOLDER=DIR [SHARER=NAME] node sharer.js
 */
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { LogError } from '../../../client/node.ts';
import { openLog } from '../../../server/index.ts';
import { blockEventLoop } from '../../support/waiting.ts';

const { FOLDER: dir = '', SHARER: name = `${process.pid}` } = process.env;
const say = (text: string): number => writeSync(1, `${text}\n`);

process.on('SIGUSR2', () => blockEventLoop(1_500));
const log = await openLog({ dir, shared: true, timeoutMs: 120_000, notice: () => {} });
const queue = log.queue<string, string>('q', { keepFinished: { count: 1_000_000 } });
let runs = 0;
let isClosing = false;

const worker = queue.work(
  async ({ value, attach }) => {
    const run = `${name}#${++runs}`;
    await sleep(runs % 10 === 0 ? 300 : 5);
    attach({ stream: 'results', values: [`${value} ${run}`] });
    return run;
  },
  // No lease runs out during the test, and no name tells the processes apart.
  { leaseMs: 600_000, tries: 0, worker: 'same' },
);
process.once('SIGTERM', () => {
  isClosing = true;
  void log.close();
});

async function produce(caller: number): Promise<void> {
  // Without an id, only the library keeps a repeated call from adding a second job.
  for (let n = 1; !isClosing; n++) {
    const value = `${name}/${caller}/${n}`;
    await queue.add(value);
    say(`added ${value}`);
    await sleep(40);
  }
}

await Promise.all([worker.done, produce(1), produce(2)]).catch((error) => {
  if (!(isClosing && error instanceof LogError && error.code === 'CLOSED')) throw error;
});
