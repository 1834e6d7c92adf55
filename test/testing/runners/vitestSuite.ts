/** Vitest runs this file for fakeTimers.slow.test.ts. */
import { afterEach, expect, test, vi } from 'vitest';
import { testLog } from '../../../testing/index.ts';
import { cleanUp, type Fakes, scenarios } from './scenarios.ts';

const fakes: Fakes = {
  install: () => void vi.useFakeTimers(),
  uninstall: () => void vi.useRealTimers(),
  setSystemTime: (ms) => void vi.setSystemTime(ms),
  advanceBy: (ms) => void vi.advanceTimersByTime(ms),
  runAll: () => void vi.runAllTimers(),
};
afterEach(() => cleanUp(fakes));

for (const [name, scenario] of Object.entries(scenarios)) test(name, () => scenario(fakes));

// Jest fakes these two by default, with the same library.
test('works if nextTick and queueMicrotask are faked too', async () => {
  const toFake = ['setTimeout', 'clearTimeout', 'setImmediate', 'Date', 'nextTick', 'queueMicrotask'] as const;
  const install = (): void => void vi.useFakeTimers({ toFake: [...toFake] });
  await scenarios['works if the timers are faked after testLog()']?.({ ...fakes, install });
});

test('follows the date if only that is faked', async () => {
  const log = await testLog();
  vi.setSystemTime('2040-01-01');
  await log.stream('dates').append(['now']);
  for await (const { time } of log.stream('dates').read()) expect(time?.getUTCFullYear()).toBe(2040);
  await log.close();
});

test('rejects advance with the failed expectation of a handler', async () => {
  const log = await testLog({ onHandlerError: 'reject' });
  log.consume('checker', { streams: 'numbers' }, ({ value }) => expect(value).toBe(2));
  await log.stream('numbers').append([1]);
  await expect(log.advance(0)).rejects.toMatchObject({ name: 'AssertionError', actual: 1, expected: 2 });
  await log.close();
});
