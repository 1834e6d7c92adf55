/** A recorded step never changes, whatever the code does later. These tests need no node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  enqueueActions,
  forwardTo,
  fromPromise,
  sendParent,
  setup,
  spawnChild,
} from 'xstate';
import { isOver } from '../../../client/workflows/instance.ts';
import { cancelType, type Message, retryType } from '../../../client/workflows/messages.ts';
import { withRecord, writtenAs } from '../../../client/workflows/records.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { failureOf } from '../outcomes.ts';
import { PureInstance } from './pureInstance.ts';

const Records = suite('workflows: records');

/** A machine with these states, of which the first is the initial one. Its promises add their names to `runs`. */
function aMachine(states: Record<string, object>, runs: unknown[] = [], config: object = {}): AnyStateMachine {
  const task = (name: string) => fromPromise(async () => runs.push(name) && name);
  return setup({
    actors: { charge: task('charge'), ship: task('ship') },
    actions: { log: () => void runs.push('log') },
  }).createMachine({
    initial: Object.keys(states)[0],
    states: { ...states, paid: { type: 'final' }, late: { type: 'final' } },
    ...config,
  } as object);
}
const charging = { invoke: { src: 'charge', onDone: 'paid' } };
const push = assign(({ context, event }) => ({ items: [...context.items, event.item] }));

Records('a deploy that adds an action neither reopens a finished instance nor changes a pending task', async () => {
  const runs: string[] = [];
  const finished = await new PureInstance(aMachine({ charging }, runs)).endAll();
  const pending = new PureInstance(aMachine({ charging }, runs));
  const { effects } = pending;
  finished.machine = pending.machine = aMachine({ charging: { ...charging, entry: 'log' } }, runs);
  assert.equal([isOver(finished.current), pending.effects], [true, effects]);
  assert.equal([(await pending.endAll()).snapshot.value, runs], ['paid', ['charge', 'charge']]);
});

Records('a pending delay or invocation finds its transition after a deploy has renamed it', async () => {
  const changes = [
    [{ after: { 1000: 'paid' } }, { after: { 5000: 'paid' } }, {}],
    [{ after: { 1000: 'paid' } }, { after: { 1000: 'paid', 5000: 'late' } }, { id: 'renamed' }],
    [charging, { invoke: [{ src: 'ship', onDone: 'late' }, charging.invoke] }, {}],
    [charging, charging, { id: 'renamed' }],
  ] as const;
  for (const [before, after, config] of changes) {
    const instance = new PureInstance(aMachine({ waiting: before }));
    instance.machine = aMachine({ waiting: after }, [], config);
    assert.is((await instance.end()).snapshot.value, 'paid');
  }
});

Records('a state that XState enters again without leaving it is not taken for a changed machine', async () => {
  const on = { resume: 'history' };
  const aNestedMachine = (state: object) =>
    aMachine({ open: { initial: 'busy', states: { busy: { ...state, on }, history: { type: 'history' } } } });
  const invoking = new PureInstance(aNestedMachine({ invoke: { src: 'charge', onDone: '#(machine).paid' } }));
  assert.is((await invoking.send({ type: 'resume' }).endAll()).snapshot.value, 'paid');

  const delaying = new PureInstance(aNestedMachine({ after: { 1000: '#(machine).late', 2000: {} } }));
  delaying.send({ type: 'resume' });
  const named = (delay: string) => delaying.effects.filter(({ name }) => name.includes(delay));
  for (const timer of named('2000')) await delaying.end(timer);
  assert.equal([named('1000').length, named('2000').length], [2, 0]);
  assert.is((await delaying.end()).snapshot.value, 'late');
});

Records('a region that XState leaves out of its value is not taken for a new one', () => {
  const left = { initial: 'busy', states: { busy: { on: { go: 'history' } }, history: { type: 'history' } } };
  const right = { after: { 1000: {} }, on: { go: '#(machine).away' } };
  const away = { type: 'parallel', on: { pay: 'paid' } };
  const instance = new PureInstance(aMachine({ open: { type: 'parallel', states: { left, right } }, away }));
  assert.is(instance.send({ type: 'go' }).send({ type: 'pay' }).snapshot.status, 'done');
});

