/** Measures what the processes of the long life use, and compares the last third of a run with the middle one. */
import { readdirSync, statfsSync } from 'node:fs';
import type { HealthProblem } from '../../../api/health.ts';
import { allocatedIn, familyCpuMs, residentMiB } from '../../../tools/bench/engine/usage.ts';
import type { Disks } from '../../torture/root/disks.ts';
import type { Customers } from './customers.ts';
import { bucketOf, type Fleet, type Member, nodes, workers } from './fleet.ts';

/** Each gauge has a value for each node or worker, in the order of their ids. It is 0 for a process that is down. The bucket has one value. */
type Gauges = Readonly<
  Record<'diskMiB' | 'bucketMiB' | 'liveMiB' | 'files' | 'descriptors' | 'nodeMiB' | 'workerMiB', readonly number[]>
>;

export interface Sample {
  readonly seconds: number;
  /** The CPU time so far of the nodes, the workers and the customers, including the processes that have exited. */
  readonly cpuSeconds: number;
  readonly finished: Customers['finished'];
  readonly gauges: Gauges;
  /** The codes of the problems that any node's `/health` reports. */
  readonly problems: readonly string[];
}

/** What a sample needs of a node's `/health`. */
interface Health {
  readonly troubles?: readonly HealthProblem[];
  readonly compaction?: { readonly live_bytes?: number };
}

export async function takeSample(fleet: Fleet, disks: Disks, customers: Customers, beganAt: number): Promise<Sample> {
  const healths = await Promise.all(
    fleet.cluster.nodes.map(async (node) => ((await node.health())?.json ?? {}) as Health),
  );
  const measure = (members: readonly Member[], read: (pid: number) => number): number[] =>
    members.map((member) => {
      const running = fleet.findProcess(member);
      return running ? Math.round(read(running.pid)) : 0;
    });
  const spaces = nodes.map(({ id }) => statfsSync(disks.folder(id)));
  return {
    seconds: Math.round(performance.now() - beganAt) / 1000,
    cpuSeconds: familyCpuMs([process.pid]) / 1000,
    finished: { ...customers.finished },
    gauges: {
      diskMiB: spaces.map(({ blocks, bfree, bsize }) => Math.round(((blocks - bfree) * bsize) / 2 ** 20)),
      bucketMiB: [Math.round((await allocatedIn(bucketOf(fleet.cluster))) / 2 ** 20)],
      liveMiB: healths.map(({ compaction }) => Math.round((compaction?.live_bytes ?? 0) / 2 ** 20)),
      files: spaces.map(({ files, ffree }) => files - ffree),
      descriptors: measure(nodes, (pid) => readdirSync(`/proc/${pid}/fd`).length),
      nodeMiB: measure(nodes, residentMiB),
      workerMiB: measure(workers, residentMiB),
    },
    problems: [...new Set(healths.flatMap(({ troubles = [] }) => troubles.map(({ code }) => code)))],
  };
}

const countJobs = ({ finished }: Sample): number => finished.mails + finished.orders + finished.reports;

const rateOf = (from: Sample, to: Sample, clock: 'seconds' | 'cpuSeconds'): number =>
  Math.round((countJobs(to) - countJobs(from)) / (to[clock] - from[clock]));

export const formatRate = (from: Sample, to: Sample): string =>
  `${rateOf(from, to, 'seconds')} jobs a second, ${rateOf(from, to, 'cpuSeconds')} a second of CPU time`;

export function formatSample({ finished, gauges, problems }: Sample): string {
  const counts = Object.entries(finished).map(([name, count]) => `${count} ${name}`);
  const levels = Object.entries(gauges).map(([name, values]) => `${name} ${values.join('/')}`);
  return [counts.join(', '), levels.join(', '), ...problems].join('; ');
}

export function splitIntoThirds(samples: readonly Sample[]): Sample[][] {
  return [0, 1, 2].map((i) => samples.slice((i * samples.length) / 3, ((i + 1) * samples.length) / 3));
}

/** Something that grows steadily from nothing peaks 1.5 times as high in the last third as in the middle one. */
const maxGrowth = 1.2;
/** Small counts vary by more than that, for example while a file is rewritten or clients move to another node. */
const slack = 5;

/** Whether a job takes more CPU time in the last third than in the middle one, as it would if some work grew with the history. */
export function isSlowingDown(samples: readonly Sample[]): boolean {
  const rates = splitIntoThirds(samples).map((third) =>
    rateOf(third[0] as Sample, third.at(-1) as Sample, 'cpuSeconds'),
  );
  const [, middle = 0, last = 0] = rates;
  return middle > maxGrowth * last;
}

export interface Trend {
  readonly name: string;
  /** The peak in each third of the run. */
  readonly peaks: readonly number[];
  readonly isGrowing: boolean;
}

/** Judges every disk. A restart resets the gauges of a process, so of those, it judges only the ones with the id `survivor`. */
export function findTrends(samples: readonly Sample[], survivor: number): Trend[] {
  const findTrend = (gauge: keyof Gauges, id: number): Trend => {
    const peaks = splitIntoThirds(samples).map((third) =>
      Math.max(...third.map(({ gauges }) => gauges[gauge][id - 1] ?? 0)),
    );
    const [, middle = 0, last = 0] = peaks;
    return { name: `${gauge} of ${id}`, peaks, isGrowing: last > maxGrowth * middle + slack };
  };
  return [
    ...(['diskMiB', 'files'] as const).flatMap((gauge) => nodes.map(({ id }) => findTrend(gauge, id))),
    findTrend('bucketMiB', 1),
    ...(['descriptors', 'nodeMiB', 'workerMiB'] as const).map((gauge) => findTrend(gauge, survivor)),
  ];
}
