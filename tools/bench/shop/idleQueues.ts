/**
 * Measures how much of its rate a busy queue keeps beside 499 idle queues with workers. The turns alternate on one cluster: the idle
 * queues are created before each turn that has them, and deleted after it.
 *
 * 64 callers each add a job and wait until it has run. The idle queues' workers are in another process. The aim is that the busy queue
 * keeps 0.9 of its rate.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Log } from '../../../client/node.ts';
import { median } from '../book.ts';
import { ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { inTurns, ownTick, pause, type Stage, settleMs, words } from '../stage.ts';
import { request } from '../streams/calls.ts';
import { Counter, inParallel, orderOf } from './shop.ts';

const scenario = 'idle-queues';
const idleQueues = 499;
const leastRatio = 0.9;
const callers = 64;
const rounds = 4;
const warmUpMs = 1_000;

/** Returns the jobs a second that are added and run. Each caller adds its next job once its last one has run. */
async function rateOf(log: Log<unknown>, ms: number): Promise<number> {
  const queue = log.queue<{ readonly caller: number }>('busy', { keepFinished: { count: 1_000 } });
  const ran = Array.from({ length: callers }, () => new Counter());
  const worker = queue.work(({ value }) => void ran[value.caller]!.add(), { concurrency: callers });
  const beganAt = performance.now();
  const counts = await Promise.all(
    ran.map(async (counter, caller) => {
      let count = 0;
      while (performance.now() - beganAt < ms) {
        await ownTick();
        await queue.add({ ...orderOf(count), caller });
        await counter.reach(++count);
      }
      return count;
    }),
  );
  const seconds = (performance.now() - beganAt) / 1000;
  await worker.stop();
  return counts.reduce((sum, count) => sum + count, 0) / seconds;
}

async function run({ running, wanted, book, say }: Stage): Promise<void> {
  const { leader, others } = await running.endpoints();
  const urls = [leader, ...others].map(({ host, port }) => `http://${host}:${port}`);
  const log = connect(urls[0]!);
  const measure = async (): Promise<number> => {
    await pause(settleMs);
    await rateOf(log, warmUpMs);
    return rateOf(log, 2_000 * wanted.seconds);
  };
  const measureBesideIdle = async (): Promise<number> => {
    const workers = fork(new URL('./idleWorkers.js', import.meta.url), [`${idleQueues}`, ...urls]);
    const exit = once(workers, 'exit');
    try {
      const [first] = await Promise.race([once(workers, 'message'), exit]);
      if (first !== 'ready') throw new Error('the process of the idle workers has failed');
      return await measure();
    } finally {
      workers.kill('SIGKILL');
      await exit;
      const idle = (await log.listGroups()).filter(({ group }) => group.startsWith('idle'));
      await inParallel(16, idle.length, (i) => request(leader, 'DELETE', `/v1/groups/${idle[i]!.group}`));
    }
  };
  const sides = [
    { name: 'alone', measure },
    { name: `beside ${idleQueues} idle queues`, measure: measureBesideIdle },
  ];
  try {
    await rateOf(log, 3 * wanted.warmMs);
    const samples = await inTurns(sides, Math.min(rounds, wanted.runs + 1), (side) => side.measure());
    for (const [i, { name }] of sides.entries()) {
      const row = { id: `${scenario} ${name}`, scenario, words: `jobs of one queue, ${name}` };
      for (const rate of samples[i]!) book.add({ ...row, unit: 'jobs/s', best: 'high' }, ours.name, rate);
      say(`    ${name}: ${samples[i]!.map(words).join(', ')} jobs a second`);
    }
    const ratio = median(samples[1]!.map((rate, round) => rate / samples[0]![round]!));
    const judge = new VerdictBuilder();
    const line = `the busy queue keeps ${ratio.toFixed(2)} of its rate, target at least ${leastRatio}`;
    judge.aim(`${scenario} ratio`, ratio, { least: leastRatio }, line);
    book.verdicts.push(judge.verdict(scenario, ours.name));
  } finally {
    await log.close();
  }
}

export const besideIdleQueues = {
  name: scenario,
  words: `the rate of a busy queue beside ${idleQueues} idle queues with workers`,
  isLong: true,
  systems: [ours],
  run,
};
