/**
 * What each part of `test/formats/9` adds to the earlier applications: packed jobs, batches, raised limits, runs
 * counted apart, and shortcuts.
 */
import * as assert from 'uvu/assert';
import { fromPromise, setup } from 'xstate';
import { type connect, RetryLater } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import { all } from '../client/outcomes.ts';
import type { RealNode } from '../support/realCluster.ts';
import { postJson } from '../support/shopLoad.ts';
import { untilTrue } from '../support/waiting.ts';
import { drain, ok, valuesOf } from '../support/wholeReads.ts';
import { dueAfterMs, type SavedParcels } from './recording.ts';

type Log = ReturnType<typeof connect>;
/** Makes a write with an idempotency key, which the recording repeats. Resolves with the response's body. */
type KeyedPost = (path: string, body: object) => Promise<unknown>;

/** The default would put the name of the machine into the saved data. */
const worker = 'w1';
const monthSeconds = 30 * 86_400;

/** Declares a queue, or changes its limits, while it has no job to run. */
async function declare(node: RealNode, log: Log, queue: string, keepFinished: { seconds: number; count: number }) {
  const pool = log.queue(queue, { keepFinished }).work(() => {}, { worker, leaseMs: 600_000 });
  await untilTrue(`the limits of ${queue}`, async () => {
    const { json } = await node.call(`/v1/queues/${queue}`);
    return JSON.stringify(json.keep_finished) === JSON.stringify(keepFinished);
  });
  await pool.stop();
}

const statesIn = async (log: Log, queue: string): Promise<string[]> =>
  (await all(log.queue(queue).jobs())).map(({ value, status }) => `${value} ${status.state}`).sort();

// ------------------------------------------------------------------------------------------------- the plain jobs

const finishedParcels = ['cancelled cancelled', 'done-1 done', 'done-2 done'];

/**
 * Leaves plain jobs in each state that a packed job can have. The finished ones were to be kept only briefly, until the
 * limits were raised.
 */
async function saveParcels(node: RealNode, log: Log, name: string, post: KeyedPost): Promise<string> {
  const queue = `${name}-parcels`;
  const path = `/v1/queues/${queue}`;
  const job = (id: string) => ({ id, value: id });
  const claim = async () => (await ok(postJson(node, `${path}/claim`, { worker }))).json.receipt as string;
  await declare(node, log, queue, { seconds: dueAfterMs / 4000, count: 3 });

  const jobs = ['dropped', 'done-1', 'done-1', 'done-2', 'cancelled'].map(job);
  assert.equal(await post(`${path}/add-many`, { jobs }), { known: [2], left_out: [] });
  const dropped = await claim();
  await ok(postJson(node, `${path}/complete`, { receipt: dropped }));
  const results = [await claim(), dropped, await claim()].map((receipt) => ({ receipt, result: 'delivered before' }));
  assert.equal(await post(`${path}/complete-many`, { jobs: results }), { left_out: [1] });
  assert.ok(await log.queue(queue).job('cancelled').cancel());
  await untilTrue('the cleanup', async () => (await statesIn(log, queue)).length === 3);
  await declare(node, log, queue, { seconds: monthSeconds, count: 100 });

  await ok(postJson(node, `${path}/add-many`, { jobs: ['running', 'waiting-1', 'waiting-2'].map(job) }));
  return claim();
}

async function hasParcels(node: RealNode, log: Log, name: string, receipt: string | undefined): Promise<void> {
  const queue = `${name}-parcels`;
  const open = [`running ${receipt ? 'running' : 'waiting'}`, 'waiting-1 waiting', 'waiting-2 waiting'];
  assert.equal(await statesIn(log, queue), [...finishedParcels, ...open]);
  if (receipt) await ok(postJson(node, `/v1/queues/${queue}/complete`, { receipt }));
}

async function finishesParcels(log: Log, name: string, isBackup: boolean): Promise<void> {
  const parcels = log.queue<string, string>(`${name}-parcels`);
  const open = ['running', 'waiting-1', 'waiting-2'];
  const runs: string[] = [];
  const pool = parcels.work(({ value }) => `run ${runs.push(value)}`, { concurrency: 1 });
  for (const id of open) await parcels.job(id).result();
  await pool.stop();
  assert.equal(runs, isBackup ? open : open.slice(1));
  // By now, both of the limits with which the first three have finished are exceeded.
  assert.equal(await statesIn(log, `${name}-parcels`), [...finishedParcels, ...open.map((id) => `${id} done`)]);
  assert.is(await parcels.job('done-2').result(), 'delivered before');
}

// ------------------------------------------------------------------------------------------- the runs of schedules

/** Lets a new schedule run once, and waits until the queue holds only these jobs. */
async function runOnce(log: Log, name: string, schedule: string, kept: readonly string[]): Promise<void> {
  const ticks = log.queue<string>(`${name}-ticks`);
  const pool = ticks.work(() => {}, { worker });
  await ticks.schedule(schedule, schedule, { everyMs: 86_400_000, at: new Date(Date.now()) });
  const expected = kept.map((value) => `${value} done`).join();
  await untilTrue(expected, async () => (await statesIn(log, `${name}-ticks`)).join() === expected);
  await pool.stop();
}