Records('an instance waits, and says why, if its state or its invocation is gone; it can still be cancelled', () => {
  for (const [states, reason] of [
    [{ paying: charging }, /the state "charging" no longer exists/],
    [{ charging: {} }, /no longer invokes the pending 0.\(machine\).charging/],
  ] as const) {
    const instance = new PureInstance(aMachine({ charging }));
    instance.machine = aMachine(states);
    instance.texts.push('{"type":"pay"}');
    assert.throws(() => instance.current, reason);
    assert.equal([instance.send({ type: cancelType }).current.isCancelled, instance.effects], [true, []]);
  }
});

Records('a pending inline action is found after it has moved or changed, and is never taken for another', async () => {
  const runs: string[] = [];
  const mail = () => runs.push('mail');
  const edited = () => runs.push('edited');
  const saying = (text: string) => () => runs.push(text);
  const deployed = (before: unknown[], after: unknown[]) =>
    Object.assign(new PureInstance(aMachine({ a: { entry: before } })), { machine: aMachine({ a: { entry: after } }) });
  await deployed([mail], [edited, mail]).endAll();
  await deployed([mail], [edited]).endAll();
  await deployed([saying('a'), saying('b')], [saying('a'), saying('b')]).endAll();
  await deployed([saying('c'), saying('d')], ['log', saying('c'), saying('d')]).endAll();
  assert.equal(runs, ['mail', 'edited', 'a', 'b', 'c', 'd']);
  const unclear = deployed([saying('a')], [saying('new'), saying('a')]);
  assert.match(await unclear.end().catch((error) => error.message), 'no longer has the inline function');
});

Records('every reader sees the value that the task was given, and instances share nothing', () => {
  const modify = assign(({ context }) => ({ random: context.items.push(Math.random()) && context.items[0] }));
  const machine = aMachine(
    { a: { entry: modify, invoke: { src: 'charge', input: ({ context }: never) => context } } },
    [],
    { context: { items: [] } },
  );
  for (const instance of [new PureInstance(machine), new PureInstance(machine)]) {
    assert.equal(
      [instance.snapshot.context],
      instance.effects.map((task) => asRecord(task).input),
    );
    assert.is(instance.snapshot.context.items.length, 1);
  }
});

Records('a delay may be computed from the dates that a task returned, and must be a number', async () => {
  const machineWith = (from: unknown, to: unknown) =>
    setup({
      actors: { dates: fromPromise(async () => ({ from, to })) },
      delays: { span: ({ event }) => event.output.to && event.output.to - event.output.from },
    }).createMachine({
      initial: 'a',
      states: { a: { invoke: { src: 'dates', onDone: 'b' } }, b: { after: { span: 'a' } } },
    });
  assert.is(
    asRecord((await new PureInstance(machineWith(new Date(0), new Date(3_600_000))).end()).effects[0]).delayMs,
    3_600_000,
  );
  for (const to of ['noon', undefined])
    assert.match(
      (await new PureInstance(machineWith(0, to)).end()).current.failure?.reason ?? '',
      /the delay of .* must be a number/,
    );
});

Records('waking an instance takes no transition and one message, however many events it has', () => {
  let transitions = 0;
  const instance = new PureInstance(
    createMachine({ context: { n: 0 }, on: { add: { actions: assign({ n: () => ++transitions }) } } }),
  );
  for (let i = 0; i < 100; i++) instance.send({ type: 'add' });
  assert.equal([instance.snapshot.context.n, transitions, instance.tail.length], [100, 100, 1]);
});

