/**
 * Takes the leader away under a steady load, in two ways. After `kill -9`, its connections close. After SIGSTOP, they stay open, as
 * they do when a machine loses its power or its network. Systems are measured one after another, because a gap can last for seconds.
 *
 * A gap is the longest time without an acknowledgement at 1,000 writes a second, with every system's default timeouts. The clients are
 * spread over all three nodes, and keep sending while they get no responses, so the gap ends as soon as any node takes a write again.
 * This log's nodes restart before each fault, because a node that keeps failing would stay a follower.
 */
import type { Row } from '../engine/book.ts';
import type { EngineJob } from '../engine/engine.ts';
import { LoadProcess } from '../engine/load.ts';
import { measured, pause, type Scenario, type Stage, textBytes, times, warmUpLoad, words } from '../engine/stage.ts';
import type { Running, WritePath } from '../systems/systems.ts';

const gapRow = (id: string, text: string): Row => ({ id, scenario: 'failover', words: text, unit: 'ms', best: 'low' });
const crashRow = gapRow('failover', 'kill -9 of the leader: longest gap in acknowledged writes');
const returnRow = gapRow('handover', 'the old leader returns (and leads again): longest gap');
const silenceRow = gapRow('silence', 'the leader falls silent: longest gap in acknowledged writes');
/** How long to keep measuring after the leader is lost and after it returns. This covers any leader change that follows. */
const afterMs = 3_000;

const longestWaitMs = 120_000;

/** Waits for a new acknowledgement. Writes that were acknowledged before the fault do not count. */
async function acknowledging(load: LoadProcess): Promise<void> {
  const { acknowledged } = await load.look();
  for (let seen = await load.look(); seen.acknowledged === acknowledged; seen = await load.look()) {
    if (seen.ms > longestWaitMs) throw new Error(`no write was acknowledged for ${longestWaitMs / 1000} s`);
    await pause(100);
  }
}

/**
 * The load under which gaps are measured: 1,000 writes per second, spread over all nodes. A client's window holds all that it sends
 * in the two seconds for which it waits for a node. With a full window, it would stop sending, and we would measure that wait.
 */
export async function steadyJob(running: Running): Promise<EngineJob> {
  const { leader, others } = await running.endpoints();
  return { at: [leader, ...others], clients: 9, window: 256, batch: 1, bytes: textBytes, rate: 1_000 };
}

/** Returns the longest gap in the load during a step and the `watchMs` after it. */
async function measureGap(load: LoadProcess, step: () => Promise<void>, watchMs: number): Promise<number> {
  await load.mark();
  await step();
  await pause(watchMs);
  await acknowledging(load);
  return (await load.look()).longestGapMs;
}

/** Kills the leader and brings it back. Returns the longest gap in the load during each step and the `watchMs` after it. */
export async function crashAndMend(running: Running, load: LoadProcess, watchMs: number) {
  const crashMs = await measureGap(load, running.crashLeader!, watchMs);
  return { crashMs, returnMs: await measureGap(load, running.mend!, watchMs) };
}

/** Runs a trial with a load of its own, because the clients of an earlier one have left the node that failed. */
async function underLoad<T>(
  { system, running }: Stage,
  way: WritePath,
  trial: (load: LoadProcess) => Promise<T>,
): Promise<T> {
  await running.forgetCrashes?.();
  const load = await LoadProcess.start(system.name, way.name, await steadyJob(running));
  try {
    await pause(2_000);
    await acknowledging(load);
    return await trial(load);
  } finally {
    await load.end();
  }
}

export const failover: Scenario = {
  name: 'failover',
  words: 'the leader is killed or falls silent under steady load: longest gap in acknowledged writes',
  accepts: ({ ways }) => ways.length > 0,
  run: async (stage) => {
    const { system, running, book, wanted, say } = stage;
    const way = system.ways.find(({ isSingle }) => isSingle);
    const { silenceLeader, mend } = running;
    if (!running.crashLeader || !silenceLeader || !mend || !way) return;
    const { leader } = await running.endpoints();
    await measured(stage, way, { ...warmUpLoad, at: [leader], bytes: textBytes }, 2 * wanted.warmMs);
    for (const _ of times(Math.max(wanted.runs, wanted.rounds))) {
      const { crashMs, returnMs } = await underLoad(stage, way, (load) => crashAndMend(running, load, afterMs));
      book.add(crashRow, system.name, crashMs);
      book.add(returnRow, system.name, returnMs);
      say(`    gap ${words(crashMs)} ms after kill -9, ${words(returnMs)} ms when it came back`);

      const silenceMs = await underLoad(stage, way, (load) => measureGap(load, silenceLeader, afterMs));
      await mend();
      book.add(silenceRow, system.name, silenceMs);
      say(`    gap ${words(silenceMs)} ms when it fell silent`);
    }
  },
};
