/** A client whose program has faked the timers before it loaded the library. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { queueTests } from '../queues/queues.ts';

const FakeTimers = suite('client: fake timers');
const test = queueTests(FakeTimers);

const fakes = {
  'node:test': "(await import('node:test')).mock.timers.enable({ apis: ['setTimeout', 'setImmediate'] })",
  // Vitest and Jest use @sinonjs/fake-timers, whose functions have a clock.
  Vitest: 'globalThis.setImmediate = Object.assign(function setImmediate() {}, { clock: {} })',
};

for (const [runner, fake] of Object.entries(fakes))
  test(`close() waits for a call in flight, and then resolves, under a fake of ${runner}'s kind`, async ({ url }) => {
    const program = `
      setInterval(() => {}, 1_000); // A test runner keeps its process alive, which fake timers do not.
      ${fake};
      const { connect } = await import(${JSON.stringify(new URL('../../../client/node.ts', import.meta.url))});
      const log = connect(${JSON.stringify(url)});
      const adding = log.queue('q').addAll([1, 2]);
      await log.close({ timeoutMs: 600_000 });
      console.log(String((await adding).length));
      process.exit();
    `;
    const args = ['--input-type=module', '--eval', program];
    assert.is((await promisify(execFile)(process.execPath, args, { timeout: 60_000 })).stdout, '2\n');
  });

FakeTimers("the test kit's workers run if node:test has mocked node:timers before anything imported it", async () => {
  const program = `
    ${fakes['node:test']};
    const { testLog } = await import(${JSON.stringify(new URL('../../../testing/index.ts', import.meta.url))});
    const log = await testLog();
    const job = await log.queue('q').add(1);
    log.queue('q').work(({ value }) => value + 1);
    console.log(String(await job.result()));
    await log.close();
  `;
  const args = ['--input-type=module', '--eval', program];
  assert.is((await promisify(execFile)(process.execPath, args, { timeout: 60_000 })).stdout, '2\n');
});

FakeTimers.run();
