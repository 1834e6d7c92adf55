/**
 * The scenario `queue`: what it costs to add jobs and to drain a queue when nothing goes wrong.
 *
 * This log runs `log.queue()` with its defaults, on an aged log (ageing.ts). One worker in the benchmark's process drains a backlog, and
 * returns a small result for each job. The queue already holds the 100,000 finished jobs that it keeps, so each outcome removes an older
 * job, and that cleanup is timed too. contests.ts says how a turn is timed. The single caller first makes 5,000 calls as a warm-up.
 *
 * - BullMQ has the same concurrency and finished jobs, and `removeOnComplete` keeps as many. It adds many jobs with `addBulk`.
 * - pg-boss has the same finished jobs, and its default pool of 10 connections. It adds many jobs with `insert`, and works in one batch
 *   of 10, or two of 50 (systems/peers/pgBoss.ts). `notify` is off, because Postgres commits notifying transactions one at a time. It removes jobs
 *   only by age, so its surplus is deleted and its table vacuumed between the turns, which is not timed.
 * - RabbitMQ is set up as in rabbitShop.ts, and keeps no finished jobs. Its worker publishes each result to a second queue, and is limited
 *   only by a prefetch of 100, or 200 at a concurrency of 100.
 */

import type { Contest, Scenario, Side } from '../../engine/compare.ts';
import { wantsRow } from '../../engine/stage.ts';
import { comparedReleaseNodes, ours } from '../../systems/ours.ts';
import { postgres } from '../../systems/peers/postgres.ts';
import { rabbitmq } from '../../systems/peers/rabbitmq.ts';
import { loneRedis } from '../../systems/peers/redis.ts';
import type { System } from '../../systems/systems.ts';
import { connectOf } from '../badDays/libraries.ts';
import { age } from './ageing.ts';
import { billBacklog, contest, placeEach, placeInBulk, warmUp } from './contests.ts';
import { bossQueueShop, bullQueueShop, fillQueue, queueShop } from './queueShop.ts';
import { rabbitShop } from './rabbitShop.ts';

/** Each version of this log runs with its own library, and gets the same past. */
function versionOf(system: System): Side {
  const openShop = queueShop(() => connectOf(system.name));
  return {
    name: system.name,
    system,
    openShop,
    async prepare(leader, bench) {
      await age(leader, bench);
      await fillQueue(openShop, leader, bench);
    },
  };
}

const sides: readonly Side[] = [
  versionOf(ours),
  versionOf(comparedReleaseNodes()),
  { name: 'rabbitmq', system: rabbitmq, openShop: rabbitShop },
  {
    system: loneRedis,
    name: 'bullmq',
    openShop: bullQueueShop,
    prepare: (leader, bench) => fillQueue(bullQueueShop, leader, bench),
  },
  {
    system: postgres,
    name: 'pg-boss',
    openShop: bossQueueShop,
    prepare: (leader, bench) => fillQueue(bossQueueShop, leader, bench),
  },
];

/**
 * Nothing before this row need have made single calls, and V8 optimizes code only after thousands of them. A single caller makes too few in
 * the usual warm-up, so every side first makes the same number. A short run makes fewer.
 */
const addAlone: Contest = {
  words: 'add, 1 caller',
  run: (bench, clusters) => {
    const warmCalls = bench.wanted.isQuick ? 10 : 5_000;
    return contest('place 1', addAlone.words, 'jobs/s', placeEach(1), warmCalls).run(bench, clusters);
  },
};

/** By their names in `--rows`. */
const rows: Readonly<Record<string, Contest>> = {
  'add-64': contest('place 64', 'add, 64 callers', 'jobs/s', placeEach(64)),
  'add-1': addAlone,
  'work-10': contest('bill 10', 'work, concurrency 10', 'jobs/s', billBacklog(10)),
  'work-100': contest('bill 100', 'work, concurrency 100', 'jobs/s', billBacklog(100)),
  'add-all': contest('place all', 'addAll, 1,000 jobs a call', 'jobs/s', placeInBulk(1_000)),
};

export const queueComparison: Scenario = {
  name: 'queue',
  words: "a queue's add, work and addAll, on an aged log and with cleanup, beside RabbitMQ, BullMQ and pg-boss",
  minutes: 10,
  runs: 5,
  seconds: 1,
  rows: Object.keys(rows),
  sides,
  contests: (wanted) => [
    warmUp,
    ...Object.entries(rows).flatMap(([name, row]) => (wantsRow(wanted, name) ? [row] : [])),
  ],
};
