/**
 * Compares a workflow of three tasks with an earlier release, with Restate and with DBOS on Postgres. This log runs it in two ways,
 * which take turns on the same cluster: as a job with three steps, and as a machine. The scenario also measures what a machine's
 * instances cost a worker while they wait for a timer.
 *
 * One process starts workflows on an aged log, runs their tasks, and checks every result. Each task adds one to a number, and its outcome
 * is stored durably. The warm-up has 4,000 workflows. The time of one workflow alone is a mean, from its start to its result.
 * The worker for steps has a concurrency of 64, and the one for machines has its default.
 *
 * Restate has three nodes, three partitions and `default-replication = 2`, and each task is a `ctx.run`. It is called both through its
 * official client and through `node:http`, and the faster one counts. DBOS runs a workflow in the process that starts it, without a queue.
 */
import { until } from '../../../harness/waiting.ts';
import { type Row, rowMaker } from '../../engine/book.ts';
import { type Application, forkApplication } from '../../engine/children.ts';
import {
  type Cluster,
  type Comparison,
  type Contest,
  judgeRatio,
  judging,
  keepsPace,
  type Limit,
  record,
  recordWithRatios,
} from '../../engine/compare.ts';
import { VerdictBuilder } from '../../engine/own.ts';
import { type Bench, inTurns, pause, settleDisk, settleMs, wantsRow, words } from '../../engine/stage.ts';
import { figureWords } from '../../engine/table.ts';
import { familyCpuMs } from '../../engine/usage.ts';
import { comparedReleaseNodes, oneNode, ours } from '../../systems/ours.ts';
import { postgres } from '../../systems/peers/postgres.ts';
import { restate } from '../../systems/peers/restate.ts';
import type { Endpoint, Running } from '../../systems/systems.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { resultTimes } from '../ordinary/contests.ts';
import { age } from '../shop/ageing.ts';
import type { Request, Role, Settings } from './application.ts';
import { metric } from './metric.ts';

const scenario = 'workflows';
const maxAtOnce = 64;
const slowTaskMs = 50;
/** V8 optimises a function after a number of calls, so a warm-up of a fixed time would be too short on a slow machine. */
const warmUpWorkflows = 4_000;
const row = rowMaker(scenario, `${scenario} `);
const oneNodeName = 'ours-1-node';
const script = new URL('./application.ts', import.meta.url);

const startApplication = (role: Role, server: Endpoint, more: Partial<Settings> = {}): Application<Request, number> =>
  forkApplication(script, [role, JSON.stringify(server), JSON.stringify({ maxAtOnce, ...more })], {
    execArgv: ['--expose-gc'],
  });

/** The application of each column that does not run machines with the current library. */
const roles: Readonly<Record<string, Role>> = {
  steps: 'steps',
  'steps-1-node': 'steps',
  [comparedRelease]: 'release',
  restate: 'restate',
  'restate-http': 'restateOverHttp',
  dbos: 'dbos',
};

interface Runner {
  readonly running: Running;
  readonly application: Application<Request, number>;
  /** Runs the tasks, if the application does not. */
  readonly worker?: Application<Request, number>;
  /** The workflows that it finished per millisecond in its last turn. */
  perMs: number;
}
interface Turn {
  readonly count: number;
  /** Workflows per second. */
  readonly rate: number;
  /** The CPU time for a workflow in the application with its worker, and in all servers, in milliseconds. */
  readonly own: number;
  readonly servers: number;
}

/** Runs as many workflows as the side has lately managed in `ms`. */
async function takeTurn(runner: Runner, atOnce: number, ms: number): Promise<Turn> {
  const { application, worker, running } = runner;
  const clients = worker ? [application, worker] : [application];
  const cpu = () => [clients, running.processes()].map((all) => familyCpuMs(all.map(({ pid }) => pid)));
  const count = Math.max(atOnce, Math.ceil(runner.perMs * ms));
  const before = cpu();
  runner.perMs = count / (await application.ask({ count, atOnce }));
  const [own, servers] = cpu().map((after, i) => (after - before[i]!) / count);
  settleDisk();
  return { count, rate: 1000 * runner.perMs, own: own!, servers: servers! };
}

/** Warms each side up with `warmUpCount` workflows, and returns its results in each of `runs` turns. */
async function turnsOf(
  { wanted }: Bench,
  runners: readonly Runner[],
  atOnce: number,
  warmUpCount: number,
): Promise<Turn[][]> {
  for (const runner of runners) {
    runner.perMs = 0; // The first turn is as short as possible, and only finds the side's pace.
    let left = wanted.isQuick ? 1 : warmUpCount;
    while (left > 0) left -= (await takeTurn(runner, atOnce, wanted.warmMs)).count;
  }
  return inTurns(runners, wanted.runs, async (runner) => {
    await runner.application.ask({ count: atOnce, atOnce }); // This reopens the connections that were closed while the other sides ran.
    return takeTurn(runner, atOnce, wanted.seconds * 1000);
  });
}

const samplesOf = (turns: readonly Turn[][], figure: (turn: Turn) => number): number[][] =>
  turns.map((own) => own.map(figure));

