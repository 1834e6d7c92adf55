/** The test kit waits two real seconds for a handler that hangs. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { testLog } from '../../testing/index.ts';
import { all } from '../client/outcomes.ts';

const Kit = suite('testLog with a handler that hangs');

Kit('goes on without it, keeps its lease, and waits for its group again once it returns', async () => {
  const log = await testLog();
  try {
    const seen: unknown[] = [];
    let release = (): void => {};
    const released = new Promise<void>((resolve) => (release = resolve));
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

Kit.run();
