/**
 * Kills the leader under a steady load. Systems are measured one after another, because a gap can last for seconds.
 *
 * A gap is the longest time without an acknowledgement at 1,000 writes a second, with every system's default timeouts. This log notices a
 * killed process by its closed connections, so these gaps say nothing about a machine that falls silent. Its nodes restart between the
 * kills, because a node that keeps crashing would stay a follower.
 */
import type { Row } from './book.ts';
import type { EngineJob } from './engine.ts';
import { LoadProcess } from './load.ts';
import { measured, pause, type Scenario, textBytes, times, warmUpLoad, words } from './stage.ts';
import type { Running } from './systems.ts';

const gapRow = (id: string, text: string): Row => ({ id, scenario: 'failover', words: text, unit: 'ms', best: 'low' });
const crashRow = gapRow('failover', 'kill -9 of the leader: longest gap in acknowledged writes');
const returnRow = gapRow('handover', 'the old leader returns (and leads again): longest gap');
/** How long to keep measuring after the leader is killed and after it returns. This covers any leader change that follows. */
const afterMs = 3_000;

/** Waits up to a minute for a new acknowledgement. Writes that were acknowledged before the crash do not count. */
async function acknowledging(load: LoadProcess): Promise<void> {
  const { acknowledged } = await load.look();
  for (let seen = await load.look(); seen.acknowledged === acknowledged && seen.ms < 60_000; seen = await load.look())
    await pause(100);
}

/** The load under which gaps are measured: 1,000 writes per second, spread over all nodes. */
export async function steadyJob(running: Running): Promise<EngineJob> {
  const { leader, others } = await running.endpoints();
  return { at: [leader, ...others], clients: 9, window: 8, batch: 1, bytes: textBytes, rate: 1_000 };
}

/** Kills the leader and brings it back. Returns the longest gap in the load during each step and the `watchMs` after it. */
export async function crashAndMend(running: Running, load: LoadProcess, watchMs: number) {
  const gapOf = async (step: () => Promise<void>): Promise<number> => {
    await load.mark();
    await step();
    await pause(watchMs);
    await acknowledging(load);
    return (await load.look()).longestGapMs;
  };
  const crashMs = await gapOf(running.crashLeader!);
  return { crashMs, returnMs: await gapOf(running.mend!) };
}

export const failover: Scenario = {
  name: 'failover',
  words: 'the leader is killed under steady load, and comes back: longest gap in acknowledged writes',
  run: async (stage) => {
    const { system, running, book, wanted, say } = stage;
    const way = system.ways.find(({ isSingle }) => isSingle);
    if (!running.crashLeader || !running.mend || !way) return;
    const { leader } = await running.endpoints();
    await measured(stage, way, { ...warmUpLoad, at: [leader], bytes: textBytes }, 2 * wanted.warmMs);
    const load = await LoadProcess.start(system.name, way.name, await steadyJob(running));
    try {
      for (const _ of times(Math.max(wanted.runs, wanted.rounds))) {
        await running.forgetCrashes?.();
        await pause(2_000);
        const { crashMs, returnMs } = await crashAndMend(running, load, afterMs);
        book.add(crashRow, system.name, crashMs);
        book.add(returnRow, system.name, returnMs);
        say(`    gap ${words(crashMs)} ms after kill -9, ${words(returnMs)} ms when it came back`);
      }
    } finally {
      await load.end();
    }
  },
};
