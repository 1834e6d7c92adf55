/** Taking a lease with a write, and claiming ahead, change neither the order that a caller sees nor who gets the work (R122 to R124). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { RetryLater } from '../../../../client/common/handlerErrors.ts';
import { workflows } from '../../../../client/xstate.ts';
import { endsOf, heavy, sampled } from '../../../support/seeds.ts';
import type { AppProcess } from '../machine.ts';
import { play, type Scenario } from '../scenario.ts';

const Fairness = sampled(suite('fairness of shortcuts'), 2);

/** An application passes a promise through its own async functions. */
async function throughLayers<T>(promise: Promise<T>, layers = 30): Promise<T> {
  return layers === 0 ? promise : await throughLayers(promise, layers - 1);
}

/** From now on, counts the responses that bring this process a taken lease. */
function countTakes({ machine }: AppProcess): () => number {
  let takes = 0;
  machine.link.listeners.add((bytes) => (takes += Number(bytes.includes('"taken":[{'))));
  return () => takes;
}

Fairness("the code after `await add()` runs before the job's handler", () =>
  play(async ({ own }) => {
    const queue = own.log.queue<number, boolean>('q');
    const known = new Set<string>();
    const takes = countTakes(own);
    queue.work(({ id }) => known.has(id));
    await own.host.sleep(500);
    for (let i = 0; i < 20; i++) {
      const job = await throughLayers(queue.add(i));
      known.add(job.id);
      assert.ok(await job.result(), `the handler of job ${i} ran first`);
    }
    assert.ok(takes() >= 18, `only ${takes()} adds took their lease`);
  }),
);

Fairness("the code after a workflow's `await start()` or `await send()` runs before the task", () =>
  play(async ({ own, until }) => {
    const order: string[] = [];
    const task = (target: string) => ({ invoke: { src: fromPromise(async () => order.push('task')), onDone: target } });
    const states = { a: task('idle'), idle: { on: { go: 'b' } }, b: task('over'), over: { type: 'final' as const } };
    const flow = workflows(own.log, 'orders', createMachine({ initial: 'a', states }), { version: '1' });
    const takes = countTakes(own);
    flow.work();
    await own.host.sleep(500);
    for (let i = 0; i < 5; i++) {
      await throughLayers(flow.start(`${i}`));
      order.push('start');
      await own.host.sleep(200);
      await throughLayers(flow.send(`${i}`, { type: 'go' }));
      order.push('send');
      await until('the second task', () => order.length === 4);
      assert.equal(order.splice(0), ['start', 'task', 'send', 'task']);
    }
    assert.ok(takes() >= 8, `only ${takes()} writes took their lease`);
  }),
);

/** Starts six loops in one process, and lets two more workers join. Each of those must get a good part of the next 300 runs. */
async function assertSpread(
  { own, start, until }: Scenario,
  work: (process: AppProcess, run: () => Promise<void>) => (id: string) => Promise<unknown>,
): Promise<void> {
  const runs: string[] = [];
  const join = (process: AppProcess) =>
    work(process, () => {
      runs.push(process.name);
      return process.host.sleep(15);
    });
  const startLoop = join(own);
  for (let i = 0; i < 6; i++) await startLoop(`${i}`);
  await until('the loops', () => runs.length > 100);
  const newcomers = [start(join), start(join)];
  await own.host.sleep(100);
  const before = runs.length;
  await until('more runs', () => runs.length > before + 300);
  for (const { name } of newcomers) {
    const share = runs.slice(before, before + 300).filter((worker) => worker === name).length;
    assert.ok(share >= 40, `${name} got ${share} of 300 runs`);
  }
}

heavy(Fairness)('looping workflows spread over the workers that join', () =>
  play((scenario) =>
    assertSpread(scenario, ({ log }, run) => {
      const invoke = { src: fromPromise(run), onDone: { target: 'looping', reenter: true } };
      const machine = createMachine({ initial: 'looping', states: { looping: { invoke } } });
      const flow = workflows(log, 'loops', machine, { version: '1' });
      flow.work();
      return (id) => flow.start(id);
    }),
  ),
);

heavy(Fairness)('jobs that add jobs spread over the workers that join', () =>
  play((scenario) =>
    assertSpread(scenario, ({ log }, run) => {
      const queue = log.queue<string, void>('q');
      queue.work(async ({ value }) => {
        await run();
        await queue.add(value);
      });
      return (id) => queue.add(id);
    }),
  ),
);

for (const [adder, pace] of endsOf([
  ['another process', 'together'],
  ['another process', 'one by one'],
  ['a worker', 'together'],
  ['a worker', 'one by one'],
] as const))
  Fairness(`three workers with one slot each get three long jobs that ${adder} adds ${pace}`, () =>
    play(async ({ own, start, until }) => {
      const quick = new Map<string, number>();
      const long: string[] = [];
      const work = ({ log, name, host }: AppProcess) =>
        log.queue<string, void>('q').work(
          async ({ value }) => {
            if (value === 'quick') return void quick.set(name, (quick.get(name) ?? 0) + 1);
            long.push(name);
            await host.sleep(3000);
          },
          { concurrency: 1 },
        );
      for (let i = 0; i < 2; i++) start(work);
      if (adder === 'a worker') work(own);
      else start(work);
      const queue = own.log.queue<string, void>('q');
      // From then on, all of them claim ahead.
      await until('quick jobs at each worker', async () => {
        const added = await queue.addAll(Array(100).fill('quick'));
        await Promise.all(added.map(({ id }) => queue.job(id).result()));
        return quick.size === 3 && [...quick.values()].every((count) => count > 20);
      });
      if (pace === 'together') await queue.addAll(Array(3).fill('long'));
      else for (let i = 0; i < 3; i++) await queue.add('long');
      // A worker would release a job only after 200 ms, and never while its event loop is blocked.
      await own.host.sleep(100);
      assert.is(new Set(long).size, 3);
    }),
  );

Fairness('unique jobs that were claimed ahead and released unstarted have their keys again', () =>
  play(async ({ own, until }) => {
    const queue = own.log.queue<string, void>('q');
    const started: string[] = [];
    const worker = queue.work(
      async ({ value }) => {
        if (value === 'quick') return;
        started.push(value);
        await own.host.sleep(1000);
        // This job waits again too, but it has begun.
        throw new RetryLater({ afterMs: 1, hold: 'group' });
      },
      { concurrency: 1 },
    );
    await queue.addAll(Array(200).fill('quick'));
    await until('the quick jobs', async () => (await queue.counts()).done === 200);
    const keys = Array.from({ length: 40 }, (_, i) => `key-${i}`);
    await own.log.appendAll(keys.map((key) => queue.prepare(key, { unique: key })));
    await until('jobs that are claimed ahead', async () => (await queue.counts()).running > 1);
    await worker.stop();
    const addedAgain: string[] = [];
    for (const key of keys) if ((await queue.add(key, { unique: key })).isNew) addedAgain.push(key);
    assert.equal([addedAgain, started.length], [started, 1]);
  }),
);

Fairness.run();
