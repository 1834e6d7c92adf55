/** A distant caller gets through to an instance that would win every race (R129). On simulated links, and in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, enqueueActions, fromPromise, setup } from 'xstate';
import { all } from '../../client/outcomes.ts';
import { heavy, sampled } from '../../support/seeds.ts';
import type { AppProcess } from './machine.ts';
import { type Library, loadOldLibrary } from './oldLibrary.ts';
import { play, type Scenario } from './scenario.ts';

const Busy = sampled(suite('a busy instance'), 2);
const pay = { type: 'pay' };
const far = { latencyMs: 20 };

/** The ways to be busy. Each counts its rounds. */
const round = assign(({ context }) => ({ rounds: context.rounds + 1 }));
const taskLoop = { invoke: { src: 'task', onDone: { target: 'busy', reenter: true, actions: round } } };
const region = { initial: 'busy', states: { busy: taskLoop } };
const loads = {
  'a loop of tasks': taskLoop,
  'a loop of timers': { after: { 20: { target: 'busy', reenter: true, actions: round } } },
  'two loops': { type: 'parallel', states: { left: region, right: region } },
  'a fan-out': {
    entry: enqueueActions(({ enqueue }) => {
      for (let i = 0; i < 600; i++) enqueue.spawnChild('task' as never);
    }),
    on: { 'xstate.done.actor.*': { actions: round } },
  },
};
type Load = keyof typeof loads;
const testOf = (load: Load) => (load.startsWith('a loop') ? Busy : heavy(Busy));

function flowOf({ log, host, random, workflows }: AppProcess, load: Load) {
  const taskMs = load === 'a fan-out' ? 100 : 20;
  const task = fromPromise(() => host.sleep(taskMs * (0.5 + random.next())));
  const machine = setup({ actors: { task } }).createMachine({
    context: { rounds: 0, payments: 0 },
    on: { pay: { actions: assign({ payments: ({ context }) => context.payments + 1 }) } },
    initial: 'busy',
    states: { busy: loads[load] as object },
  });
  return workflows(log, 'busy', machine, { version: 'v1' });
}

/** Starts the instance with two workers nearby, and follows it. */
async function begin({ own, start, until }: Scenario, load: Load, library?: Library) {
  for (let i = 0; i < 2; i++)
    start((worker) => flowOf(worker, load).work({ concurrency: 4 }), {}, library && { library });
  await flowOf(own, load).start('1', undefined);
  const replica = await flowOf(own, load).open('1');
  const goesOn = (): Promise<void> => {
    const { rounds } = replica.state.context;
    return until('further rounds', () => replica.state.context.rounds > rounds + 5);
  };
  await goesOn();
  return { replica, goesOn };
}

/** Resolves with how long the call has taken. */
async function timeOf({ own, journal }: Scenario, caller: AppProcess, call: () => Promise<unknown>): Promise<number> {
  const beganAt = journal.now;
  await caller.run(call);
  await own.host.sleep(0);
  return journal.now - beganAt;
}

const requestsIn = async ({ log }: AppProcess): Promise<number> =>
  (await all(log.stream<object>('busy/1').read())).filter(({ value }) => '$yield' in value).length;

for (const load of Object.keys(loads) as Load[])
  testOf(load)(`${load}: every kind of send counts once and promptly, and so does a cancellation`, () =>
    play(async (scenario) => {
      const { replica, goesOn } = await begin(scenario, load);
      const caller = scenario.start(() => {}, far);
      const flow = flowOf(caller, load);
      const calls = [
        () => Promise.all([flow.send('1', pay, { key: 'k' }), flow.send('1', pay)]),
        () => flow.send('1', pay, { key: 'k' }),
        async () => {
          const own = await flow.open('1');
          await own.send(() => pay);
          own.close();
        },
      ];
      for (const call of calls) {
        const ms = await timeOf(scenario, caller, call);
        assert.ok(ms < 2_500, `${call} took ${ms} ms`);
        await goesOn();
      }
      assert.is(replica.state.context.payments, 3);
      assert.ok((await timeOf(scenario, caller, () => flow.cancel('1'))) < 2_500);
    }),
  );

Busy("an operator's choice gets through", () =>
  play(async (scenario) => {
    await begin(scenario, 'a loop of tasks');
    const caller = scenario.start(() => {}, far);
    const renamed = setup({ actors: { renamed: fromPromise(async () => {}) } }).createMachine({
      initial: 'busy',
      states: { busy: { invoke: { src: 'renamed' } } },
    });
    const flow = caller.workflows(caller.log, 'busy', renamed, { version: 'v1' });
    const match = async () => assert.is(await flow.match('1', 'the pending actor task: run the actor renamed'), true);
    assert.ok((await timeOf(scenario, caller, match)) < 2_500);
  }),
);

heavy(Busy)('callers at different distances all get through', () =>
  play(async (scenario) => {
    const { replica, goesOn } = await begin(scenario, 'a loop of tasks');
    const times = [10, 20, 20, 50, 150].map((latencyMs, i) => {
      const caller = scenario.start(() => {}, { latencyMs });
      return timeOf(scenario, caller, () => flowOf(caller, 'a loop of tasks').send('1', pay, { key: `${i}` }));
    });
    const longestMs = Math.max(...(await Promise.all(times)));
    assert.ok(longestMs < 10_000, `a send took ${longestMs} ms`);
    await goesOn();
    assert.is(replica.state.context.payments, 5);
  }),
);

for (const load of ['a loop of tasks', 'a fan-out'] as const)
  testOf(load)(`${load}: a caller that dies after its request holds up the instance for less than a second`, () =>
    play(async (scenario) => {
      const { own, journal, start } = scenario;
      const { replica, goesOn } = await begin(scenario, load);
      const caller = start((process) => flowOf(process, load).send('1', pay, { key: 'k' }), far);
      for await (const { value } of own.log.stream<object>('busy/1').follow({ after: replica.offset }))
        if ('$yield' in value) break;
      caller.kill();
      const diedAt = journal.now;
      await own.host.sleep(200);
      await goesOn();
      const heldMs = journal.now - diedAt;
      assert.ok(heldMs >= 500 && heldMs < 1_000, `it was held up for ${heldMs} ms`);
      assert.is(replica.state.context.payments, 0);
    }),
  );

Busy('the workers, replicas and callers of the last release work beside the requests', async () => {
  const library = await loadOldLibrary();
  const load = 'a loop of tasks';
  await play(async (scenario) => {
    const { own, start } = scenario;
    const { goesOn } = await begin(scenario, load, library);
    const old = start(() => {}, {}, { library });
    const flow = flowOf(old, load);
    const replica = await old.run(() => flow.open('1'));
    const caller = start(() => {}, far);
    await timeOf(scenario, caller, () => flowOf(caller, load).send('1', pay));
    assert.ok((await requestsIn(own)) > 0);
    await goesOn();
    await timeOf(scenario, old, async () => {
      assert.is(replica.state.context.payments, 1);
      assert.is((await flow.send('1', pay)).context.payments, 2);
      assert.is(await flow.cancel('1'), true);
      // A request may also be the last message, which a new reader gets first.
      await old.log.stream<object>('busy/1').append([{ $yield: { ms: 500 } }]);
      assert.is((await flow.describe('1')).status, 'cancelled');
    });
  });
});

Busy.run();
