/**
 * The scenario `cold-and-warm`: the time from `add` to a job's result at 25 jobs a second, before and after a system has warmed up.
 *
 * Every side has new servers with no data, and a new application (application.ts). The *cold* row counts their first 150 jobs. Each
 * application then runs 8,000 jobs from 64 callers, and the *warm* row counts its next 150. The sides take turns of one second, and each
 * turn's median is a sample. Servers are new only once, so `--runs` has no effect.
 *
 * contests.ts says how pg-boss awaits a result. RabbitMQ has a quorum queue for the jobs, and one for their results.
 */
import { comparedRelease } from '../badDays/libraries.ts';
import { median, rowMaker } from '../book.ts';
import { type Cluster, type Comparison, judging, keepsPace, recordWithRatios } from '../comparison/compare.ts';
import { comparedReleaseNodes, ours } from '../ours.ts';
import { postgres } from '../peers/postgres.ts';
import { rabbitmq } from '../peers/rabbitmq.ts';
import { loneRedis } from '../peers/redis.ts';
import type { Bench } from '../stage.ts';
import type { System } from '../systems.ts';
import { pacedTurns, type Runner, withRunners } from './contests.ts';

const scenario = 'cold-and-warm';
const rowOf = rowMaker(scenario, `${scenario} `);

async function beforeAndAfterWarmUp(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const { isQuick, jobs = isQuick ? 50 : 150 } = bench.wanted;
  const warmUpJobs = isQuick ? 200 : 8_000;
  const measure = async (state: 'cold' | 'warm', runners: readonly Runner[]): Promise<void> => {
    const turns = await pacedTurns(runners, jobs);
    const samples = turns.map((own) => own.map(({ timings }) => median(timings.map(({ resultMs }) => resultMs))));
    recordWithRatios(bench, rowOf(state, `time to the result, ${state}, p50`, 'ms'), clusters, samples);
  };
  await withRunners(process.execPath, clusters, async (runners) => {
    await measure('cold', runners);
    for (const { application } of runners) await application.ask({ count: warmUpJobs });
    await measure('warm', runners);
  });
}

const systems: Readonly<Record<string, System>> = {
  ours,
  [comparedRelease]: comparedReleaseNodes(),
  rabbitmq,
  bullmq: loneRedis,
  'pg-boss': postgres,
};

export const coldAndWarm: Comparison = {
  name: scenario,
  words: `the time to a result on new servers and on warm ones, beside ${comparedRelease}, RabbitMQ, BullMQ and pg-boss`,
  isLong: true,
  sides: (wanted) =>
    Object.entries(systems)
      .filter(([, system]) => system === ours || wanted.systems.includes(system.name))
      .map(([name, system]) => ({ name, system, way: 'none', skipsWarmUp: true })),
  contests: () => [
    { words: 'the time to a result', run: beforeAndAfterWarmUp },
    judging([`${scenario} cold`], [ours.name, comparedRelease], keepsPace('low')),
  ],
};