Records('a growing context takes linear space, also with actions that must see it', async () => {
  const machine = aMachine({ a: { on: { add: { actions: ['log', push] } } } }, [], { context: { items: [] } });
  const instance = new PureInstance(machine);
  const sizes: number[] = [];
  for (let i = 1; i <= 120; i++) {
    await instance.send({ type: 'add', item: `${i}`.padEnd(2_000) }).end();
    if (i % 60 === 0) sizes.push(instance.texts.join('').length);
  }
  assert.ok(Number(sizes[1]) < 2.6 * Number(sizes[0]), `${sizes}`);
  assert.is(instance.snapshot.context.items.length, 120);
});

Records('a context may be larger than a message, and even than a write', () => {
  const grow = assign(({ event }) => ({ text: 'é'.repeat(event.length) }));
  const instance = new PureInstance(createMachine({ on: { grow: { actions: grow } } } as object));
  for (const length of [700_000, 3_000_000, 5])
    assert.is(instance.send({ type: 'grow', length }).snapshot.context.text.length, length);
  assert.ok(instance.texts.every((text) => Buffer.byteLength(text) <= 2 ** 20));
  assert.is(instance.tail.length, 1);
});

Records(
  'values that cannot be stored are computed again and never frozen, and the replay does not change the state',
  async () => {
    const pool = new (class Pool {
      uses = 0;
    })();
    const closure = enqueueActions(({ enqueue }) => enqueue(() => pool.uses++));
    const machineWith = (target: string) =>
      aMachine({ a: { on: { go: { target, actions: closure } } } }, [], { context: { pool } });
    const instance = await new PureInstance(machineWith('paid')).send({ type: 'go' }).endAll();
    assert.equal([instance.snapshot.context.pool === pool, pool.uses, Object.isFrozen(pool)], [true, 1, false]);
    instance.machine = machineWith('late');
    assert.is(instance.snapshot.value, 'paid');
  },
);

Records('leaving a state stops its child machine, whose earlier actions still run', async () => {
  const runs: string[] = [];
  const child = aMachine(
    { a: { entry: ['log', sendParent({ type: 'ready' })], ...charging, after: { 5: 'late' } } },
    runs,
  );
  const instance = new PureInstance(aMachine({ a: { invoke: { src: child }, on: { ready: 'paid' } } }));
  assert.equal(
    instance.effects.map(({ name }) => name),
    ['log'],
  );
  assert.equal([(await instance.endAll()).current.actors.length, runs], [1, ['log']]);
});

Records(
  'a retry takes the failed step with the new code, and then what came while the instance had failed',
  async () => {
    const machineWith = (guard: () => boolean) =>
      aMachine({
        a: {
          initial: 'open',
          states: { open: { on: { go: { guard, target: 'next' } } }, next: {} },
          after: { 5: 'late' },
        },
      });
    const instance = new PureInstance(machineWith(() => JSON.parse('{'))).send({ type: 'go' });
    assert.equal([(await instance.end()).snapshot.status, instance.snapshot.value], ['error', { a: 'open' }]);
    let guards = 0;
    instance.machine = machineWith(() => ++guards > 0);
    assert.equal([instance.send({ type: retryType }).snapshot.value, guards], ['late', 1]);
  },
);

Records('an action that throws holds back the later ones until it has been retried', async () => {
  const runs: string[] = [];
  const flaky = () => runs.push('flaky') === 1 && JSON.parse('{');
  const instance = await new PureInstance(aMachine({ a: { entry: [flaky, 'log'], type: 'final' } }, runs)).endAll();
  assert.equal([instance.snapshot.status, runs], ['error', ['flaky']]);
  await instance.send({ type: retryType }).endAll();
  assert.equal([instance.snapshot.status, runs], ['done', ['flaky', 'flaky', 'log']]);
});

Records('an instance with too many pending effects fails with that reason', () => {
  const many = (count: number, action: unknown) => Array.from({ length: count }, () => action);
  const child = aMachine({ a: { entry: many(200, 'log') } });
  const machine = createMachine(
    { on: { go: { actions: many(100, spawnChild('child')) } } } as object,
    { actors: { child } } as never,
  );
  assert.match(
    new PureInstance(machine).send({ type: 'go' }).current.failure?.reason ?? '',
    /can have 20000 pending .* needs 20100/,
  );
});

