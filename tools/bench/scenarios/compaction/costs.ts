/** The rows of `compaction` that compare a cluster with one that has COMPACTION=0. Each measurement gets a new cluster. */
import { streamSizes } from '../../../../database/schema/limits.ts';
import { median } from '../../engine/book.ts';
import { inTurns, pause, restMs, settleDisk, words } from '../../engine/stage.ts';
import { cpuMs, diskWrittenBytes } from '../../engine/usage.ts';
import { judge, type Part, record } from './aims.ts';
import { jobBytes, metricOf, passJobs, type Rig, withRig, writeStreams } from './load.ts';
import { judgeSettled } from './space.ts';

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const sumOverNodes = ({ running }: Rig, measure: (pid: number) => number): number =>
  sum(running.processes().map(({ pid }) => measure(pid)));
const olderBytesOf = ({ wanted }: Part): number => (wanted.logMb ?? (wanted.isQuick ? 20 : 200)) * 1e6;

/**
 * A busy log is first compacted after two gaps between checkpoints (R131), however long that takes. So `pace` and `pauses` have minimum
 * sizes. The probes of `pauses` are enough to keep a small log from counting as quiet (R151).
 */
const minPausesBytes = 2.5 * streamSizes.checkpointGapBytes;
/** The third gap gives the nodes time to rewrite before the load ends. */
const minPaceJobs = (3 * streamSizes.checkpointGapBytes) / jobBytes;

/** Returns the results with compaction, and those without. A comparison in which a node has rewritten nothing fails. */
async function onAndOff<T>(
  part: Part,
  rounds: number,
  run: (rig: Rig, isOn: boolean) => Promise<T>,
): Promise<[T[], T[]]> {
  const [on = [], off = []] = await inTurns([true, false], rounds, (compaction) => {
    settleDisk();
    return withRig(part, { nodes: part.nodes, compaction }, async (rig) => {
      const result = await run(rig, compaction);
      const freed = await metricOf(rig, 'dlog_compaction_freed_bytes_total');
      if (compaction && !freed.every((bytes) => bytes > 0)) throw new Error('a node has not compacted anything');
      return result;
    });
  });
  return [on, off];
}

/** A measurement must span several checkpoints and rewrites, so it takes ten times `--seconds`, and at least `minPaceJobs`. */
export async function pace(part: Part): Promise<void> {
  const { runs, seconds, warmMs } = part.wanted;
  const passFor = (rig: Rig, ms: number, minJobs = 0): Promise<number> => {
    const endAt = performance.now() + ms;
    return passJobs(rig, jobBytes, (added) => added >= minJobs && performance.now() >= endAt);
  };
  const [on, off] = await onAndOff(part, runs, async (rig) => {
    await passFor(rig, 3 * warmMs);
    const before = { at: performance.now(), cpuMs: sumOverNodes(rig, cpuMs) };
    const jobs = await passFor(rig, 10_000 * seconds, minPaceJobs);
    const rate = (1000 * jobs) / (performance.now() - before.at);
    return { rate, cpuMs: (sumOverNodes(rig, cpuMs) - before.cpuMs) / jobs };
  });
  const ratioOf = (name: 'rate' | 'cpuMs'): number => median(on.map((run, i) => run[name] / off[i]![name]));
  record(part, { id: 'rate', text: 'jobs of 1 KB', unit: 'jobs/s', value: median(on.map(({ rate }) => rate)) });
  const rate = { id: 'rate ratio', text: 'rate of jobs ÷ that without compaction', unit: '×', value: ratioOf('rate') };
  judge(part, rate, { least: 0.95 });
  const text = "the nodes' CPU time for a job ÷ that without compaction";
  judge(part, { id: 'cpu ratio', text, unit: '×', value: ratioOf('cpuMs') }, { most: 1.1 });
}

/** Counts what the kernel has been asked to write, so that preallocation, checkpoints and indexes count too. */
export async function written(part: Part): Promise<void> {
  const olderBytes = olderBytesOf(part);
  const passedBytes = 5 * olderBytes;
  const [[on = 0], [off = 0]] = await onAndOff(part, 1, async (rig, isOn) => {
    await writeStreams(rig, 'older/', olderBytes);
    const before = sumOverNodes(rig, diskWrittenBytes);
    await passJobs(rig, jobBytes, (added) => added * jobBytes >= passedBytes);
    if (isOn) await judgeSettled(part, rig, olderBytes);
    else await pause(5_000);
    return sumOverNodes(rig, diskWrittenBytes) - before;
  });
  const text = `bytes written for ${words(passedBytes / 1e6)} MB of jobs ÷ those without compaction`;
  judge(part, { id: 'written', text, unit: '×', value: on / off }, { most: 1.05 });
}

/** The duration of the slowest of these calls, which are made one after another. */
async function slowestMs(call: () => Promise<unknown>, ms: number): Promise<number> {
  let slowest = 0;
  for (const endAt = performance.now() + ms; performance.now() < endAt; await pause(restMs)) {
    const beganAt = performance.now();
    await call();
    slowest = Math.max(slowest, performance.now() - beganAt);
  }
  return slowest;
}

/**
 * Deletes two thirds of every file, which makes the largest rewrites, and probes under a light load while they run. The machine causes
 * pauses too, so one counts against compaction only if it is longer than all those without.
 */
export async function pauses(part: Part): Promise<void> {
  const [on, off] = await onAndOff(part, part.wanted.runs, async (rig) => {
    for (let bytes = 0; bytes < Math.max(minPausesBytes, olderBytesOf(part)); bytes += 1.5e6) {
      await writeStreams(rig, 'lasting/', 0.5e6);
      await writeStreams(rig, 'passing/', 1e6);
    }
    const { log, running } = rig;
    const leader = await running.cluster.leader();
    const write = () => log.stream('probe').append(['x']);
    const read = async (): Promise<void> => {
      const { status } = await leader.call('/v1/stream/lasting/0?offset=-1');
      if (status !== 200) throw new Error(`a read was answered with ${status}`);
    };
    const probe = (ms: number) => Promise.all([slowestMs(write, ms), slowestMs(read, ms)]);
    await probe(part.wanted.warmMs);
    await log.deleteStreams({ prefix: 'passing/' });
    return probe(part.wanted.isQuick ? 20_000 : 40_000);
  });
  for (const [i, call] of ['write', 'read'].entries()) {
    const [value = 0, calm = 0] = [on, off].map((runs) => median(runs.map((run) => run[i]!)));
    record(part, { id: `calm ${call}`, text: `slowest ${call} without compaction`, unit: 'ms', value: calm });
    const text = `slowest ${call} during compaction`;
    judge(part, { id: `slowest ${call}`, text, unit: 'ms', value }, { most: Math.max(25, calm) });
  }
}
