/** The job queue and the workflow that each part of a folder has from format 7 on: how they were left, and how they must continue. */
import * as assert from 'uvu/assert';
import { assign, fromPromise, setup } from 'xstate';
import { type connect, PermanentFailure, RetryLater } from '../../client/node.ts';
import { taskOf, workflows } from '../../client/xstate.ts';
import { all, failureOf } from '../client/outcomes.ts';
import { untilTrue } from '../support/waiting.ts';
import { dueAfterMs } from './recording.ts';

type Log = ReturnType<typeof connect>;

/** The default would put the name of the machine into the saved data. */
const worker = 'w1';

// ------------------------------------------------------------------------------------------------------ the queue

const queueOf = (log: Log, name: string) => log.queue<string, string>(`${name}-mails`);

/** A job of this size does not fit in a timer. */
const largeValue = 'large'.padEnd(5_000, '.');

const savedStates = {
  done: 'done',
  dead: 'dead',
  cancelled: 'cancelled',
  retrying: 'retrying',
  waiting: 'waiting',
  delayed: 'delayed',
  large: 'delayed',
  first: 'waiting',
  second: 'waiting',
};

async function statesOfJobs(log: Log, name: string): Promise<Record<string, string>> {
  const states: Record<string, string> = {};
  for (const id of Object.keys(savedStates)) states[id] = (await queueOf(log, name).job(id).status()).state;
  return states;
}

export async function saveQueue(log: Log, name: string): Promise<void> {
  const mails = queueOf(log, name);
  const pool = mails.work(
    async ({ id, progress, attach }) => {
      if (id === 'dead') throw new PermanentFailure('no such address');
      if (id === 'retrying') throw new RetryLater({ afterMs: dueAfterMs });
      await progress('half');
      attach({ stream: `sent/${name}`, values: [id] });
      return 'sent before';
    },
    { worker, tenantLimit: { concurrency: 2 } },
  );
  for (const id of ['done', 'dead', 'retrying'] as const) {
    const job = await mails.add(id, { id });
    await untilTrue(`the job ${id}`, async () => (await job.status()).state === savedStates[id]);
  }
  await pool.stop();

  await mails.add('waiting', { id: 'waiting', tenant: 'acme', priority: 1, headers: { trace: 'ab12' } });
  await mails.add('delayed', { id: 'delayed', afterMs: dueAfterMs });
  await mails.add(largeValue, { id: 'large', afterMs: dueAfterMs });
  for (const id of ['first', 'second']) await mails.add(id, { id, sequence: 'ann' });
  await (await mails.add('cancelled', { id: 'cancelled', afterMs: dueAfterMs })).cancel();
  await mails.schedule('digest', 'scheduled', { everyMs: dueAfterMs });
  assert.equal(await statesOfJobs(log, name), savedStates);
}

export async function hasQueue(log: Log, name: string): Promise<void> {
  const mails = queueOf(log, name);
  assert.equal(await statesOfJobs(log, name), savedStates);
  assert.equal(await mails.job('second').status(), { state: 'waiting', waitsFor: 'sequence' });
  assert.equal(await mails.job('dead').status(), { state: 'dead', failures: 1, error: 'no such address' });
  assert.equal([await mails.job('done').result(), await mails.job('done').progress()], ['sent before', 'half']);
  for (const id of Object.keys(savedStates)) assert.not.ok((await mails.add('again', { id })).isNew, id);
}

/** Call this when the delays have passed. Asserts that each unfinished job runs once, and no other. */
export async function finishesQueue(log: Log, name: string): Promise<void> {
  const mails = queueOf(log, name);
  const runs: string[] = [];
  const pool = mails.work(({ value, tenant, headers, failures, due, attach }) => {
    runs.push(value);
    attach({ stream: `sent/${name}`, values: [value] });
    return JSON.stringify({ tenant, ...headers, failures, due });
  });
  assert.is(await log.group(`${name}-mails`).replay(), 1);
  const values = ['dead', 'retrying', 'waiting', 'delayed', largeValue, 'first', 'second', 'scheduled'];
  const sent = async () => (await all(log.stream<string>(`sent/${name}`).read())).map(({ value }) => value);
  await untilTrue('the jobs to finish', async () => (await sent()).length > values.length);
  await untilTrue('the queue to be empty', async () => (await log.describeGroup(`${name}-mails`)).lag === 0);
  await pool.stop();

  assert.equal(runs.toSorted(), values.toSorted());
  assert.ok(runs.indexOf('first') < runs.indexOf('second'));
  assert.equal((await sent()).sort(), ['done', ...values].sort());
  for (const [id, state] of Object.entries(await statesOfJobs(log, name)))
    assert.is(state, id === 'cancelled' ? 'cancelled' : 'done', id);
  assert.is(await mails.job('waiting').result(), '{"tenant":"acme","trace":"ab12","failures":0}');
  assert.is(await mails.job('retrying').result(), '{"failures":1}');
}

// --------------------------------------------------------------------------------------------------- the workflow

