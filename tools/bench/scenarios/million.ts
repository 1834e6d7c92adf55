/** Measures what a large log costs. Systems are measured one after another, each on a fresh cluster. */
import { type Cluster, eachAlone, recordAlone, type Scenario } from '../engine/compare.ts';
import { LoadProcess } from '../engine/load.ts';
import { type Bench, pause, textBytes, times } from '../engine/stage.ts';
import { bytesIn, residentMiB } from '../engine/usage.ts';
import { ours } from '../systems/ours.ts';
import { peers } from '../systems/peers/index.ts';
import { inBatches } from './plainLog.ts';

const memoryRow = { id: 'memory', words: 'resident memory of a node', unit: 'MiB' };
const diskRow = { id: 'disk', words: 'disk use for a message on one node', unit: 'bytes' };
const readRow = { id: 'read', words: 'reading the whole log', unit: 'messages/s' };
const restartRow = { id: 'restart', words: 'restart of all nodes, until a write', unit: 'ms' };

async function measure(stage: Bench & Cluster): Promise<void> {
  const { system, running, generator, wanted } = stage;
  const count = wanted.isQuick ? 10_000 : 1_000_000;
  const { leader } = await running.endpoints();
  const before = await Promise.all(running.folders.map(bytesIn));
  const { way, load } = inBatches(system, 500);
  await generator.begin(system.name, way, {
    ...load,
    at: [leader],
    bytes: textBytes,
    messages: count,
    patienceMs: 120_000,
  });
  await generator.finished();
  await generator.stop();
  await pause(2_000);
  recordAlone(stage, memoryRow, ...running.processes().map(({ pid }) => residentMiB(pid)));
  const after = await Promise.all(running.folders.map(bytesIn));
  recordAlone(stage, diskRow, ...after.map((bytes, i) => (bytes - before[i]!) / count));

  await generator.read(system.name, leader); // This warms the leader up.
  for (const _ of times(wanted.runs)) {
    const reader = new LoadProcess();
    const { messages, ms } = await reader.read(system.name, leader).finally(() => reader.end());
    if (messages < count) throw new Error(`reading the whole log returned ${messages} of ${count} messages`);
    recordAlone(stage, readRow, (messages * 1000) / ms);
  }
  for (const _ of times(wanted.runs)) recordAlone(stage, restartRow, await running.reopen!());
}

export const million: Scenario = {
  name: 'million',
  words: 'a million messages of 100 B: memory, disk, reading the whole log, restarting',
  minutes: 5,
  isSerial: true,
  sides: [ours, ...peers].map((system) => ({ name: system.name, system })),
  contests: () => [eachAlone('a million messages', measure)],
};
