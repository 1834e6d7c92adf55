/** What becomes of the running jobs when the process of an embedded log ends. Their leases last ten minutes (host.ts). */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { heavy } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { embeddedSuite, headers, token } from './world.ts';

const test = embeddedSuite('restarts of an embedded log');

async function attemptsOf(log: Log): Promise<readonly string[]> {
  const { attempts = [] } = await log.queue('q').job('a').status();
  return attempts.map(({ error }) => `${error?.message}`);
}

heavy(test)('a signal still ends the program, and costs its jobs nothing', async ({ open, host }) => {
  const log = await open();
  await log.queue('q').add(1, { id: 'a' });
  await log.close();
  const ends = [];
  for (const [mode, signal] of [
    ['hang', 'SIGTERM'],
    ['hang', 'SIGINT'],
    ['hang', 'SIGUSR2'],
    ['listen', 'SIGTERM'],
  ] as const) {
    const running = host(mode);
    await running.says('began a');
    ends.push(await running.end(signal));
  }
  assert.equal(ends, [
    [null, 'SIGTERM'],
    [null, 'SIGINT'],
    [null, 'SIGUSR2'],
    [7, null],
  ]);
  const last = await open();
  assert.equal([(await last.queue('q').job('a').status()).state, await attemptsOf(last)], ['waiting', []]);
});

heavy(test)('kill -9 is a crash, and a job that is running at five of them is dead', async ({ open, host }) => {
  const log = await open();
  await log.queue('q').add(1, { id: 'a' });
  await log.close();
  for (let crashes = 0; crashes < 5; crashes++) {
    const running = host('hang');
    await running.says('began a');
    await running.end('SIGKILL');
  }
  const last = await open();
  await untilTrue('the death', async () => (await last.queue('q').job('a').status()).state === 'dead');
  assert.is((await attemptsOf(last)).filter((message) => /lease/.test(message)).length, 5);
});

heavy(test)('a worker in another process keeps its lease', async ({ open, host }) => {
  const port = await freePort();
  const log = await open({ port, token });
  await log.queue('q').add(1, { id: 'a' });
  const outside = connect(`http://127.0.0.1:${port}`, { auth: token, notice: () => {} });
  try {
    let finish: ((result: string) => void) | undefined;
    const options = { worker: 'outside', leaseMs: 600_000 };
    outside.queue('q').work(({ id }) => id === 'a' && new Promise((resolve) => (finish = resolve)), options);
    await untilTrue('the job to begin', () => finish !== undefined);
    await log.close();
    // This log has no port, so only the host's worker can take the second job.
    const closed = await open();
    await closed.queue('q').add(2, { id: 'b' });
    await closed.close();
    const running = host('hang');
    await running.says('began b');
    await running.end('SIGKILL');

    const last = await open({ port, token });
    finish?.('done outside');
    assert.is(await last.queue('q').job('a').result(), 'done outside');
  } finally {
    await outside.close({ timeoutMs: 0 });
  }
});

heavy(test)('a signal that the program outlives does not excuse a later crash', async ({ open, host, dir }) => {
  const log = await open();
  await log.queue('q').add(1, { id: 'a' });
  await log.close();
  const running = host('reload');
  const isNoted = (): boolean => readdirSync(dir).some((name) => name.startsWith('.stopping-'));
  await running.says('began a');
  running.child.kill('SIGHUP');
  await running.says('reloaded');
  await untilTrue('the note to be withdrawn', () => !isNoted());
  await running.end('SIGKILL');
  assert.match((await attemptsOf(await open())).join(), 'lease');
});

heavy(test)(
  'a handler that outlasts `close()` keeps its place in a sequence, while its process lives',
  async ({ open }) => {
    const first = await open({ notice: () => {} });
    await first.queue('q').add(1, { id: 'a', sequence: 's' });
    await new Promise((began) => first.queue('q').work(() => new Promise(began), { leaseMs: 600_000 }));
    await first.close({ timeoutMs: 0 });
    const queue = (await open()).queue('q');
    const begun: string[] = [];
    queue.work(({ id }) => void begun.push(id));
    await (await queue.add(2, { id: 'later' })).result();
    assert.equal(begun, ['later']);
  },
);

test('the leases of a crashed program of 0.11.0 end at once', async ({ open, dir }) => {
  const port = await freePort();
  const log = await open({ port, token });
  await log.queue('q').add(1, { id: 'a' });
  // Such a program claims under its plain name, and notes that in the folder.
  const claim = {
    method: 'POST',
    headers: { ...headers, 'Content-Type': 'application/json' },
    body: '{"worker":"old"}',
  };
  assert.is((await fetch(`http://127.0.0.1:${port}/v1/queues/q/claim`, claim)).status, 200);
  await log.close();
  writeFileSync(join(dir, 'host-workers'), '{"host":"1@1","worker":"old"}\n');
  assert.match((await attemptsOf(await open())).join(), 'lease');
  assert.not.ok(readdirSync(dir).includes('host-workers'));
});

test.run();
