/**
 * What an application does with the package. `one` and `other` each hold all its exports, and may be different copies.
 * The client always comes from `one`.
 */
const assert = require('node:assert/strict');
const { once } = require('node:events');
const { mkdtempSync, rmSync } = require('node:fs');
const { createServer } = require('node:net');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { assign, createMachine, fromPromise, setup } = require('xstate');

const failureOf = (promise) =>
  promise.then(
    () => assert.fail('the call succeeded'),
    (error) => error,
  );
/** Values from another realm have other prototypes. */
const assertSame = (actual, expected) => assert.equal(JSON.stringify(actual), JSON.stringify(expected));

async function errors(log, one, other) {
  const { LogError, PermanentFailure, RetryLater } = other.client;
  const error = await failureOf(log.queue('none').job('missing').result());
  assert.ok(error instanceof LogError && error instanceof other.full.LogError && error instanceof Error, `${error}`);
  assert.equal(error.constructor.name, 'LogError');
  assert.ok(new one.client.RetryLater({ afterMs: 1 }) instanceof RetryLater);

  class Declined extends one.client.PermanentFailure {}
  class Expired extends PermanentFailure {}
  const kinds = [Declined, Expired, PermanentFailure, RetryLater, LogError];
  const kindsOf = (value) => kinds.filter((kind) => value instanceof kind).map(({ name }) => name);
  assertSame(kindsOf(new Declined()), ['Declined', 'PermanentFailure']);
  assertSame(kindsOf(new PermanentFailure()), ['PermanentFailure']);
  assertSame([null, 'text', new Error('plain'), { name: 'LogError' }].flatMap(kindsOf), []);
}

async function jobs(log, _one, other) {
  const second = other.client.connect(log.url);
  const mails = log.queue('mails');
  log.queue('orders').work((job) => {
    if (job.value === 'declined') throw new other.client.PermanentFailure('no money');
    job.attach(second.queue('mails').prepare(job.value, { id: 'receipt' }));
  });
  mails.work(({ value }) => value.length);
  // `ws` would mask a frame of this size with its addon.
  await (await log.queue('orders').add('x'.repeat(1_000))).result();
  assert.equal(await mails.job('receipt').result(), 1_000);
  assert.equal((await failureOf((await log.queue('orders').add('declined')).result())).code, 'JOB_DEAD');
  await second.close();
}

async function steps(log, one, other) {
  const trips = other.steps.stepQueue(log, 'trips');
  trips.work(async ({ step, sleep }) => {
    await sleep('wait', { afterMs: 60_000 });
    const error = await step('book', () => Promise.reject(new one.client.PermanentFailure('full'))).catch(
      (thrown) => thrown,
    );
    return error instanceof one.steps.StepFailed && error.reason.message;
  });
  const job = await trips.add(null);
  await log.advance(60_000);
  assert.equal(await job.result(), 'full');
}

async function workflows(log, one, other) {
  const keys = [];
  const charge = fromPromise(async (args) => {
    keys.push(one.xstate.taskOf(args).key, other.xstate.taskOf(args).key);
    return structuredClone({ at: new Date(5), items: new Map([['tea', 2]]) });
  });
  const machine = setup({ actors: { charge } }).createMachine({
    context: {},
    initial: 'open',
    states: {
      open: { on: { confirm: 'waiting' } },
      waiting: { after: { 1800000: 'charging' } },
      charging: { invoke: { src: 'charge', onDone: { target: 'paid', actions: assign(({ event }) => event.output) } } },
      paid: { type: 'final' },
    },
    output: ({ context }) => [context.at.getTime(), context.items.get('tea')],
  });
  const orders = other.xstate.workflows(log, 'checkout', machine, { version: 'v1' });
  orders.work();
  await orders.start('17');
  const timeout = await failureOf(orders.result('17', { timeoutMs: 50 }));
  assert.ok(timeout instanceof one.client.LogError && timeout instanceof other.client.LogError, `${timeout}`);
  await orders.send('17', { type: 'confirm' });
  await log.advance(29 * 60_000);
  assert.equal(keys.length, 0);
  await log.advance(2 * 60_000);
  assertSame(await orders.result('17'), [5, 2]);
  assertSame(keys, [keys[0], keys[0]]);
  const replica = await orders.open('17');
  assert.equal(replica.state.value, 'paid');
  await replica.close();
}

