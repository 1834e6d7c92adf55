/** All jobs of a queue fail for good, at a distant worker. Each further round trip for a death shows in the time. */
import type { ScaledDay } from './day.ts';
import { expectCount, fill, type Turn } from './turn.ts';

const roundTripMs = 50;

async function finishingMs(turn: Turn, jobs: number, conduct: 'succeed' | 'throw'): Promise<number> {
  const queue = await turn.open();
  await fill(queue, jobs);
  const ms = await turn.workOff(await turn.atDistance(queue, roundTripMs), jobs, conduct);
  expectCount('dead jobs', (await queue.dead()).length, conduct === 'throw' ? jobs : 0);
  return ms;
}

export const deaths: ScaledDay<'done' | 'dead' | 'ratio'> = {
  name: 'jobs-deaths',
  words: `jobs that all die, with the worker ${roundTripMs} ms away`,
  jobs: 2_000,
  rows: {
    done: { words: 'until all have succeeded', unit: 'ms' },
    dead: { words: 'until all have died', unit: 'ms' },
    ratio: { words: 'dying ÷ succeeding', unit: '×' },
  },
  begin: (turn) => async (jobs) => {
    const done = await finishingMs(turn, jobs, 'succeed');
    const dead = await finishingMs(turn, jobs, 'throw');
    return { done, dead, ratio: dead / done };
  },
};
