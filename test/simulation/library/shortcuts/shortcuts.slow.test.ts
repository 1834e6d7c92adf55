/** The shortcuts of the library's own writes (R98, R99), on simulated links and in virtual time. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, createMachine, enqueueActions, fromPromise, setup } from 'xstate';
import { workflows } from '../../../../client/xstate.ts';
import { heavy, sampled } from '../../../support/seeds.ts';
import type { AppProcess } from '../machine.ts';
import { runLibrary } from '../run.ts';
import { play } from '../scenario.ts';

const Shortcuts = sampled(suite('shortcuts'), 2);

/** From now on, collects the paths of the calls that a process makes. */
function callsOf({ machine }: AppProcess): string[] {
  const paths: string[] = [];
  machine.link.listeners.add((bytes) => {
    for (const [, path] of `${bytes}`.matchAll(/(\/v1\/[\w/.%-]+)\?/g)) paths.push(`${path}`);
  });
  return paths;
}

heavy(Shortcuts)(
  'a shop takes each of them beside workers of the last release, although answers are lost and leaders fail',
  async () => {
    const shop = { concurrency: 8, finishedTtlSeconds: 3600, isLimited: false, hasPauses: false, hasFanOut: false };
    const mixed = { hasQueue: false, hasShop: true, hasOldLibrary: true, workers: 2 } as const;
    const { broken, counts } = await runLibrary({
      seed: 1,
      faults: ['takeAnswerLost', 'takeFailover'],
      adjust: (plan) => ({ ...plan, ...mixed, shop, faultyMs: 5000, faultEveryMs: 500 }),
    });
    const paths = [
      'takenByStarts',
      'takenAfterTasks',
      'takenByAdds',
      'stepsHandled',
      'leasesFoundAgain',
      'ownResults',
      'foreignMessages',
      'shopOldRuns',
    ] as const;
    assert.equal(broken, []);
    for (const path of paths) assert.ok(counts[path] > 0, `the run has no ${path}`);
  },
);

Shortcuts('a workflow of three tasks makes four calls, and no claim gets any of its tasks or steps', () =>
  play(async ({ own, journal }) => {
    const task = (target: string) => ({ invoke: { src: fromPromise(async () => target), onDone: target } });
    const states = { a: task('b'), b: task('c'), c: task('over'), over: { type: 'final' as const } };
    const flow = workflows(own.log, 'orders', createMachine({ initial: 'a', states }), { version: '1' });
    const run = async (id: string): Promise<void> => {
      await flow.start(id);
      await flow.result(id);
    };
    flow.work();
    // A worker takes work beyond its claims only once it has seen that its tasks are quick.
    await run('first');
    await own.host.sleep(500);
    const calls = callsOf(own);
    const before = journal.counts.leases;
    let taken = 0;
    own.machine.link.listeners.add((bytes) => (taken += Number(bytes.includes('"taken":[{'))));
    await run('second');
    // The claims only wait for other work.
    assert.equal(
      calls.filter((path) => !path.endsWith('/claim')),
      ['/v1/append', ...Array(3).fill('/v1/groups/orders.tasks/ack')],
    );
    await own.host.sleep(500);
    assert.equal([journal.counts.leases - before, taken], [3, 3]);
  }),
);

Shortcuts('a fan-out of 800 tasks does not hold up the task of another instance', () =>
  play(async ({ own, until }) => {
    const concurrency = 4;
    let wideRuns = 0;
    const src = fromPromise(async ({ input }) => {
      if (input === 'single') return wideRuns;
      wideRuns++;
      return own.host.sleep(100);
    });
    const machine = setup({
      types: { input: {} as string, context: {} as { input: string; runs?: unknown } },
      actors: { src },
    }).createMachine({
      context: ({ input }) => ({ input }),
      initial: 'choosing',
      states: {
        choosing: { always: [{ guard: ({ context }) => context.input === 'wide', target: 'wide' }, 'single'] },
        wide: {
          entry: enqueueActions(({ enqueue }) => {
            for (let i = 0; i < 800; i++) enqueue.spawnChild('src', { id: `part${i}` });
          }),
        },
        single: {
          invoke: {
            src: 'src',
            input: 'single',
            onDone: { target: 'over', actions: assign({ runs: ({ event }) => event.output }) },
          },
        },
        over: { type: 'final' },
      },
      output: ({ context }) => context.runs,
    });
    const flow = workflows(own.log, 'mailings', machine, { version: '1' });
    flow.work({ concurrency });
    await flow.start('1', 'wide');
    const queued = async () => (await own.log.listGroups()).find(({ group }) => group === 'mailings.tasks')?.lag ?? 0;
    await until('all tasks to be queued', async () => (await queued()) + wideRuns >= 800);
    const before = wideRuns;
    await flow.start('2', 'single');
    const overtaken = Number(await flow.result('2')) - before;
    // The worker may have claimed a round of tasks ahead, and the fan-out may have the next turn.
    assert.ok(
      before < 100 && overtaken <= 3 * concurrency,
      `${before} tasks ran before it, and ${overtaken} meanwhile`,
    );
  }),
);

Shortcuts("a job's own process has its result without asking, and another process reads the same", () =>
  play(async ({ own, start, until }) => {
    const queue = own.log.queue<unknown, unknown>('q');
    const results: Record<string, unknown> = {
      none: undefined,
      null: null,
      text: 'é',
      dated: { at: new Date(0), gap: undefined },
    };
    queue.work(({ id }) => results[id]);
    await (await queue.add('first')).result();
    const calls = callsOf(own);
    const known: unknown[] = [];
    for (const id of Object.keys(results)) known.push(await (await queue.add(id, { id })).result());
    assert.equal(
      calls.filter((path) => path.endsWith('/outcomes')),
      [],
    );
    let read: unknown[] | undefined;
    start(async ({ log }) => {
      read = await Promise.all(Object.keys(results).map((id) => log.queue('q').job(id).result()));
    });
    await until('the other process', () => read);
    assert.equal(known, read);
    assert.equal(known.slice(2), ['é', { at: '1970-01-01T00:00:00.000Z' }]);
  }),
);

Shortcuts.run();