/** These clusters have a second column, which takes turns with the first: jobs with steps, or Restate's other client. */
const secondColumns: Readonly<Record<string, string>> = {
  [ours.name]: 'steps',
  [oneNodeName]: 'steps-1-node',
  [restate.name]: 'restate-http',
};

function columnsOf(cluster: Cluster): Cluster[] {
  const name = secondColumns[cluster.name];
  return name === undefined ? [cluster] : [cluster, { ...cluster, name }];
}

/** The columns of a row on steps, with their names there. Steps come first, because each ratio is that of the first column. */
const stepColumns: Readonly<Record<string, string>> = {
  steps: ours.name,
  [ours.name]: 'machines',
  restate: 'restate',
  'restate-http': 'restate-http',
  'steps-1-node': oneNodeName,
  dbos: 'dbos',
};

/** Records the same turns in two rows, in which this log is represented by its machines and by its jobs with steps. */
function recordBothWays(
  bench: Bench,
  [machineRow, stepRow]: readonly [Row, Row],
  clusters: readonly Cluster[],
  samples: readonly number[][],
): void {
  const columns = clusters.map(({ name }, i) => ({ name, samples: samples[i]! }));
  const recordRow = (own: Row, sides: typeof columns): void =>
    recordWithRatios(
      bench,
      own,
      sides,
      sides.map((side) => side.samples),
    );
  recordRow(
    machineRow,
    columns.filter(({ name }) => roles[name] !== 'steps'),
  );
  recordRow(
    stepRow,
    Object.entries(stepColumns).flatMap(([column, name]) =>
      columns.filter((side) => side.name === column).map((side) => ({ ...side, name })),
    ),
  );
}

const rateRows = [
  row('rate', `three tasks, ${maxAtOnce} at a time`, 'workflows/s', 'high'),
  row('steps rate', `three steps, ${maxAtOnce} at a time`, 'workflows/s', 'high'),
] as const;
const aloneRows = [
  row('alone', 'three tasks, one at a time, mean', 'ms'),
  row('steps alone', 'three steps, one at a time, mean', 'ms'),
] as const;

async function threeTasks(bench: Bench, started: readonly Cluster[]): Promise<void> {
  const clusters = started.flatMap(columnsOf);
  const runners: Runner[] = [];
  try {
    for (const { name, running } of clusters) {
      const role = roles[name] ?? 'ours';
      runners.push({ running, application: startApplication(role, (await running.endpoints()).leader), perMs: 0 });
    }
    const busy = await turnsOf(bench, runners, maxAtOnce, warmUpWorkflows);
    const rates = samplesOf(busy, ({ rate }) => rate);
    recordBothWays(bench, rateRows, clusters, rates);
    for (const [id, who] of [
      ['own', 'the application'],
      ['servers', 'all servers'],
    ] as const)
      record(
        bench,
        row(id, `CPU time for a workflow: ${who}`, 'ms'),
        clusters,
        samplesOf(busy, (turn) => turn[id]),
      );
    const durations = samplesOf(await turnsOf(bench, runners, 1, 50), ({ rate }) => 1000 / rate);
    recordBothWays(bench, aloneRows, clusters, durations);
  } finally {
    for (const { application } of runners) await application.end();
  }
}

/** The three nodes of this build and of the release. */
const versionsAmong = (clusters: readonly Cluster[]): Cluster[] =>
  clusters.filter(({ name }) => name === ours.name || name === comparedRelease);

async function slowTasks(bench: Bench, started: readonly Cluster[]): Promise<void> {
  const clusters = versionsAmong(started);
  const runners: Required<Runner>[] = [];
  try {
    for (const { name, running } of clusters) {
      const { leader } = await running.endpoints();
      const start = (isOnlyCaller: boolean) =>
        startApplication(roles[name] ?? 'ours', leader, { taskMs: slowTaskMs, isOnlyCaller });
      runners.push({ running, application: start(true), worker: start(false), perMs: 0 });
    }
    await Promise.all(runners.map(({ worker }) => worker.ask({ count: 0, atOnce: 0 }))); // This fails if a worker cannot start.
    const turns = await turnsOf(bench, runners, maxAtOnce, warmUpWorkflows / 2);
    const text = `tasks of ${slowTaskMs} ms in another process, ${maxAtOnce} at a time`;
    const cpu = samplesOf(turns, ({ own, servers }) => own + servers);
    const rates = samplesOf(turns, ({ rate }) => rate);
    recordWithRatios(bench, row('slow cpu', `${text}: CPU time for a workflow, all processes`, 'ms'), clusters, cpu);
    recordWithRatios(bench, row('slow rate', text, 'workflows/s', 'high'), clusters, rates);
  } finally {
    for (const { application, worker } of runners) await Promise.all([application.end(), worker.end()]);
  }
}

/** A job takes the same shortcuts as a task, so the row of the scenario `ordinary` is repeated on these aged logs. */
async function oneJob(bench: Bench, started: readonly Cluster[]): Promise<void> {
  const clusters = versionsAmong(started);
  const jobRow = row('job', 'a job at 25 a second: time to the result, p50', 'ms');
  recordWithRatios(bench, jobRow, clusters, await resultTimes(bench, clusters));
}

