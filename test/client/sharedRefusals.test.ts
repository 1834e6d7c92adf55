/** What many calls cost while their node is down. The client's clock moves only from one timer to the next. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Runtime, standardRuntime } from '../../client/runtime/runtime.ts';
import { connectIn } from '../../client/session/full.ts';
import { SeededRandom } from '../support/seededRandom.ts';

const Refusals = suite('client: a node that refuses connections');

Refusals('is tried about ten times a second, however many calls wait for it', async () => {
  let now = 0;
  const timers = new Set<{ readonly at: number; readonly fire: () => void }>();
  const setTimer: Runtime['setTimer'] = (ms, fire) => {
    const timer = { at: now + ms, fire };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  const random = new SeededRandom('refusals');
  const runtime = {
    ...standardRuntime,
    setTimer,
    now: () => now,
    monotonicNow: () => now,
    random: () => random.next(),
  };
  let lateAttempts = 0;
  const refuse = async (): Promise<Response> => {
    if (now >= 5_000) lateAttempts++;
    throw new TypeError('fetch failed', { cause: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) });
  };
  const log = connectIn(runtime, () => 'test')('http://a.test', { fetch: refuse, timeoutMs: 10_000 });
  const calls = Array.from({ length: 100 }, (_, i) =>
    log
      .stream(`a/${i}`)
      .append([1])
      .catch(({ outcome }) => outcome),
  );
  for (await new Promise(setImmediate); timers.size > 0; await new Promise(setImmediate)) {
    const next = [...timers].reduce((first, each) => (each.at < first.at ? each : first));
    timers.delete(next);
    now = next.at;
    next.fire();
  }
  assert.equal([...new Set(await Promise.all(calls))], ['not_done']);
  assert.ok(lateAttempts > 10 && lateAttempts <= 51, `${lateAttempts} attempts in five seconds`);
  await log.close();
});

Refusals.run();
