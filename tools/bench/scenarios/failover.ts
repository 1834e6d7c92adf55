/**
 * Takes the leader away under a steady load, in two ways. After `kill -9`, its connections close. After SIGSTOP, they stay open, as
 * they do when a machine loses its power or its network. Systems are measured one after another, because a gap can last for seconds.
 *
 * A gap is the longest time without an acknowledgement at 1,000 writes a second, with every system's default timeouts. The clients are
 * spread over all three nodes, and keep sending while they get no responses, so the gap ends as soon as any node takes a write again.
 * This log's nodes restart before each fault, because a node that keeps failing would stay a follower.
 */
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../engine/compare.ts';
import type { EngineJob } from '../engine/engine.ts';
import { LoadProcess } from '../engine/load.ts';
import { type Bench, measured, pause, type Stage, textBytes, times, warmUpLoad } from '../engine/stage.ts';
import { systemOf } from '../systems/registry.ts';
import type { Running } from '../systems/systems.ts';

const crashRow = { id: 'failover', words: 'longest gap after kill -9 of the leader', unit: 'ms' };
const returnRow = { id: 'handover', words: 'longest gap when the old leader returns', unit: 'ms' };
const silenceRow = { id: 'silence', words: 'longest gap when the leader falls silent', unit: 'ms' };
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
async function steadyJob(running: Running): Promise<EngineJob> {
  const { leader, others } = await running.endpoints();
  return { at: [leader, ...others], clients: 9, window: 256, batch: 1, bytes: textBytes, rate: 1_000 };
}

/** Returns the longest gap in the load during a step and after it. */
async function measureGap(load: LoadProcess, step: () => Promise<void>): Promise<number> {
  await load.mark();
  await step();
  await pause(afterMs);
  await acknowledging(load);
  return (await load.look()).longestGapMs;
}

/** Runs a trial with a load of its own, because the clients of an earlier one have left the node that failed. */
async function underLoad(
  { system, running }: Stage,
  way: string,
  trial: (load: LoadProcess) => Promise<void>,
): Promise<void> {
  await running.forgetCrashes?.();
  const load = await LoadProcess.start(system.name, way, await steadyJob(running));
  try {
    await pause(2_000);
    await acknowledging(load);
    await trial(load);
  } finally {
    await load.end();
  }
}

async function loseLeader(stage: Bench & Cluster): Promise<void> {
  const { system, running, wanted } = stage;
  const way = system.ways.find(({ isSingle }) => isSingle)!.name;
  const { leader } = await running.endpoints();
  await measured(stage, way, { ...warmUpLoad, at: [leader], bytes: textBytes }, 2 * wanted.warmMs);
  for (const _ of times(wanted.runs)) {
    await underLoad(stage, way, async (load) => {
      recordAlone(stage, crashRow, await measureGap(load, running.crashLeader!));
      recordAlone(stage, returnRow, await measureGap(load, running.mend!));
    });
    await underLoad(stage, way, async (load) => {
      recordAlone(stage, silenceRow, await measureGap(load, running.silenceLeader!));
    });
    await running.mend!();
  }
}

export const failover: Scenario = {
  name: 'failover',
  words: 'the leader is killed or falls silent under steady load: longest gap in acknowledged writes',
  minutes: 10,
  isSerial: true,
  sides: ['ours', 'rabbitmq', 'etcd', 'nats'].map((name) => ({ name, system: systemOf(name) })),
  contests: () => [eachAlone('losing the leader', loseLeader)],
};