const claims = /^dlog_http_requests_total.*\/claim"/;
/** A long poll asks for /health while it waits. */
const otherRequests = /^dlog_http_requests_total(?!.*\/(claim|health|metrics)")/;

async function waitingInstances({ wanted, book }: Bench, clusters: readonly Cluster[]): Promise<void> {
  const { instances, streams, seconds } = wanted;
  const count = instances ?? streams ?? 100_000;
  const { leader } = await clusters.find(({ system }) => system === ours)!.running.endpoints();
  const application = startApplication('waiting', leader);
  const judge = new VerdictBuilder();
  const limit = (id: string, what: string, unit: string, value: number, most: number): void => {
    const text = `${words(count)} instances wait for a timer: ${what}`;
    book.add(row(id, text, unit), ours.name, value);
    judge.aim(id, value, { most }, `${text}: ${figureWords(value, unit)}${unit && ` ${unit}`}, target at most ${most}`);
  };
  let total = 0;
  const heapAfter = async (more: number): Promise<number> => {
    total += more;
    await application.ask({ count: more, atOnce: maxAtOnce });
    const areSet = async () => (await metric(leader, /^dlog_timers[ {]/)) === total || undefined;
    await until(`${words(total)} timers to be set`, areSet, 60_000 + more, 200);
    await pause(settleMs);
    return application.ask('heap');
  };
  const requests = () => Promise.all([claims, otherRequests].map((pattern) => metric(leader, pattern)));
  try {
    const heap = await heapAfter(Math.min(count, 5_000)); // These get the worker's code compiled.
    limit('heap', "growth of the worker's heap", 'MiB', (await heapAfter(count)) - heap, 1);
    const [before, idleSeconds] = [await requests(), Math.ceil(5 * seconds)];
    await pause(1000 * idleSeconds);
    const [polls, others] = (await requests()).map((after, i) => after - before[i]!);
    // An idle worker has at most three claims open in each of its two groups, and each lasts ten seconds.
    limit('polls', `long polls in ${idleSeconds} s`, '', polls!, 6 * Math.ceil(idleSeconds / 10));
    limit('requests', `other requests in ${idleSeconds} s`, '', others!, 0);
    judge.look(before[0]! > 0, "the node has counted the worker's requests");
  } finally {
    await application.end();
  }
  book.verdicts.push(judge.verdict(scenario, ours.name));
}

/** By their names in `--rows`. */
const rows: Readonly<Record<string, Contest>> = {
  tasks: { words: 'three tasks or steps', run: threeTasks },
  slow: { words: 'slow tasks', run: slowTasks },
  job: { words: 'a job at an ordinary rate', run: oneJob },
  waiting: { words: 'waiting instances', run: waitingInstances },
};

/** Judges a row against the client with which Restate did better in that row. */
const judgingBesideRestate = (id: string, limit: Limit): Contest => ({
  words: 'judging the ratios',
  run: async (bench) => {
    const columns = bench.book
      .measured()
      .figures.filter(({ row, system }) => row === id && system.startsWith(restate.name));
    const [faster] = columns.sort((a, b) => (limit.least === undefined ? a.median - b.median : b.median - a.median));
    if (faster) judgeRatio(bench, id, [ours.name, faster.system], limit);
  },
});

const aims: readonly Contest[] = [
  judging(['workflows rate'], [ours.name, comparedRelease], keepsPace('high')),
  judgingBesideRestate('workflows rate', { least: 1.1 }),
  judging(['workflows slow cpu'], [ours.name, comparedRelease], keepsPace('low')),
  judgingBesideRestate('workflows alone', { most: 1 }),
  judging(['workflows job'], [ours.name, comparedRelease], keepsPace('low')),
  judging(['workflows steps rate'], [ours.name, 'machines'], { least: 1.8 }),
  judgingBesideRestate('workflows steps rate', { least: 2 }),
  judgingBesideRestate('workflows steps alone', { most: 1 }),
];

export const workflows: Comparison = {
  name: scenario,
  words: `a job of three steps and a machine of three tasks on an aged log, beside ${comparedRelease}, Restate and DBOS; also a job's time to its result, and what 100,000 waiting instances cost a worker`,
  isLong: true,
  rows: Object.keys(rows),
  // DBOS has no replica, so a single node of this log runs beside it.
  sides: ({ systems }) =>
    [
      { name: ours.name, system: ours, prepare: age },
      ...(systems.includes(comparedRelease)
        ? [{ name: comparedRelease, system: comparedReleaseNodes(), prepare: age }]
        : []),
      ...(systems.includes(restate.name) ? [{ name: restate.name, system: restate }] : []),
      ...(systems.includes(postgres.name)
        ? [
            { name: oneNodeName, system: oneNode, prepare: age },
            { name: 'dbos', system: postgres },
          ]
        : []),
    ].map((side) => ({ ...side, way: '', skipsWarmUp: true })),
  contests: (wanted) => [
    ...Object.entries(rows).flatMap(([name, contest]) => (wantsRow(wanted, name) ? [contest] : [])),
    ...aims,
  ],
};
