/**
 * Tests retention by compressing years of use into minutes. The log is written at full speed until many times the retention limit
 * has passed through it. Disk usage, memory and throughput must stay flat, and a reader from the beginning must learn where the
 * log starts.
 *
 * - Disk usage means allocated blocks, including preallocated space.
 * - The write gap that `trim` causes is measured under light load, because at full speed queueing causes gaps of its own.
 */
import type { RealCluster, RealNode } from '../../test/support/realCluster.ts';
import { median, rowMaker } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours } from './ours.ts';
import { clusterOf, untilAcknowledged, VerdictBuilder } from './own.ts';
import { pause, perSecond, type Scenario, type Stage, textBytes, times, words } from './stage.ts';
import type { Load } from './systems.ts';
import { allocatedIn, residentMiB } from './usage.ts';

const gigabyte = 1e9;
const keptBytes = 1 * gigabyte;
const mostBytes = 1.3 * gigabyte;
const storedTextBytes = 1024;
const fullSpeed: Load = { clients: 4, window: 4, batch: 256 };
/** The minimum throughput of the last tenth relative to the second. In the first tenth, nothing has been trimmed yet. */
const leastPart = 0.8;
const mostGrowthMiB = 64;
const mostGapMs = 20;
const trims = 10;

export async function change(node: RealNode, order: object): Promise<void> {
  const headers = { 'Content-Type': 'application/json' };
  const { status, body } = await node.call('/cluster', { method: 'PATCH', headers, body: JSON.stringify(order) });
  if (status !== 200) throw new Error(`${JSON.stringify(order)} was answered with ${status}: ${body}`);
}

export interface Tenth {
  readonly rate: number;
  readonly diskBytes: number;
  readonly memoryMiB: number;
}

/** Writes `count` messages, and returns the rate and the highest disk and memory usage of any node during that time. */
export async function tenthOf(load: LoadProcess, cluster: RealCluster, count: number): Promise<Tenth> {
  let [diskBytes, memoryMiB, isOver] = [0, 0, false];
  const look = async (): Promise<void> => {
    while (!isOver) {
      for (const { dataDir, process } of cluster.nodes) {
        diskBytes = Math.max(diskBytes, await allocatedIn(dataDir));
        memoryMiB = Math.max(memoryMiB, residentMiB(process?.pid ?? 0));
      }
      await pause(250);
    }
  };
  await load.mark();
  const looking = look();
  const seen = await untilAcknowledged(load, count).finally(() => {
    isOver = true;
  });
  await looking;
  return { rate: perSecond(seen), diskBytes, memoryMiB };
}

/** The log's first id, as reported to a reader that starts from the beginning. */
async function firstIdAt(node: RealNode): Promise<number> {
  const { status, json } = await node.call('/messages?after=0&limit=1');
  return status === 410 ? Number(json.first_id) : 1;
}

/** The longest write gaps under light load, in windows with a trim and in windows without one. */
async function gapsOf(stage: Stage, leading: RealNode): Promise<{ readonly calm: number[]; readonly trim: number[] }> {
  const { leader } = await stage.running.endpoints();
  const job = { at: [leader], clients: 4, window: 8, batch: 1, bytes: textBytes, rate: 1_000 };
  const load = await LoadProcess.start(stage.system.name, 'http', job);
  const gaps = { calm: [] as number[], trim: [] as number[] };
  try {
    await pause(stage.wanted.warmMs);
    const [first, last] = [await firstIdAt(leading), Number((await leading.post('the newest')).json.id)];
    for (const i of times(trims)) {
      for (const what of ['calm', 'trim'] as const) {
        await load.mark();
        const id = Math.floor(first + ((last - first) * (i + 1)) / (trims + 1));
        if (what === 'trim') await change(leading, { first_id: id });
        await pause(1_000);
        gaps[what].push((await load.look()).longestGapMs);
      }
    }
  } finally {
    await load.end();
  }
  return gaps;
}

async function measure(stage: Stage): Promise<void> {
  const { system, running, wanted, book, say } = stage;
  const cluster = clusterOf(stage);
  const count = wanted.messages ?? 50_000_000;
  const leading = await cluster.leader();
  const { leader } = await running.endpoints();
  const row = rowMaker('keep', 'keep-');
  await change(leading, { keep: { bytes: keptBytes, seconds: 0 } });
  const tenths: Tenth[] = [];
  const load = await LoadProcess.start(system.name, 'socket', { ...fullSpeed, at: [leader], bytes: storedTextBytes });
  try {
    for (const i of times(10)) {
      const tenth = await tenthOf(load, cluster, count / 10);
      tenths.push(tenth);
      const [disk, memory] = [(tenth.diskBytes / gigabyte).toFixed(2), tenth.memoryMiB.toFixed(0)];
      say(`    ${words(((i + 1) * count) / 10)} of 1 KiB: ${words(tenth.rate)}/s, ${disk} GB, ${memory} MiB`);
      book.add(row('rate', 'throughput with a retention limit of 1 GB', 'messages/s', 'high'), system.name, tenth.rate);
      book.add(row('disk', 'peak disk use per node', 'GB'), system.name, tenth.diskBytes / gigabyte);
    }
  } finally {
    await load.end();
  }
  const [, second, ...rest] = tenths as [Tenth, Tenth, ...Tenth[]];
  const last = rest.at(-1) ?? second;
  const most = Math.max(...tenths.map(({ diskBytes }) => diskBytes));
  const judge = new VerdictBuilder();
  judge.look(most <= mostBytes, `peak disk use per node was ${(most / gigabyte).toFixed(2)} GB`);
  judge.look(
    last.rate >= second.rate * leastPart,
    `throughput was ${words(second.rate)}/s in the second tenth and ${words(last.rate)}/s in the last`,
  );
  judge.look(
    last.memoryMiB - second.memoryMiB <= mostGrowthMiB,
    `memory ${second.memoryMiB.toFixed(0)} MiB in the second tenth, ${last.memoryMiB.toFixed(0)} in the last`,
  );
  const first = await firstIdAt(leading);
  judge.look(first > 1, `reading from the start reports that the log now begins at ${words(first)}`);

  const gaps = await gapsOf(stage, leading);
  for (const gap of gaps.calm) book.add(row('calm', 'longest gap under light load', 'ms'), system.name, gap);
  for (const gap of gaps.trim) book.add(row('gap', 'longest gap while segments are deleted', 'ms'), system.name, gap);
  const [calm, trim] = [median(gaps.calm), median(gaps.trim)];
  judge.look(
    trim <= Math.max(mostGapMs, calm),
    `longest gap ${trim.toFixed(0)} ms while segments are deleted, otherwise ${calm.toFixed(0)} ms (medians of ${trims})`,
  );
  book.verdicts.push(
    judge.verdict('keep', system.name, {
      diskBytes: tenths.map(({ diskBytes }) => diskBytes),
      memoryMiB: tenths.map(({ memoryMiB }) => memoryMiB),
      rate: tenths.map(({ rate }) => rate),
    }),
  );
}

export const keep: Scenario = {
  name: 'keep',
  words: 'writes fifty times the retention limit: disk use, memory, throughput, and gaps while segments are deleted',
  isLong: true,
  systems: [ours],
  run: measure,
};
