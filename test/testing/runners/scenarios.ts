/** What an application does with the test kit while its timers are faked. Each test runner registers these as its own tests. */
import assert from 'node:assert/strict';
import { fromPromise, setup } from 'xstate';
import { workflows } from '../../../client/xstate.ts';
import { type TestLog, type TestLogOptions, testLog } from '../../../testing/index.ts';

/** A test runner's fake timers. */
export interface Fakes {
  install(): void;
  uninstall(): void;
  setSystemTime(ms: number): void;
  advanceBy(ms: number): void;
  runAll(): void;
}

const hour = 3_600_000;
const past = Date.UTC(2020, 0, 1);

const opened: TestLog[] = [];

async function open(options?: TestLogOptions): Promise<TestLog> {
  const log = await testLog(options);
  opened.push(log);
  return log;
}

/** Call this after each scenario. One that fails leaves its log open, which would keep the runner from exiting. */
export async function cleanUp(fakes: Fakes): Promise<void> {
  fakes.uninstall();
  for (const log of opened.splice(0)) await log.close();
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const orderMachine = setup({ actors: { charge: fromPromise(async () => 'charged') } }).createMachine({
  initial: 'waiting',
  output: 'shipped',
  states: {
    waiting: { after: { [hour]: 'charging' } },
    charging: { invoke: { src: 'charge', onDone: 'done' } },
    done: { type: 'final' },
  },
});

/** Uses every part of the client, and closes it. `disturb` is called between the steps, while reads and claims are waiting. */
async function useEverything(log: TestLog, disturb = (): void => {}): Promise<void> {
  const followed = log.follow()[Symbol.asyncIterator]();
  const first = followed.next();
  const appended = log.append('one');
  disturb();
  await appended;
  assert.equal((await first).value.value, 'one');
  const second = followed.next();
  await log.appendFrom(['two'], { session: 'import' });
  disturb();
  assert.equal((await second).value.value, 'two');
  assert.equal((await all(log.read())).length, 2);
  assert.equal(await log.get(1_000), undefined);

  const large = 'x'.repeat(500_000); // It goes over HTTP rather than the socket.
  await log.stream('large').append([large]);
  assert.equal((await all(log.stream('large').read()))[0]?.value, large);

  const seen: unknown[] = [];
  log.consume('mailer', { streams: 'reminders' }, ({ value }) => void seen.push(value));
  await log.stream('reminders').append(['now']);
  await log.stream('reminders').schedule('later', { afterMs: 2 * hour });
  const orders = workflows(log, 'orders', orderMachine, { version: 'v1' });
  orders.work();
  await orders.start('17');
  const result = orders.result('17');
  await log.advance(0);
  disturb();
  await log.advance(hour);
  assert.equal(await result, 'shipped');
  assert.equal(seen.join(), 'now');
  await log.advance(hour);
  assert.equal(seen.join(), 'now,later');

  const doubling = log.queue<number, number>('doubling');
  doubling.work(({ value }) => 2 * value);
  const doubled = (await doubling.add(21)).result();
  disturb();
  assert.equal(await doubled, 42);

  const counter = { initial: 0, reduce: (sum: number, added: number) => sum + added };
  const writer = await log.state('counter', counter);
  const reader = await log.session().state('counter', counter);
  const changed = new Promise((resolve) => reader.subscribe((sum) => sum > 0 && resolve(sum)));
  disturb();
  await writer.send(5);
  assert.equal(await changed, 5);
  assert.equal(log.handlerErrors.length, 0);
  await log.close();
}

/** Runs `use`, and resolves with the call stack of each timer that was set meanwhile through the global functions. */
async function timersSetBy(use: () => Promise<void>): Promise<string[]> {
  const stacks: string[] = [];
  const originals = { setTimeout, setInterval, setImmediate };
  const apply = (target: (...args: never[]) => unknown, self: unknown, args: unknown[]): unknown => {
    stacks.push(`${new Error('a timer was set').stack}`);
    return Reflect.apply(target, self, args);
  };
  for (const [name, original] of Object.entries(originals))
    Reflect.set(globalThis, name, new Proxy(original, { apply }));
  await use().finally(() => Object.assign(globalThis, originals));
  return stacks;
}

export const scenarios: Readonly<Record<string, (fakes: Fakes) => Promise<void>>> = {
  'works if the timers are faked before testLog(), and sets none of them': async (fakes) => {
    fakes.install();
    assert.deepEqual(await timersSetBy(async () => useEverything(await open())), []);
  },

  'works if the timers are faked after testLog()': async (fakes) => {
    fakes.uninstall();
    const log = await open();
    await log.stream('early').append([1]);
    fakes.install();
    await useEverything(log);
  },

  'is not disturbed when the test moves its fake clock': async (fakes) => {
    fakes.install();
    const notices: string[] = [];
    await useEverything(await open({ notice: (text) => notices.push(text) }), () => {
      fakes.advanceBy(24 * hour);
      fakes.runAll();
      fakes.setSystemTime(past);
    });
    assert.equal(notices.join(), '');
  },

  'starts the node at the faked date': async (fakes) => {
    fakes.install();
    fakes.setSystemTime(past);
    const log = await open();
    const stream = log.stream('dates');
    await stream.schedule('due', { at: new Date(Date.now() + 2 * hour) });
    await log.advance(hour);
    assert.equal((await all(stream.read())).length, 0);
    await log.advance(hour);
    assert.equal((await all(stream.read()))[0]?.time?.toISOString().slice(0, 13), '2020-01-01T02');
    await log.close();
  },

  "leaves a handler's own timers to the test": async (fakes) => {
    fakes.install();
    const log = await open();
    await log.stream('jobs').append(['job']);
    let hasSlept = false;
    await new Promise<void>((started) => {
      log.consume('sleeper', { streams: 'jobs' }, async () => {
        await new Promise((resolve) => {
          setTimeout(resolve, 1);
          started();
        });
        hasSlept = true;
      });
    });
    await log.describeGroup('sleeper');
    assert.equal(hasSlept, false);
    fakes.advanceBy(1);
    await log.advance(0);
    assert.equal((await log.describeGroup('sleeper')).lag, 0);
    await log.close();
  },
};
