/** Compares a workflow of three tasks with DBOS on Postgres, and measures what instances cost a worker while they wait for a timer. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { until } from '../../../test/support/realCluster.ts';
import { median, rowMaker } from '../book.ts';
import { endChild, tracked } from '../children.ts';
import type { Comparison } from '../comparison/compare.ts';
import { type Cluster, record } from '../comparison/compare.ts';
import { oneNode, ours } from '../ours.ts';
import { VerdictBuilder } from '../own.ts';
import { postgres } from '../peers/postgres.ts';
import { type Bench, inTurns, pause, settleDisk, settleMs, words } from '../stage.ts';
import type { Endpoint } from '../systems.ts';
import { figureWords } from '../table.ts';
import { familyCpuMs } from '../usage.ts';
import type { Request, Role } from './application.ts';

const scenario = 'workflows';
const atOnce = 64;
const row = rowMaker(scenario, `${scenario} `);
const script = fileURLToPath(new URL('./application.js', import.meta.url));

function startApplication(role: Role, { host, port }: Endpoint) {
  const child = tracked(fork(script, [role, `${host}:${port}`, `${atOnce}`], { execArgv: ['--expose-gc'] }));
  const exited = once(child, 'exit').then(([code]) => Promise.reject(new Error(`the application exited with ${code}`)));
  exited.catch(() => {}); // An exit is a failure only for a request.
  const ask = async (question: Request): Promise<number> => {
    child.send(question, () => {});
    return (await Promise.race([once(child, 'message'), exited]))[0];
  };
  return { ask, pid: child.pid ?? 0, end: () => endChild(child) };
}

async function threeTasks(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const { runs, seconds, warmMs } = bench.wanted;
  const sides = await Promise.all(
    clusters.map(async ({ system, running }) => {
      const { leader } = await running.endpoints();
      return { running, application: startApplication(system === postgres ? 'dbos' : 'ours', leader), perMs: 0.2 };
    }),
  );
  const turn = async (side: (typeof sides)[number], ms: number) => {
    const { application, running } = side;
    const cpu = () => [[application], running.processes()].map((all) => familyCpuMs(all.map(({ pid }) => pid)));
    await application.ask(2 * atOnce); // This reopens the connections that were closed while the other sides ran.
    const count = Math.max(atOnce, Math.ceil(side.perMs * ms));
    const before = cpu();
    side.perMs = count / (await application.ask(count));
    const [own, servers] = cpu().map((after, i) => (after - before[i]!) / count);
    settleDisk();
    return { rate: 1000 * side.perMs, own: own!, servers: servers! };
  };
  try {
    for (const side of sides) for (const share of [0.5, 1, 1.5]) await turn(side, share * warmMs);
    const turns = await inTurns(sides, runs, (side) => turn(side, seconds * 1000));
    const samples = (key: 'rate' | 'own' | 'servers'): number[][] => turns.map((all) => all.map((one) => one[key]));
    const rates = samples('rate');
    const text = `three tasks, ${atOnce} at a time; DBOS has one Postgres, against our three nodes`;
    record(bench, row('rate', text, 'workflows/s', 'high'), clusters, rates);
    record(bench, row('own', 'CPU time for a workflow: the application', 'ms'), clusters, samples('own'));
    record(bench, row('servers', 'CPU time for a workflow: all servers', 'ms'), clusters, samples('servers'));
    const [first, rival] = [ours, postgres].map(
      (wanted) => rates[clusters.findIndex(({ system }) => system === wanted)],
    );
    if (!first || !rival) return;
    const [judge, ratio] = [new VerdictBuilder(), median(first.map((rate, i) => rate / rival[i]!))];
    judge.aim(
      'rate',
      ratio,
      { least: 2 },
      `${ratio.toFixed(2)} times the workflows a second of DBOS, target at least 2`,
    );
    bench.book.verdicts.push(judge.verdict(scenario, ours.name));
  } finally {
    for (const { application } of sides) await application.end();
  }
}

/** Sums the samples of a node's metrics whose lines match. */
async function metric({ host, port }: Endpoint, pattern: RegExp): Promise<number> {
  const text = await (await fetch(`http://${host}:${port}/metrics`, { headers: { accept: 'text/plain' } })).text();
  return text.split('\n').reduce((sum, line) => sum + (pattern.test(line) ? Number(line.split(' ').at(-1)) : 0), 0);
}
const claims = /^dlog_http_requests_total.*\/claim"/;
/** A long poll asks for /health while it waits. */
const otherRequests = /^dlog_http_requests_total(?!.*\/(claim|health|metrics)")/;

async function waitingInstances({ wanted, book }: Bench, clusters: readonly Cluster[]): Promise<void> {
  const { streams: count = 100_000, seconds } = wanted;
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
    await application.ask(more);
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

export const workflows: Comparison = {
  name: scenario,
  words: 'a workflow of three tasks, beside DBOS on Postgres; also what 100,000 waiting instances cost a worker',
  isLong: true,
  // `--systems` has no name for DBOS. Like the reference server, it runs if any other rival is selected.
  sides: ({ systems }) =>
    [
      { name: ours.name, system: ours },
      { name: 'ours-1-node', system: oneNode },
      ...(systems.some((name) => name !== ours.name) ? [{ name: 'dbos', system: postgres }] : []),
    ].map((side) => ({ ...side, way: '', skipsWarmUp: true })),
  contests: () => [
    { words: 'three tasks', run: threeTasks },
    { words: 'waiting instances', run: waitingInstances },
  ],
};
