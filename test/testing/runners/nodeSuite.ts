/** node:test runs this file for fakeTimers.slow.test.ts. */
import { afterEach, mock, test } from 'node:test';
import { cleanUp, type Fakes, scenarios } from './scenarios.ts';

const fakes: Fakes = {
  install: () => {
    mock.timers.reset();
    mock.timers.enable();
  },
  uninstall: () => mock.timers.reset(),
  setSystemTime: (ms) => mock.timers.setTime(ms),
  advanceBy: (ms) => mock.timers.tick(ms),
  runAll: () => mock.timers.runAll(),
};
afterEach(() => cleanUp(fakes));

for (const [name, scenario] of Object.entries(scenarios)) test(name, { timeout: 60_000 }, () => scenario(fakes));
