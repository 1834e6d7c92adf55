/**
 * A worker behind a round trip of 50 ms runs jobs that succeed, and then jobs that fail for good. Each further round trip for a death shows
 * in the time.
 */
import type { ScaledDay } from './day.ts';
import { type Cost, expectCount, fill, type Turn } from './turn.ts';

const roundTripMs = 50;

async function finishing(turn: Turn, jobs: number, conduct: 'succeed' | 'throw'): Promise<Cost> {
  const queue = await turn.open();
  await fill(queue, jobs);
  const cost = await turn.workOff(await turn.atDistance(queue, roundTripMs), jobs, conduct);
  expectCount('dead jobs', (await queue.counts()).dead, conduct === 'throw' ? jobs : 0);
  return cost;
}

export const deaths: ScaledDay<'done' | 'dead' | 'cpu'> = {
  name: 'jobs-deaths',
  words: `jobs that all die, with the worker ${roundTripMs} ms away`,
  sizes: [20_000],
  minutes: 4,
  parts: ['succeeding', 'dying'],
  isAged: true,
  rows: {
    done: { words: 'until all have succeeded', unit: 'ms' },
    dead: { words: 'until all have died', unit: 'ms' },
    cpu: { words: 'CPU time for dying', unit: 'ms' },
  },
  begin: (turn) => async (jobs) => {
    const done = turn.wants('succeeding') && (await finishing(turn, jobs, 'succeed'));
    const dead = turn.wants('dying') && (await finishing(turn, jobs, 'throw'));
    return {
      ...(done && { done: done.ms }),
      ...(dead && { dead: dead.ms, cpu: dead.cpuMs }),
    };
  },
};
