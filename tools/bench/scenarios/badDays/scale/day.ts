/** Runs a day whose cost depends on the number of jobs. It loads the machine, so the systems take turns. */
import { type Cluster, type Contest, record } from '../../../engine/compare.ts';
import { type Bench, fail, inTurns, settleDisk, words } from '../../../engine/stage.ts';
import type { BadDay } from '../badDay.ts';
import { Turn } from './turn.ts';

/** A row that does not apply to a system is left out. */
export type Figures<Id extends string> = Partial<Record<Id, number>>;
export type Measure<Id extends string> = (jobs: number) => Promise<Figures<Id>>;

export interface ScaledDay<Id extends string = string> extends Pick<BadDay<Id>, 'words' | 'rows'> {
  /** The name of its scenario. */
  readonly name: string;
  /** The numbers of jobs, in ascending order. A quick run has fewer, but saves its figures under the same ids. */
  readonly sizes: readonly number[];
  /** Its duration on a quiet machine with two cores. */
  readonly minutes: number;
  /** The names by which `--rows` selects its measurements. Each may fill several rows. */
  readonly parts?: readonly string[];
  /** This log's clusters are aged first. */
  readonly isAged?: true;
  /** It grows one queue from size to size, so it cannot be repeated, and does its own warm-up. */
  readonly isCumulative?: true;
  /** It is called for each measurement, or only once for each system if the day is cumulative. */
  begin(turn: Turn): Measure<Id> | Promise<Measure<Id>>;
}

const quickJobs = 200;
const warmUpJobs = 2_000;

/** Returns the figures of each size. If a system fails, it keeps those that it has, and the others go on. */
async function play(
  bench: Bench,
  day: ScaledDay,
  cluster: Cluster,
  sizes: readonly number[],
): Promise<Figures<string>[]> {
  const turn = new Turn(cluster, bench.wanted);
  const figures: Figures<string>[] = [];
  try {
    const measure = await day.begin(turn);
    for (const [i, jobs] of sizes.entries())
      figures.push(await measure(bench.wanted.isQuick ? (i + 1) * quickJobs : jobs));
  } catch (error) {
    fail(bench, cluster.name, `${words(sizes[figures.length]!)} jobs: ${(error as Error).message}`);
  } finally {
    await turn.end();
    settleDisk();
  }
  return figures;
}

async function compareAt(
  bench: Bench,
  day: ScaledDay,
  clusters: readonly Cluster[],
  sizes: readonly number[],
  rounds: number,
): Promise<void> {
  const found = await inTurns(clusters, rounds, (cluster) => play(bench, day, cluster, sizes));
  for (const [size, jobs] of sizes.entries())
    for (const [id, { words: text, unit }] of Object.entries(day.rows)) {
      const row = { id: `${day.name} ${id} ${jobs}`, words: `${words(jobs)} jobs: ${text}`, unit };
      const samples = found.map((turns) => turns.flatMap((figures) => figures[size]?.[id] ?? []));
      const isComplete = (_: unknown, side: number): boolean => samples[side]!.length === rounds;
      record(bench, row, clusters.filter(isComplete), samples.filter(isComplete));
    }
}

export const contestOf = (day: ScaledDay): Contest => ({
  words: day.words,
  async run(bench, clusters) {
    const { isQuick, runs } = bench.wanted;
    const { sizes } = day;
    if (day.isCumulative) return compareAt(bench, day, clusters, sizes, 1);
    // These figures are dropped, because the nodes' code is still being compiled.
    if (!isQuick) for (const cluster of clusters) await play(bench, day, cluster, [warmUpJobs]);
    for (const size of sizes) await compareAt(bench, day, clusters, [size], runs);
  },
});