Records('an instance whose children do not fit in a record fails with that reason', () => {
  const spawns = Array.from({ length: 200 }, (_, i) => spawnChild('charge', { id: `${i}`.padEnd(15_000) }));
  const instance = new PureInstance(aMachine({ a: { on: { go: { actions: spawns } } } })).send({ type: 'go' });
  assert.match(instance.current.failure?.reason ?? '', 'take more than 2621440 bytes');
});

Records('if invocations do not fit in a record, the reason says to give them ids', () => {
  const state = 'long'.repeat(4_000);
  const invoke = Array(200).fill({ src: 'charge' });
  const instance = new PureInstance(aMachine({ a: { on: { go: state } }, [state]: { invoke } })).send({ type: 'go' });
  assert.match(instance.current.failure?.reason ?? '', 'give ids to the invocations');
});

Records('an event that comes while the instance has failed takes effect after the retry', async () => {
  const instance = new PureInstance(aMachine({ a: { entry: () => JSON.parse('{'), on: { pay: 'paid' } } }));
  assert.is((await instance.end()).send({ type: 'pay' }).snapshot.value, 'a');
  assert.is(instance.send({ type: retryType }).snapshot.value, 'paid');
});

Records('a worker does not skip an action that it lacks, unless the step was decided without it too', async () => {
  const runs: string[] = [];
  const bare = createMachine({ initial: 'a', states: { a: { entry: 'log' } } });
  const full = aMachine({ a: { entry: 'log' } }, runs);
  const run = (decider: AnyStateMachine, worker: AnyStateMachine) =>
    Object.assign(new PureInstance(decider), { machine: worker }).endAll();
  assert.match((await failureOf(run(full, bare))).message, 'lacks the pending action log');
  await run(bare, bare);
  await run(bare, full);
  assert.equal(runs, ['log']);
});

Records('a parent gets the same snapshots of its children as in XState', async () => {
  const child = createMachine({
    initial: 'a',
    states: { a: { on: { go: 'b' } }, b: { on: { go: 'c' } }, c: { type: 'final' } },
  });
  const onSnapshot = {
    actions: assign(({ context, event: { snapshot } }) => ({
      items: [...context.items, snapshot.value ?? snapshot.input],
    })),
  };
  const invoke = [
    { id: 'child', src: child, onSnapshot },
    { src: 'charge', input: 7, onSnapshot },
  ];
  const machine = aMachine({ a: { invoke, on: { go: { actions: forwardTo('child') } } } }, [], {
    context: { items: [] },
  });
  const actor = createActor(machine).start();
  const instance = new PureInstance(machine);
  for (const each of [actor, actor, instance, instance]) each.send({ type: 'go' });
  assert.equal(instance.snapshot.context, actor.getSnapshot().context);
  assert.equal(instance.snapshot.context.items.toSorted(), [7, 'a', 'b']);
});

Records('the JSON that is kept for a record is that of its message, in every form of record', () => {
  const previous = new PureInstance(aMachine({ charging })).current;
  const plain = {
    previous,
    wantsPatch: false,
    deferredAfter: undefined,
    place: { of: 1, after: '2' },
  };
  const event = { type: 'add', 7: 'é"\n', item: [null] };
  const failure = { count: 1, reason: 'no', error: null, messages: [] } as never;
  for (const instance of [previous, { ...previous, count: 1, failure }])
    for (const events of [[], [event], [event, { type: 'next' }]])
      for (const options of [{}, { wantsPatch: true }, { deferredAfter: 0 }]) {
        const message = withRecord(events, instance, { ...plain, ...options }).find(({ $step }) => $step);
        assert.is(writtenAs.get(message as Message), JSON.stringify(message));
      }
});

Records.run();
