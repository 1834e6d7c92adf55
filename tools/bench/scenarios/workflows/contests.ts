/**
 * Compares a workflow of three tasks with Restate and with DBOS on Postgres. This log runs it in two ways,
 * which take turns on the same cluster: as a job with three steps, and as a machine.
 *
 * One process starts workflows on an aged log, runs their tasks, and checks every result. Each task adds one to a number, and its outcome
 * is stored durably. The warm-up has 4,000 workflows. The time of one workflow alone is a mean, from its start to its result.
 * The worker for steps has a concurrency of 64, and the one for machines has its default.
 *
 * Restate has three nodes, three partitions and `default-replication = 2`, and each task is a `ctx.run`. It is called both through its
 * official client and through `node:http`, and the faster one counts. DBOS runs a workflow in the process that starts it, without a queue.
 */
import type { Row } from '../../engine/book.ts';
import { type Application, forkApplication } from '../../engine/children.ts';
import { type Cluster, record, type Scenario } from '../../engine/compare.ts';
import { type Bench, inTurns, settleDisk } from '../../engine/stage.ts';
import { comparedReleaseNodes, ours, oursWith } from '../../systems/ours.ts';
import { postgres } from '../../systems/peers/postgres.ts';
import { restate } from '../../systems/peers/restate.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { age } from '../shop/ageing.ts';
import type { Request, Role } from './application.ts';

const maxAtOnce = 64;
/** V8 optimises a function after a number of calls, so a warm-up of a fixed time would be too short on a slow machine. */
const warmUpWorkflows = 4_000;
const oneNodeName = 'ours-1-node';
const script = new URL('./application.ts', import.meta.url);

interface Column {
  readonly name: string;
  readonly role: Role;
}

/** The applications of each cluster, which take turns on it. Restate has one for each of its clients. */
const columns: Readonly<Record<string, readonly Column[]>> = {
  ours: [
    { name: 'ours', role: 'steps' },
    { name: 'ours', role: 'ours' },
  ],
  [oneNodeName]: [
    { name: oneNodeName, role: 'steps' },
    { name: oneNodeName, role: 'ours' },
  ],
  [comparedRelease]: [{ name: comparedRelease, role: 'release' }],
  restate: [
    { name: 'restate', role: 'restate' },
    { name: 'restate-http', role: 'restateOverHttp' },
  ],
  dbos: [{ name: 'dbos', role: 'dbos' }],
};

interface Runner extends Column {
  readonly application: Application<Request, number>;
  /** The workflows that it finished per millisecond in its last turn. */
  perMs: number;
}

/** Runs as many workflows as the side has lately managed in `ms`, and returns their number. */
async function takeTurn(runner: Runner, atOnce: number, ms: number): Promise<number> {
  const count = Math.max(atOnce, Math.ceil(runner.perMs * ms));
  runner.perMs = count / (await runner.application.ask({ count, atOnce }));
  settleDisk();
  return count;
}

/** Warms each side up with `warmUpCount` workflows, and returns its workflows per second in each of `runs` turns. */
async function measureRates(
  { wanted }: Bench,
  runners: readonly Runner[],
  atOnce: number,
  warmUpCount: number,
): Promise<number[][]> {
  for (const runner of runners) {
    runner.perMs = 0; // The first turn is as short as possible, and only finds the side's pace.
    let left = wanted.isQuick ? 1 : warmUpCount;
    while (left > 0) left -= await takeTurn(runner, atOnce, wanted.warmMs);
  }
  return inTurns(runners, wanted.runs, async (runner) => {
    await runner.application.ask({ count: atOnce, atOnce }); // This reopens the connections that were closed while the other sides ran.
    await takeTurn(runner, atOnce, wanted.seconds * 1000);
    return 1000 * runner.perMs;
  });
}

/** Records the same turns in two rows, in which this log is represented by its jobs with steps and by its machines. */
function recordBothWays(bench: Bench, { id, words, unit }: Row, runners: readonly Runner[], samples: number[][]): void {
  const recordWithout = (row: Row, roles: readonly Role[]): void => {
    const isShown = (_: unknown, i: number): boolean => !roles.includes(runners[i]!.role);
    record(bench, row, runners.filter(isShown), samples.filter(isShown));
  };
  recordWithout({ id: `workflows steps ${id}`, words: `three steps, ${words}`, unit }, ['ours', 'release']);
  recordWithout({ id: `workflows ${id}`, words: `three tasks, ${words}`, unit }, ['steps']);
}

async function run(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const runners: Runner[] = [];
  try {
    for (const { name, running } of clusters) {
      const server = JSON.stringify((await running.endpoints()).leader);
      for (const column of columns[name]!) {
        const application = forkApplication<Request, number>(script, [column.role, server, `${maxAtOnce}`], {});
        runners.push({ ...column, application, perMs: 0 });
      }
    }
    const rates = await measureRates(bench, runners, maxAtOnce, warmUpWorkflows);
    recordBothWays(bench, { id: 'rate', words: `${maxAtOnce} at a time`, unit: 'workflows/s' }, runners, rates);
    const durations = (await measureRates(bench, runners, 1, 50)).map((own) => own.map((rate) => 1000 / rate));
    recordBothWays(bench, { id: 'alone', words: 'one at a time, mean', unit: 'ms' }, runners, durations);
  } finally {
    for (const { application } of runners) await application.end();
  }
}

export const workflows: Scenario = {
  name: 'workflows',
  words: 'a job of three steps and a machine of three tasks on an aged log, beside Restate and DBOS',
  minutes: 6,
  runs: 5,
  seconds: 1.5,
  sides: [
    { name: ours.name, system: ours, prepare: age },
    { name: comparedRelease, system: comparedReleaseNodes(), prepare: age },
    { name: restate.name, system: restate },
    // DBOS has no replica, so a single node of this log runs beside it.
    { name: oneNodeName, system: oursWith({ nodes: 1 }), prepare: age },
    { name: 'dbos', system: postgres },
  ],
  contests: () => [{ words: 'three tasks or steps', run }],
};