/** JSON would damage each of these values. */
const parcel = {
  sentOn: new Date('2026-01-31T09:00:00Z'),
  items: new Map([['tea', 2n]]),
  label: Uint8Array.of(0, 255),
};

/** A delivery waits for an event or a timer. Its child machine then runs a task, and an action ends it. */
function deliveriesOf(log: Log, name: string, run: (task: string, id: string, key: string) => void) {
  const courier = setup({
    types: { input: {} as string, context: {} as { id: string } },
    actors: { drive: fromPromise<void, string>(async (args) => run('drive', args.input, taskOf(args).key)) },
  }).createMachine({
    context: ({ input }) => ({ id: input }),
    initial: 'driving',
    states: {
      driving: { invoke: { src: 'drive', input: ({ context }) => context.id, onDone: 'arrived' } },
      arrived: { type: 'final' },
    },
  });
  const machine = setup({
    types: {
      input: {} as { id: string; parcel: typeof parcel },
      context: {} as { id: string; parcel: typeof parcel; isLate: boolean },
      events: {} as { type: 'ship' },
    },
    actors: { courier },
    actions: { notify: (args) => run('notify', args.context.id, taskOf(args).key) },
  }).createMachine({
    context: ({ input }) => ({ ...input, isLate: false }),
    initial: 'packed',
    states: {
      packed: {
        on: { ship: 'shipped' },
        after: { [dueAfterMs]: { target: 'shipped', actions: assign({ isLate: true }) } },
      },
      shipped: { invoke: { src: 'courier', input: ({ context }) => context.id, onDone: 'delivered' } },
      delivered: { type: 'final', entry: 'notify' },
    },
    output: ({ context }) => context,
  });
  return workflows(log, `${name}-deliveries`, machine, { version: 'v1' });
}

const savedStatuses = {
  cancelled: 'cancelled',
  delayed: 'active',
  failed: 'failed',
  finished: 'done',
  queued: 'active',
  unhandled: 'active',
  waiting: 'active',
};

async function statusesOfInstances(log: Log, name: string): Promise<Record<string, string>> {
  const instances = await all(deliveriesOf(log, name, () => {}).list());
  return Object.fromEntries(instances.map(({ id, status }) => [id, status]));
}

/** Returns the keys of the tasks that have begun, by the id of their instance. */
export async function saveWorkflow(log: Log, name: string): Promise<Record<string, string>> {
  const keys: Record<string, string> = {};
  const deliveries = deliveriesOf(log, name, (_task, id, key) => {
    if (id !== 'finished') keys[id] = key;
    if (id === 'failed') throw new Error('no road');
    if (id === 'delayed') throw new RetryLater({ afterMs: dueAfterMs });
  });
  const pool = deliveries.work({ worker });
  for (const id of Object.keys(savedStatuses)) await deliveries.start(id, { id, parcel });
  for (const id of ['finished', 'failed', 'delayed']) await deliveries.send(id, { type: 'ship' });
  await deliveries.cancel('cancelled');
  await deliveries.result('finished');
  await untilTrue('the instances to settle', async () => {
    const { lag, dead } = await log.describeGroup(`${name}-deliveries`);
    return lag === 0 && dead === 1 && (await deliveries.describe('delayed')).tasks[0]?.status === 'delayed';
  });
  await pool.stop();

  // No worker sees these events. The first has its step recorded, and the second has not.
  await deliveries.send('queued', { type: 'ship' });
  await log.stream(`${name}-deliveries/unhandled`).append([{ type: 'ship' }]);
  assert.equal(await statusesOfInstances(log, name), savedStatuses);
  return keys;
}

export async function hasWorkflow(log: Log, name: string): Promise<void> {
  assert.equal(await statusesOfInstances(log, name), savedStatuses);
  const { state, children, tasks } = await deliveriesOf(log, name, () => {}).describe('delayed');
  assert.equal(
    [state, children.map((child) => child.state), tasks.map((task) => `${task.name} ${task.status}`)],
    ['shipped', ['driving'], ['drive delayed']],
  );
}

/** Call this when the delays have passed. Asserts that each unfinished task runs once, with the key that it had, and no other. */
export async function finishesWorkflow(log: Log, name: string, keys: Readonly<Record<string, string>>): Promise<void> {
  const runs: string[] = [];
  const keysNow: Record<string, string> = {};
  const deliveries = deliveriesOf(log, name, (task, id, key) => {
    runs.push(`${id} ${task}`);
    if (task === 'drive' && id in keys) keysNow[id] = key;
  });
  const pool = deliveries.work();
  assert.ok(await deliveries.retry('failed'));
  const unfinished = ['delayed', 'failed', 'queued', 'unhandled', 'waiting'];
  for (const id of ['finished', ...unfinished])
    assert.equal(await deliveries.result(id), { id, parcel, isLate: id === 'waiting' });
  assert.is((await failureOf(deliveries.result('cancelled'))).code, 'WORKFLOW_CANCELLED');
  await pool.stop();
  assert.equal(
    runs.sort(),
    unfinished.flatMap((id) => [`${id} drive`, `${id} notify`]),
  );
  assert.equal(keysNow, keys);
}
