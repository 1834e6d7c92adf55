/** Runs a day whose cost depends on the number of jobs, at N and at ten times N. It loads the machine, so the systems take turns. */
import { type Cluster, type Contest, judgeRatio, keepsPace, record } from '../../../engine/compare.ts';
import { type Bench, inTurns, settleDisk, words } from '../../../engine/stage.ts';
import type { BadDay } from '../badDay.ts';
import { comparedRelease } from '../libraries.ts';
import { Turn } from './turn.ts';

/** A row that does not apply to a system is left out. */
export type Figures<Id extends string> = Partial<Record<Id, number>>;
export type Measure<Id extends string> = (jobs: number) => Promise<Figures<Id>>;

export interface ScaledDay<Id extends string = string> extends Pick<BadDay<Id>, 'words' | 'rows'> {
  /** The name of its scenario. */
  readonly name: string;
  /** The default of N. */
  readonly jobs: number;
  /** The names by which `--rows` selects its measurements. Each may fill several rows. */
  readonly parts?: readonly string[];
  /** This log's clusters are aged first. */
  readonly isAged?: true;
  /** At the largest size, the row `cpu` must keep pace with the compared release. */
  readonly judgesCpu?: true;
  /** It grows one queue from size to size, so it cannot be repeated, and does its own warm-up. */
  readonly isCumulative?: true;
  /** It is called for each measurement, or only once for each system if the day is cumulative. */
  begin(turn: Turn): Measure<Id> | Promise<Measure<Id>>;
}

const quickJobs = 200;
const warmUpJobs = 2_000;

export const sizesOf = (jobs: number): readonly number[] => [jobs, 10 * jobs];
export const scaledRowIdOf = (day: ScaledDay, row: string, jobs: number): string => `${day.name} ${row} ${jobs}`;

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
    for (const jobs of sizes) figures.push(await measure(jobs));
  } catch (error) {
    const text = `${words(sizes[figures.length]!)} jobs: ${(error as Error).message}`;
    bench.book.failures.push({ scenario: day.name, system: cluster.name, words: text });
    bench.say(`    failed (${cluster.name}): ${text}`);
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
    for (const [id, { words: text, unit, best = 'low' }] of Object.entries(day.rows)) {
      const row = {
        id: scaledRowIdOf(day, id, jobs),
        scenario: day.name,
        words: `${words(jobs)} jobs: ${text}`,
        unit,
        best,
      };
      const samples = found.map((turns) => turns.flatMap((figures) => figures[size]?.[id] ?? []));
      const isComplete = (_: unknown, side: number): boolean => samples[side]!.length === rounds;
      record(bench, row, clusters.filter(isComplete), samples.filter(isComplete));
    }
}

export const contestOf = (day: ScaledDay): Contest => ({
  words: day.words,
  async run(bench, clusters) {
    const { isQuick, runs, jobs = isQuick ? quickJobs : day.jobs, sizes = sizesOf(jobs) } = bench.wanted;
    if (day.isCumulative) return compareAt(bench, day, clusters, sizes, 1);
    // These figures are dropped, because the nodes' code is still being compiled.
    if (!isQuick) for (const cluster of clusters) await play(bench, day, cluster, [Math.min(sizes[0]!, warmUpJobs)]);
    for (const size of sizes) await compareAt(bench, day, clusters, [size], runs);
    if (day.judgesCpu)
      judgeRatio(bench, scaledRowIdOf(day, 'cpu', sizes.at(-1)!), ['ours', comparedRelease], keepsPace('low'));
  },
});
