/** What workers tell the author of a program, on stderr or through `notice`. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { createMachine, fromPromise } from 'xstate';
import { connect, RetryLater } from '../../../client/node.ts';
import { stepQueue } from '../../../client/steps/index.ts';
import { workflows } from '../../../client/xstate.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { untilTrue } from '../../support/waiting.ts';
import { failureOf } from '../outcomes.ts';
import { printingTests } from './printing.ts';
import { aGate, numbers } from './workers.ts';

const Reports = suite('the reports of workers');
const test = printingTests(Reports);

test('a failure is printed with its stack and its cause, but not with its other fields', async ({ log, printed }) => {
  const queue = log.queue('q');
  queue.work(
    function sendMail({ failures }) {
      if (failures === 0) throw new RetryLater({ afterMs: 0 });
      throw Object.assign(new Error('no mail', { cause: new TypeError('no socket') }), { token: 'secret' });
    },
    { tries: 3, backoffMs: 0 },
  );
  await failureOf((await queue.add(1, { id: 'a' })).result());
  assert.equal(
    printed.map((text) => text.split('\n')[0]),
    [
      'distributed-log: queue q: jobs/q/a has failed on try 2, and will be tried again:',
      'distributed-log: queue q: jobs/q/a has failed on try 3, and is dead:',
    ],
  );
  assert.match(printed[0]!, /\nError: no mail\n +at .*sendMail[\s\S]*\nCaused by: TypeError: no socket\n +at /);
  assert.not.match(printed.join(), 'secret');
});

test('a flood is counted, and another error still shows', async ({ log, printed, prints }) => {
  await log.appendAll(numbers(100).map((n) => ({ stream: `flood/${n}`, values: [n] })));
  let handled = 0;
  const worker = log.consume<number>('flood', { streams: 'flood/*', backoffMs: 600_000 }, ({ value }) => {
    handled++;
    if (value < 99) throw new Error(`user ${value} is down`);
    throw new RangeError('something else');
  });
  await prints(/RangeError: something else/);
  // A worker that stalls gives leases back, and those streams may then come after the last.
  await untilTrue('all messages have failed', () => handled === 100);
  await worker.stop();
  const counts = printed.map((text) => Number(/: (\d+) more like this: .* is down$/.exec(text)?.[1] ?? 1));
  assert.equal([printed.length < 10, counts.reduce((sum, count) => sum + count)], [true, 100]);
});

test('a worker that ends says why, and creates no group from a bad option', async ({ log, prints }) => {
  const faults = [
    [{ leaseMs: 960_000 }, /leaseMs must be an integer from 1000 to 600000, but it is 960000/],
    [{ tries: Number.NaN }, /tries must be .* it is NaN/],
    [{ backoffMs: '5' }, /backoffMs must be .* it is the string "5"/],
    [{ maxBackoffMs: Infinity }, /maxBackoffMs must be .* it is Infinity/],
    [{ backoffMs: 9_000, maxBackoffMs: 2_000 }, /is longer than/],
    [{ limit: 5 }, /limit must be an object/],
    [{ tenantLimit: { rate: { max: 5 } } }, /tenantLimit.rate.perMs must be/],
  ] as const;
  for (const [options, fault] of faults) {
    log.queue('q').work(() => {}, options as never);
    assert.match(await prints(fault), /^distributed-log: queue q: the worker has stopped: /);
  }
  assert.throws(() => log.queue('q').work(() => {}, { handlerMs: '5000' as never }), /it is the string "5000"/);
  assert.throws(() => log.queue('q').work(() => {}, { onDone: true as never }), /onDone must be a function/);
  assert.equal(await log.listGroups(), []);
});

test('a name that clashes is named', async ({ log, prints }) => {
  log.queue('mails').work(() => {});
  log.consume('audit', { streams: 'orders' }, () => {});
  const names = async () => (await log.listGroups()).map(({ group }) => group).sort();
  await untilTrue('the groups', async () => `${await names()}` === 'audit,mails');
  await log.queue('audit').add(1);
  log.queue('audit').work(() => {});
  workflows(log, 'mails', createMachine({}), { version: '1' }).work();
  await prints(/"audit" already exists.* the name of the queue audit clashes[\s\S]*Rename/);
  await prints(/"mails" already exists.* the name of the workflow mails clashes/);
});

test('a job that has died of crashing its workers is named, also to a worker that starts later', async (world) => {
  const { log, url, prints, printed } = world;
  const queue = log.queue('q');
  const send = (method: string, path: string, body: string) =>
    fetch(`${url}/v1/groups/q${path}`, { method, body, headers: { 'Content-Type': 'application/json' } });
  const job = await queue.add(1, { id: 'poison' });
  await send('PUT', '', '{"streams":"jobs/q/*","tries":1,"backoff_ms":0,"lease_ms":1000}');
  // These leases run out, and the second counts against the job.
  for (const _ of numbers(2)) await send('POST', '/claim', '{}');
  assert.is((await failureOf(job.result({ timeoutMs: 30_000 }))).code, 'JOB_DEAD');
  queue.work(() => {});
  await prints(/queue q: the job in jobs\/q\/poison is dead because it has crashed its workers/);
  assert.is(printed.length, 1);
});

test('a worker that reaches no node says so once', async ({ connect, prints, printed }) => {
  connect(`http://127.0.0.1:${await freePort()}`)
    .queue('q')
    .work(() => {});
  await prints(/queue q: the worker cannot get work, and keeps trying: .*127.0.0.1/);
  assert.is(printed.length, 1);
});

test('handlers that wait for their own queue are told of the deadlock, and nobody else is', async (world) => {
  const { log, prints, printed } = world;
  const slow = log.queue('slow');
  const started = aGate();
  const gate = aGate();
  slow.work(() => [started.open(), gate.opened][1], { concurrency: 1 });
  await slow.add(1);
  await started.opened;
  const outside = (await slow.add(2)).result();

  const nested = log.queue<string>('nested');
  await nested.addAll(numbers(10).map(() => 'outer'));
  nested.work(async ({ value }) => value === 'outer' && (await (await nested.add('inner')).result()));
  const ordered = log.queue<string>('ordered');
  await ordered.add('outer', { sequence: 's' });
  ordered.work(({ value }) => value === 'outer' && ordered.add('inner', { sequence: 's' }).then((job) => job.result()));

  await prints(/queue nested: .* each of the 10 handlers .* deadlock/);
  await prints(/queue ordered: .* the same sequence. This is a deadlock/);
  gate.open();
  await outside;
  assert.is(printed.length, 2);
});

test('a round with the same id, bad progress and a result that JSON cannot store are reported', async (world) => {
  const { log, prints } = world;
  const queue = log.queue<string>('q');
  queue.work(
    async ({ id, value, attach, progress }) => {
      if (value === 'round') attach(queue.prepare(value, { id }));
      if (value === 'progress') await Promise.all([progress({ frames: Number.NaN }), progress('x'.repeat(5e6))]);
      return value === 'fetch' ? new Response('sent') : value;
    },
    { onFailed: () => {} },
  );
  const [round, progress, fetched] = await queue.addAll(['round', 'progress', 'fetch'], (id) => ({ id }));
  assert.is(await progress!.result(), 'progress');
  assert.match((await failureOf(round!.result())).message, 'cannot attach a job with its own id');
  assert.is((await failureOf(fetched!.result())).code, 'JOB_DEAD');
  await prints(/jobs\/q\/progress goes on, but its progress was not stored:\nTypeError: progress.frames is NaN/);
  await prints(/jobs\/q\/progress goes on, but its progress was not stored:\nLogError/);
  await prints(
    /jobs\/q\/fetch is dead: the handler has run, but its result is of the type Response.* return plain data/,
  );
});

test('a cancellation is not a problem', async ({ log, printed }) => {
  const queue = log.queue('q');
  const started = aGate();
  const gate = aGate();
  const worker = queue.work(() => [started.open(), gate.opened][1]);
  const job = await queue.add(1);
  await started.opened;
  await job.cancel();
  gate.open();
  await worker.stop();
  assert.equal(printed, []);
});

test('notice is told which job the worker has lost, and why', async ({ url }) => {
  const notices: string[] = [];
  await using log = connect(url, { notice: (text) => notices.push(text) });
  const children = log.queue('children');
  const gate = aGate();
  let running = 0;
  children.work(() => [running++, gate.opened][1]);
  const parents = stepQueue(log, 'parents');
  parents.work(({ call }) => call('child', children, 1, { id: 'a' }));
  const parent = await parents.add(1);
  await children.add(1, { id: 'b' });
  await untilTrue('both jobs run', () => running === 2);
  await parent.cancel();
  await failureOf(children.job('a').result());
  await log.stream('jobs/children/b').delete();
  gate.open();
  await untilTrue('both are noticed', () => notices.length === 2);
  assert.equal(notices.sort(), [
    'queue children: this worker no longer has the job jobs/children/a, because it was cancelled',
    'queue children: this worker no longer has the job jobs/children/b, because it was deleted',
  ]);
});

test('notice gets only the failures that onFailed does not', async ({ url }) => {
  const notices: string[] = [];
  const failures: string[] = [];
  await using log = connect(url, { notice: (text) => notices.push(text) });
  const queue = stepQueue(log, 'q');
  let tries = 0;
  queue.work(
    async ({ step }) => {
      if (++tries === 1) throw new RetryLater({ afterMs: 1, hold: 'group' });
      if (tries === 2) throw new Error('in the handler');
      await step('a', () => tries === 3 && Promise.reject(new Error('in the step')));
    },
    { backoffMs: 0, onFailed: (_, { message }) => failures.push(message) },
  );
  await (await queue.add(1, { id: 'a' })).result();
  assert.equal(failures, ['in the handler', 'in the step']);
  assert.is(notices.length, 1, notices.join());
  assert.not.match(notices.join(), 'in the');
});

test("a task's error is printed with its stack, unless its machine handles it", async ({ log, prints, printed }) => {
  const flowOf = (name: string, onError?: string) => {
    const src = fromPromise(async function charge() {
      throw new Error(`declined in ${name}`);
    });
    const states = { charging: { invoke: { src, ...(onError && { onError }) } }, over: { type: 'final' as const } };
    return workflows(log, name, createMachine({ initial: 'charging', states }), { version: '1' });
  };
  for (const flow of [flowOf('handled', 'over'), flowOf('unhandled')]) {
    flow.work();
    await flow.start('1');
    await flow.result('1').catch(() => {});
  }
  await prints(/workflow unhandled: .* so its instance has failed:\nError: declined in unhandled\n +at .*charge/);
  assert.not.match(printed.join(), 'workflow handled');
});

Reports.run();
