import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { assign, fromPromise, setup } from 'xstate';
import { RetryLater } from '../../client/index.ts';
import { workflows } from '../../client/xstate.ts';
import { type TestLog, type TestLogOptions, testLog } from '../../testing/index.ts';
import { withWarnings } from './stderr.ts';

const Errors = suite('testLog and the errors of handlers');

const minute = 60_000;
const withLog = (options: TestLogOptions, use: (log: TestLog, warnings: readonly string[]) => Promise<void>) => () =>
  withWarnings(async (warnings) => {
    const log = await testLog(options);
    await use(log, warnings).finally(() => log.close());
  });
const errorsOf = (log: TestLog): string[] =>
  log.handlerErrors.map(({ group, error }) => `${group}: ${(error as Error).message}`);
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => assert.unreachable('it did not fail'),
    (error) => error,
  );
function fail(message: string): never {
  throw new Error(message);
}

Errors(
  'lists every error, and prints each distinct one once',
  withLog({}, async (log, warnings) => {
    await log.stream('jobs').append(['job']);
    log.session().consume('workers', { streams: 'jobs', tries: 3 }, ({ failures }) => fail(failures < 2 ? 'a' : 'b'));
    await log.advance(minute);
    assert.equal(errorsOf(log), ['workers: a', 'workers: a', 'workers: b']);
    assert.is(log.handlerErrors[0]?.stream, 'jobs');
    assert.is(warnings.length, 2);
    assert.match(
      warnings[0] ?? '',
      /group "workers" failed on the stream "jobs":\nError: a\n +at fail .*onHandlerError/s,
    );
  }),
);

Errors(
  'rejects advance with the error, if asked to, and only once',
  withLog({ onHandlerError: 'reject' }, async (log) => {
    const error = new Error('wrong');
    await log.stream('jobs').append(['job']);
    log.consume('workers', { streams: 'jobs', backoffMs: minute }, async ({ failures }) => {
      if (failures === 0) throw error;
    });
    assert.is(await failureOf(log.advance(10 * minute)), error);
    await log.advance(10 * minute);
    assert.is((await log.describeGroup('workers')).lag, 0);
  }),
);

Errors(
  'rejects close, and still stops the node, if no advance follows the error',
  withLog({ onHandlerError: 'reject' }, async (log) => {
    await log.stream('jobs').append(['job']);
    await new Promise<void>((started) => {
      log.consume('workers', { streams: 'jobs', backoffMs: minute }, () => {
        started();
        fail('wrong');
      });
    });
    assert.is((await failureOf(log.close())).message, 'wrong');
    await failureOf(fetch(log.url));
  }),
);

Errors(
  'takes neither RetryLater nor the effects of close for an error',
  withLog({ onHandlerError: 'reject' }, async (log, warnings) => {
    await log.stream('jobs').append(['job']);
    log.consume('later', { streams: 'jobs' }, () => Promise.reject(new RetryLater({ afterMs: minute })));
    await log.advance(2 * minute);
    const waitForAbort = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener('abort', resolve));
    const ends: Promise<unknown>[] = [];
    const afterAbort = { throws: (signal: AbortSignal) => signal.throwIfAborted(), calls: () => log.append('late') };
    for (const [group, then] of Object.entries(afterAbort))
      await new Promise<void>((started) => {
        log.consume(group, { streams: 'jobs' }, async ({ signal }) => {
          const end = waitForAbort(signal).then(async () => then(signal));
          ends.push(failureOf(end));
          started();
          await end;
        });
      });
    await log.close();
    await Promise.all(ends);
    await log.close();
    assert.equal([errorsOf(log), warnings], [[], []]);
  }),
);

Errors(
  'lists a timeout and a result that is not a list, and prints nothing if told to ignore them',
  withLog({ onHandlerError: 'ignore' }, async (log, warnings) => {
    await log.stream('jobs').append(['job']);
    log.consume('wrong', { streams: 'jobs', backoffMs: minute }, () => 1 as never);
    await log.advance(0);
    log.consume('slow', { streams: 'jobs', backoffMs: minute, handlerMs: 1 }, () => new Promise(() => {}));
    await log.advance(0);
    assert.equal(errorsOf(log), [
      'wrong: a handler must return a list of appends, or nothing, not 1',
      'slow: the handler took more than 1 ms',
    ]);
    assert.equal(warnings, []);
  }),
);

Errors(
  "lists once what a workflow's task, action or assignment throws",
  withLog({ onHandlerError: 'ignore' }, async (log) => {
    const machine = setup({
      actors: {
        fails: fromPromise(async () => fail('task')),
        waits: fromPromise(() => Promise.reject(new RetryLater({ afterMs: 100 * minute }))),
      },
      actions: { fails: () => fail('action') },
    }).createMachine({
      initial: 'idle',
      states: {
        idle: { on: Object.fromEntries(['caught', 'uncaught', 'acts', 'assigns', 'waits'].map((to) => [to, to])) },
        caught: { invoke: { src: 'fails', onError: 'idle' } },
        uncaught: { invoke: { src: 'fails' } },
        acts: { entry: 'fails' },
        assigns: { after: { 1: { actions: assign(() => fail('assignment')) } } },
        waits: { invoke: { src: 'waits' } },
      },
    });
    const flows = workflows(log, 'flows', machine, { version: 'v1' });
    flows.work();
    for (const type of ['caught', 'uncaught', 'acts', 'assigns', 'waits']) {
      await flows.start(type);
      await flows.send(type, { type });
      await log.advance(minute);
    }
    assert.equal(errorsOf(log), ['flows.tasks: task', 'flows.tasks: task', 'flows.tasks: action', 'flows: assignment']);
  }),
);

Errors('refuses an unknown mode', async () => {
  assert.match((await failureOf(testLog({ onHandlerError: 'throw' as never }))).message, /^onHandlerError must be/);
});

Errors.run();
