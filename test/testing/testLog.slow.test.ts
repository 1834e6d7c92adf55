/** The test kit waits in real time for handlers that are slow or hang. */

import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fromPromise, setup } from 'xstate';
import { connect } from '../../client/node.ts';
import { workflows } from '../../client/xstate.ts';
import { type TestLog, type TestLogOptions, testLog } from '../../testing/index.ts';
import { all } from '../client/outcomes.ts';
import { sampled } from '../support/seeds.ts';
import { withWarnings } from './stderr.ts';

const Kit = sampled(suite('testLog with a handler that is slow or hangs'), 2);

Kit('goes on without it, keeps its lease, and waits for its group again once it returns', async () => {
  const log = await testLog();
  try {
    const seen: unknown[] = [];
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await log.stream('jobs/1').append(['first']);
    await log.stream('jobs/2').append(['second']);
    for (const days of [1, 2, 3]) await log.stream('days').schedule(days, { afterMs: days * 86_400_000 });
    log.consume('days', { streams: 'days' }, ({ value }) => void seen.push(value));
    // With such a short lease, the renewals never stop.
    log.consume('jobs', { streams: 'jobs/*', leaseMs: 1_000 }, async ({ value, failures }) => {
      seen.push(value);
      await released;
      return [{ stream: 'done', values: [{ value, failures }] }];
    });
    await log.advance(30 * 86_400_000);
    assert.equal(seen, ['first', 1, 2, 3]);
    assert.is((await log.describeGroup('jobs')).lease_ms, 1_000);
    release();
    await log.advance(0);
    assert.equal(
      (await all(log.stream('done').read())).map(({ value }) => value),
      ['first', 'second'].map((value) => ({ value, failures: 0 })),
    );
  } finally {
    await log.close();
  }
});

Kit('keeps its lease even if the worker renews that just before a jump', () =>
  withWarnings(async () => {
    const log = await testLog({ handlerWaitMs: 0 });
    let release = (): void => {};
    try {
      await log.stream('a').append([1]);
      await log.stream('ticks').schedule(1, { name: 'tick', everyMs: 60_000 });
      const signals: AbortSignal[] = [];
      log.consume('g', { streams: 'a', leaseMs: 1_000 }, ({ signal }) => {
        signals.push(signal);
        return new Promise<void>((resolve) => (release = resolve));
      });
      await log.advance(600 * 60_000);
      assert.equal(
        signals.map(({ aborted }) => aborted),
        [false],
      );
    } finally {
      release();
      await log.close();
    }
  }),
);

Kit('gives up on the handler of a second client with one warning, and lets its lease run out', () =>
  withWarnings(async (warnings) => {
    const log = await testLog();
    const second = connect(log.url, { notice: () => {} });
    let release = (): void => {};
    try {
      await log.stream('a').append([1]);
      const hanging = second.consume('g', { streams: 'a' }, () => {
        hanging.stop().catch(() => {});
        return new Promise<void>((resolve) => (release = resolve));
      });
      await log.advance(60_000);
      const seen: unknown[] = [];
      log.consume('g', { streams: 'a' }, ({ value }) => void seen.push(value));
      await log.advance(60_000);
      assert.equal([seen, warnings.length], [[1], 1]);
      assert.match(`${warnings}`, 'connect(log.url), but the group "g" still has work');
    } finally {
      release();
      await second.close().finally(() => log.close());
    }
  }),
);

/** Runs a workflow whose task has a deadline of a minute past that deadline, and returns the state in which it ends. */
async function raceAgainstDeadline(log: TestLog, task: () => Promise<unknown>): Promise<unknown> {
  const machine = setup({ actors: { task: fromPromise(task) } }).createMachine({
    initial: 'working',
    states: { working: { invoke: { src: 'task', onDone: 'done' }, after: { 60000: 'late' } }, done: {}, late: {} },
  });
  const races = workflows(log, 'races', machine, { version: 'v1' });
  races.work();
  await races.start('1');
  await log.advance(60_000);
  return (await races.open('1')).state.value;
}
const withLog = (options: TestLogOptions, use: (log: TestLog, warnings: readonly string[]) => Promise<void>) => () =>
  withWarnings(async (warnings) => {
    const log = await testLog(options);
    await use(log, warnings).finally(() => log.close());
  });
const hang = (): Promise<never> => new Promise(() => {});

Kit(
  'lets a task of three seconds beat its deadline',
  withLog({}, async (log, warnings) => {
    assert.is(await raceAgainstDeadline(log, () => sleep(3_000)), 'done');
    assert.equal(warnings, []);
  }),
);

Kit(
  'waits longer than by default if told to',
  withLog({ handlerWaitMs: Infinity }, async (log) => {
    assert.is(await raceAgainstDeadline(log, () => sleep(4_500)), 'done');
  }),
);

Kit(
  'names the task that it goes on without',
  withLog({ handlerWaitMs: 0 }, async (log, warnings) => {
    assert.is(await raceAgainstDeadline(log, hang), 'late');
    const expected = /without the handler of the group "races.tasks" on the stream "tasks\/races\/1\/.*handlerWaitMs/;
    assert.match(warnings.join(), expected);
  }),
);

Kit(
  'names the messages that wait behind a handler, in every call, and takes the wait of a call',
  withLog({ handlerWaitMs: Infinity }, async (log, warnings) => {
    await log.appendAll(['jobs/1', 'jobs/2'].map((stream) => ({ stream, values: ['job'] })));
    await new Promise<void>((started) => {
      log.consume('workers', { streams: 'jobs/*' }, () => {
        started();
        return hang();
      });
    });
    for (const count of [2, 4]) {
      await log.advance(60_000, { handlerWaitMs: 0 });
      assert.is(warnings.length, count);
      assert.match(warnings[count - 2] ?? '', 'without the waiting messages of the group "workers"');
      assert.match(warnings[count - 1] ?? '', 'without the handler of the group "workers" on the stream "jobs/1"');
    }
  }),
);

Kit.run();