async function replicas(log, _one, other) {
  const machine = createMachine({ initial: 'off', states: { off: { on: { press: 'on' } }, on: {} } });
  const lamp = await log.state('lamp', other.xstate.fromMachine(machine));
  await lamp.send({ type: 'press' });
  assert.equal(lamp.state.value, 'on');
  assert.ok((await failureOf(lamp.send({ type: 'press' }))) instanceof other.client.LogError);
  await lamp.close();

  // Under Jest, `structuredClone` returns values of another realm.
  const reduce = (state, item) => structuredClone({ items: [...state.items, item] });
  const cart = await log.state('cart', { initial: { items: [] }, reduce });
  await cart.send('tea');
  assert.ok(Object.isFrozen(cart.state.items));
  await cart.close();
}

async function values(log) {
  const bytes = log.stream('bytes');
  await bytes.append([Buffer.from('a'), new TextEncoder().encode('b'), structuredClone(Uint8Array.of(99))]);
  let text = '';
  for await (const { value } of bytes.read()) text += Buffer.from(value);
  assert.equal(text, 'abc');
  await assert.rejects(log.queue('dates').add(structuredClone(new Date(Number.NaN))), /invalid date/);
}

async function serve(_log, one, other) {
  const folder = mkdtempSync(join(tmpdir(), 'served-'));
  const [port, peerPort] = process.env.FREE_PORTS.split(' ');
  const variables = { NODE_ID: '1', PORT: port, PEERS: `1@127.0.0.1:${peerPort}`, DATA_DIR: folder };
  const config = other.main.readConfig(variables, () => '').ok;

  const squatter = createServer().listen(port, '127.0.0.1');
  await once(squatter, 'listening');
  const fault = await failureOf(one.main.serve(config));
  await once(squatter.close(), 'close');
  assert.ok(fault instanceof other.main.StartFault, fault.stack);
  assert.match(fault.message, /^listen EADDRINUSE/);

  const node = await one.main.serve(config);
  const log = other.client.connect(`http://127.0.0.1:${port}`);
  try {
    log.queue('squares').work(({ value }) => value ** 2);
    assert.equal(await (await log.queue('squares').add(7)).result(), 49);
    const page = await fetch(`http://127.0.0.1:${port}/dashboard`);
    assert.match(await page.text(), /assets\//);
  } finally {
    await log.close();
    await node.stop();
    rmSync(folder, { recursive: true });
  }
}

async function openLog(_log, one, other) {
  const dir = mkdtempSync(join(tmpdir(), 'opened-'));
  const first = await one.main.openLog({ dir });
  const second = await other.main.openLog({ dir });
  try {
    first.queue('squares').work(({ value }) => value ** 2);
    assert.equal(await (await second.queue('squares').add(7)).result(), 49);
    const doubles = other.steps.stepQueue(first, 'doubles');
    doubles.work(async ({ call }) => 2 * (await call('square', first.queue('squares'), 3)));
    assert.equal(await (await doubles.add(null)).result(), 18);
    await errors(first, one, other);
  } finally {
    await first.close();
    await second.close();
    rmSync(dir, { recursive: true });
  }
}

const scenarios = { errors, jobs, steps, workflows, replicas, values, serve, openLog };

/** Runs the scenarios with these names against one test log. */
async function run(one, other, names = Object.keys(scenarios)) {
  const log = await one.testing.testLog({ onHandlerError: 'ignore' });
  try {
    for (const name of names) await scenarios[name](log, one, other);
  } finally {
    await log.close();
  }
}

module.exports = { run };