/** Leaves a queue that keeps one job and, apart from it, one run. */
async function saveTicks(node: RealNode, log: Log, name: string): Promise<void> {
  await declare(node, log, `${name}-ticks`, { seconds: monthSeconds, count: 1 });
  await log.queue(`${name}-ticks`).add('job');
  await runOnce(log, name, 'run-1', ['job', 'run-1']);
}

// -------------------------------------------------------------------------------------------------- the shortcuts

/** Leaves a lease that an append has taken, and a stream whose first message the group has passed with a report. */
async function saveShortcuts(node: RealNode, name: string, post: KeyedPost): Promise<string> {
  const group = `${name}-shortcuts`;
  const body = JSON.stringify({ streams: `${name}/shortcuts/*`, lease_ms: 600_000 });
  assert.is((await node.call(`/v1/groups/${group}`, { method: 'PUT', body })).status, 201);
  const report = { stream: `${name}/passes`, value: { passed: true } };
  const appends = [
    { stream: `${name}/shortcuts/taken`, values: ['taken'], keep: true, take: { group, worker } },
    { stream: `${name}/shortcuts/passed`, values: ['passed'], keep: true, handled: { group, report } },
  ];
  const { taken } = (await post('/v1/append', { appends })) as { taken: [{ messages: [{ receipt: string }] }] };
  await ok(postJson(node, '/v1/append', { appends: [{ stream: `${name}/shortcuts/passed`, values: ['next'] }] }));
  return taken[0].messages[0].receipt;
}

async function continuesShortcuts(node: RealNode, name: string, receipt: string | undefined): Promise<void> {
  const group = `${name}-shortcuts`;
  if (receipt) await ok(postJson(node, `/v1/groups/${group}/ack`, { receipt }));
  const rest = (await drain(node, group)).map(({ value }) => value);
  assert.equal(rest.sort(), receipt ? ['next'] : ['next', 'taken']);
  assert.is((await valuesOf(node, `${name}/passes`)).length, 1);
}

/** A return runs two tasks in a row, waits for an event, and runs a third. */
function returnsOf(log: Log, name: string, run: (task: string, id: string) => void) {
  const step = (task: string, onDone: string) =>
    ({
      invoke: { src: 'task', input: ({ context }: { context: { id: string } }) => ({ task, id: context.id }), onDone },
    }) as const;
  const machine = setup({
    types: { input: {} as string, context: {} as { id: string }, events: {} as { type: 'approve' } },
    actors: { task: fromPromise<void, { task: string; id: string }>(async ({ input }) => run(input.task, input.id)) },
  }).createMachine({
    context: ({ input }) => ({ id: input }),
    initial: 'collecting',
    states: {
      collecting: step('collect', 'inspecting'),
      inspecting: step('inspect', 'inspected'),
      inspected: { on: { approve: 'refunding' } },
      refunding: step('refund', 'refunded'),
      refunded: { type: 'final' },
    },
  });
  return workflows(log, `${name}-returns`, machine, { version: 'v1' });
}

/** The client that starts the instances has a worker, so it takes their tasks, and its group passes their steps. */
async function saveReturns(log: Log, name: string): Promise<void> {
  const returns = returnsOf(log, name, (task, id) => {
    if (id === 'delayed' && task === 'inspect') throw new RetryLater({ afterMs: dueAfterMs });
  });
  const pool = returns.work({ worker });
  for (const id of ['idle', 'delayed']) {
    await returns.start(id, id);
    await untilTrue(`the return ${id}`, async () => {
      const { state, tasks } = await returns.describe(id);
      return state === 'inspected' || tasks[0]?.status === 'delayed';
    });
  }
  await pool.stop();
}

async function finishesReturns(log: Log, name: string): Promise<void> {
  const runs: string[] = [];
  const returns = returnsOf(log, name, (task, id) => runs.push(`${id} ${task}`));
  const pool = returns.work();
  for (const id of ['delayed', 'idle']) {
    await untilTrue(`the return ${id}`, async () => (await returns.describe(id)).state === 'inspected');
    await returns.send(id, { type: 'approve' });
    await returns.result(id, { timeoutMs: 30_000 });
  }
  await pool.stop();
  assert.equal(runs, ['delayed inspect', 'delayed refund', 'idle refund']);
}

// ------------------------------------------------------------------------------------------------------ all of it

export async function saveFormat9(node: RealNode, log: Log, name: string, post: KeyedPost): Promise<SavedParcels> {
  const jobReceipt = await saveParcels(node, log, name, post);
  await saveTicks(node, log, name);
  await saveReturns(log, name);
  return { jobReceipt, takenReceipt: await saveShortcuts(node, name, post) };
}

/** Ends the open leases. A backup has none, so it comes without `saved`. */
export async function hasFormat9(node: RealNode, log: Log, name: string, saved?: SavedParcels): Promise<void> {
  await hasParcels(node, log, name, saved?.jobReceipt);
  await continuesShortcuts(node, name, saved?.takenReceipt);
}

/** Call this when the delays have passed. Asserts that each unfinished job and task runs once, and that a new run replaces only the old run. */
export async function finishesFormat9(log: Log, name: string, isBackup: boolean, format: number): Promise<void> {
  // From format 11, the worker of the first run has reset the queue's limits, because it omits them. So that run stays.
  const kept = format >= 11 ? ['job', 'run-1', 'run-2'] : ['job', 'run-2'];
  await Promise.all([
    finishesParcels(log, name, isBackup),
    runOnce(log, name, 'run-2', kept),
    finishesReturns(log, name),
  ]);
}
