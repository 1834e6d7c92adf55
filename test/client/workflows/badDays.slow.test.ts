/** What has happened to an instance is neither dropped nor mixed up. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyActorRef, assign, createMachine, fromPromise, setup } from 'xstate';
import { workflows } from '../../../client/xstate.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all } from '../outcomes.ts';
import { printingTests } from '../workers/printing.ts';
import { aGate } from '../workers/workers.ts';

const BadDays = suite('workflows: bad days');
const test = printingTests(BadDays);
const version = 'v1';
const final = { type: 'final' } as const;

test('a charge that succeeds while its instance has failed comes before the deadline', async ({ log }) => {
  const [began, bank] = [aGate(), aGate()];
  let charges = 0;
  let isFixed = false;
  const charge = fromPromise(async () => {
    charges++;
    began.open();
    await bank.opened;
  });
  const audit = async (): Promise<unknown> => isFixed || Promise.reject(new Error('a bug'));
  const machine = setup({ actors: { charge }, actions: { audit } }).createMachine({
    initial: 'charging',
    states: {
      charging: { invoke: { src: 'charge', onDone: 'paid' }, on: { audit: { actions: 'audit' }, deadline: 'expired' } },
      paid: final,
      expired: final,
    },
  });
  const orders = workflows(log, 'orders', machine, { version });
  orders.work();
  await orders.start('1');
  await began.opened;
  await orders.send('1', { type: 'audit' });
  await untilTrue('the failure', async () => (await orders.describe('1')).status === 'failed');
  bank.open();
  const events = log.stream<{ type?: string }>('orders/1');
  await untilTrue('the outcome', async () =>
    (await all(events.read())).some(({ value }) => value.type?.startsWith('xstate.done.actor')),
  );
  await events.append([{ type: 'deadline' }]);
  isFixed = true;
  await orders.retry('1');
  await orders.result('1');
  assert.equal([(await orders.describe('1')).state, charges], ['paid', 1]);
});

test("a task's signal aborts before the same worker begins its compensation", async ({ log }) => {
  const began = aGate();
  let booking: AbortSignal | undefined;
  const actors = {
    book: fromPromise(({ signal }) => {
      booking = signal;
      began.open();
      return new Promise((resolve) => signal.addEventListener('abort', resolve));
    }),
    release: fromPromise(async () => booking?.aborted),
  };
  const machine = setup({ actors }).createMachine({
    context: { wasAborted: false as unknown },
    initial: 'booking',
    states: {
      booking: { invoke: { src: 'book' }, on: { stop: 'releasing' } },
      releasing: {
        invoke: {
          src: 'release',
          onDone: { target: 'over', actions: assign({ wasAborted: ({ event }) => event.output }) },
        },
      },
      over: final,
    },
    output: ({ context }) => context.wasAborted,
  });
  const trips = workflows(log, 'trips', machine, { version });
  trips.work();
  await trips.start('1');
  await began.opened;
  await trips.send('1', { type: 'stop' });
  assert.is(await trips.result('1'), true);
});

test('a task can send to its parent, and to a machine with a system id', async ({ log }) => {
  const report = fromPromise(async ({ self, system }) => {
    (asRecord(self)._parent as AnyActorRef).send({ type: 'heard', from: 'parent' });
    system.get('relay').send({ type: 'pass' });
  });
  const relay = createMachine({
    on: { pass: { actions: ({ self }) => self._parent!.send({ type: 'heard', from: 'relay' }) } },
  });
  const machine = createMachine({
    context: { heard: [] as string[] },
    initial: 'listening',
    states: {
      listening: {
        invoke: [{ src: relay, systemId: 'relay' }, { src: report }],
        on: { heard: { actions: assign({ heard: ({ context, event }) => [...context.heard, event.from] }) } },
        always: { guard: ({ context }) => context.heard.length === 2, target: 'over' },
      },
      over: final,
    },
    output: ({ context }) => context.heard,
  });
  const flow = workflows(log, 'talk', machine, { version });
  flow.work();
  await flow.start('1');
  assert.equal(await flow.result('1'), ['parent', 'relay']);
});

const counting = createMachine({
  context: ({ input }) => ({ sum: input as number }),
  on: { add: { actions: assign({ sum: ({ context, event }) => context.sum + event.amount }) } },
});

test("an event that is copied from one instance to another does not bring that one's state", async ({ log }) => {
  const sums = workflows(log, 'sums', counting, { version });
  sums.work();
  await Promise.all([sums.start('a', 100), sums.start('b', 0)]);
  await sums.send('a', { type: 'add', amount: 1 });
  const copied = (await all(log.stream<{ type: 'add' }>('sums/a').read())).at(-1)?.value as { type: 'add' };
  await log.stream('sums/b').append([copied]);
  assert.equal((await sums.send('b', copied)).context, { sum: 2 });
});

test("with `values: 'json'`, a date arrives as its text", async ({ log }) => {
  const machine = createMachine({ context: ({ input }) => ({ input }) });
  const flow = workflows(log, 'dates', machine, { version, values: 'json' });
  await flow.start('1', { at: new Date(0), none: undefined });
  const replica = await flow.open('1');
  assert.equal(replica.state.context, { input: { at: '1970-01-01T00:00:00.000Z' } });
});

test('a deleted instance leaves nothing behind, even if its task is running', async ({ log }) => {
  const [began, ending] = [aGate(), aGate()];
  const src = fromPromise(() => [began.open(), ending.opened][1] as Promise<void>);
  const flow = workflows(log, 'orders', createMachine({ invoke: { src }, after: { 60000: {} } }), { version });
  const worker = flow.work();
  await Promise.all([flow.start('1'), flow.start('1/2')]);
  await began.opened;
  assert.equal([await flow.delete('1'), await flow.delete('1')], [true, false]);
  ending.open();
  await worker.stop();
  const names = (await log.listStreams({})).flatMap((entry) => ('stream' in entry ? entry.stream : []));
  assert.equal(
    names.filter((name) => /orders\/1(?!\/2(\/|$))/.test(name)),
    [],
  );
  assert.is((await flow.describe('1/2')).status, 'active');
});

BadDays.run();
