/** Adding jobs: ids, atomic writes, and the checks of values and options. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import * as v from 'valibot';
import { z } from 'zod';
import { connect } from '../../../client/node.ts';
import { failureOf } from '../outcomes.ts';
import { numbers } from '../workers/workers.ts';
import { namesIn, queueTests, valuesOf } from './queues.ts';

const Adding = suite('adding jobs');
const test = queueTests(Adding);

test('a job with a known id adds nothing, whatever its value, headers, delay or sequence', async (log) => {
  const queue = log.queue<string, string>('mails');
  const kinds = [{}, { afterMs: 1_000 }, { sequence: 's' }, { sequence: 's', afterMs: 1_000 }];
  const runs: unknown[] = [];
  for (const [i, first] of kinds.entries()) {
    assert.ok((await queue.add('first', { ...first, id: `${i}`, headers: { trace: 'a' } })).isNew);
    for (const again of kinds)
      assert.not((await queue.add('again', { ...again, id: `${i}`, headers: { trace: 'b' } })).isNew);
  }
  queue.work(({ id, value, headers }) => `${runs.push(`${id} ${value} ${headers.trace}`)}`);
  await log.advance(5_000);
  assert.not((await queue.add('after its end', { id: '0' })).isNew);
  await log.advance(0);
  assert.equal(runs.sort(), ['0 first a', '1 first a', '2 first a', '3 first a']);
});

test('any text can be an id or a sequence', async (log) => {
  const queue = log.queue<null, string>('q');
  const ids = ['a/b', 'a%2Fb', '*', '.', '..', '...', 'sequences', 'progress/1', 'línea\n\u0085', '100%', 'a?b#c'];
  queue.work(({ id }) => id);
  const jobs = await queue.addAll(
    [...ids, ...ids].map(() => null),
    (_, i) => (i < ids.length ? { id: ids[i] } : { id: `${ids[i - ids.length]}!`, sequence: ids[i - ids.length] }),
  );
  assert.equal(await Promise.all(jobs.map((job) => job.result())), [...ids, ...ids.map((id) => `${id}!`)]);
});

test('addAll takes more jobs than a write, and leaves out those that are known or named twice', async (log) => {
  const queue = log.queue<number>('q');
  const optionsOf = (n: number) => ({ id: `${n % 250}`, sequence: n % 3 ? undefined : 's' });
  await queue.addAll([3, 120, 121], optionsOf);
  const jobs = await queue.addAll(numbers(260), optionsOf);
  const known = jobs.flatMap(({ isNew }, n) => (isNew ? [] : n));
  assert.equal(known, [3, 120, 121, ...numbers(10).map((n) => 250 + n)]);
  const inSequence: number[] = [];
  let runs = 0;
  queue.work(({ value }) => {
    runs++;
    if (value % 3 === 0) inSequence.push(value);
  });
  await log.advance(0);
  assert.is(runs, 250);
  assert.equal(inSequence, [3, 120, ...numbers(250).filter((n) => n % 3 === 0 && n !== 3 && n !== 120)]);
  assert.equal(await queue.addAll([]), []);
});

test('a prepared job is added if and only if its write is, and a known one does not stop the write', async (log) => {
  const mails = log.queue<string>('mails');
  const signUp = (user: string, id: string, key?: string) =>
    log.appendAll(
      [{ stream: `users/${user}`, values: [user], expected: '-1' }, mails.prepare(user, { id, sequence: 'all' })],
      key ? { key } : {},
    );
  await signUp('ann', 'first');
  assert.is((await failureOf(signUp('ann', 'second'))).code, 'OFFSET_CONFLICT');
  const tails = await signUp('bob', 'first', 'key');
  assert.equal(await signUp('bob', 'first', 'key'), tails);
  assert.is((await failureOf(signUp('eve', 'first', 'key'))).code, 'KEY_REUSED');
  await log.appendAll(['x', 'y', 'x'].map((id) => mails.prepare(id, { id, sequence: 'all' })));
  const sent: string[] = [];
  mails.work(({ value }) => sent.push(value));
  await log.advance(0);
  assert.equal(sent, ['ann', 'x', 'y']);
  assert.equal(await namesIn(log, 'users/'), ['users/ann', 'users/bob']);
});

test("a consumer's results and a job's attachments can be jobs, also known ones", async (log) => {
  const mails = log.queue<string>('mails');
  const orders = log.queue<string>('orders');
  await mails.add('old', { id: 'known' });
  await log.stream('users').append(['known', 'ann', 'ann']);
  log.consume<string>('welcome', { streams: 'users' }, ({ value }) => [
    mails.prepare(value, { id: value }),
    { stream: 'audit', values: [value] },
  ]);
  await log.advance(0);
  orders.work(({ value, failures, attach }) => {
    attach(mails.prepare('new', { id: 'known' }), mails.prepare(value));
    if (failures === 0) throw new Error('once');
  });
  await orders.add('receipt');
  const sent: string[] = [];
  mails.work(({ value }) => sent.push(value));
  await log.advance(5_000);
  assert.equal(sent.sort(), ['ann', 'old', 'receipt']);
  assert.equal(await valuesOf(log, 'audit'), ['known', 'ann', 'ann']);
});

test('a schema gives the types, and checks values when they are added and when they are delivered', async (log) => {
  const schema = z.object({ to: z.string(), at: z.coerce.date() });
  const queue = log.queue('mails', { schema });
  const unchecked = log.queue('mails');
  // @ts-expect-error The schema gives the type.
  const refusal = await failureOf(queue.add({ to: 7, at: 0 }));
  assert.is(refusal.code, 'JOB_INVALID');
  assert.match(refusal.message, 'to: Invalid input');
  const good = await queue.add({ to: 'ann', at: new Date(5) });
  const bad = await unchecked.add({ at: 5 });
  queue.work(({ value }) => `${value.to.toUpperCase()} ${value.at.getTime()}`);
  assert.is(await good.result(), 'ANN 5');
  assert.match((await failureOf(bad.result())).message, /does not match the queue's schema: to: /);

  // A worker would get a string.
  const dates = log.queue('dates', { schema: v.object({ at: v.date() }) });
  assert.match((await failureOf(dates.addAll([{ at: new Date() }]))).message, /schema: at: .*Expected Date/);
  const isFree = v.checkAsync(async (name: string) => name !== 'taken');
  const names = log.queue('names', { schema: v.pipeAsync(v.string(), isFree) });
  assert.is((await failureOf(names.addAll(['free', 'taken']))).code, 'JOB_INVALID');
  assert.throws(() => names.prepare('free'), /asynchronous/);
  assert.equal(await namesIn(log, 'jobs/names/'), []);
});

test('a mistake is an error that names it, and adds nothing', async (log) => {
  const queue = log.queue('q');
  const circle: Record<string, unknown> = {};
  circle.self = circle;
  const add = (value: unknown, options?: object) => () => queue.add(value, options);
  const mistakes: [() => Promise<unknown>, RegExp][] = [
    [add(undefined), /needs a value/],
    [add({ tags: new Set([1]) }), /value\.tags is of the type Set/],
    [add([Buffer.of(1)]), /value\.0 is of the type Uint8Array/],
    [add({ price: Number.NaN }), /value\.price is NaN/],
    [add({ at: new Date('never') }), /value\.at is an invalid date/],
    [add(circle), /refers to itself/],
    [add(1, { jobId: 'a' }), /no option "jobId"; use id/],
    [add('mail', { to: 'ann' }), /no option "to"/],
    [add(1, { id: 17 }), /id must be a string/],
    [add(1, { id: 'x'.repeat(300) }), /at most 255 bytes/],
    [add(1, { sequence: '' }), /sequence must be a string/],
    [add(1, { headers: { n: 1 } }), /object of strings/],
    [add(1, { afterMs: Number.NaN }), /after_ms/],
    [add(1, { at: 'tomorrow' }), /"at"/],
    [add(1, { priority: 9 }), /from 1/],
    [() => queue.addAll([1, 2], { id: 'a' } as never), /its own id/],
    [() => queue.schedule('s', 1, {} as never), /cron or everyMs/],
    [async () => queue.work(() => {}, { attempts: 3 } as never), /no option "attempts"/],
    [async () => log.queue('a/b'), /name of a queue/],
    [async () => log.queue('q', { keepFinished: { count: -1 } }), /whole numbers/],
  ];
  for (const [call, message] of mistakes) assert.match((await failureOf(call())).message, message);
  assert.equal(await namesIn(log, ''), []);
});

test('a write with a key can be repeated, whichever of its jobs were known', async (log) => {
  const queue = log.queue<string>('q');
  await queue.add('old', { id: 'known' });
  const jobs = ['new', 'known', 'newer'].map((id) => queue.prepare(id, { id }));
  const write = () => log.appendAll(jobs, { key: 'key' });
  assert.equal(await write(), await write());
  assert.equal(
    (await failureOf(log.appendAll([queue.prepare('other', { id: 'new' })], { key: 'key' }))).code,
    'KEY_REUSED',
  );
});

test('a prepared job without an id is added once, however often it is written', async (log) => {
  const job = log.queue<string>('q').prepare('once');
  await log.appendAll([job]);
  await log.appendAll([job]);
  assert.equal(await valuesOf(log, job.stream), [{ value: 'once' }]);
});

test('a job that waits to be added to its sequence keeps its value, and can be aborted', async (log) => {
  const queue = log.queue<{ n: number }>('q');
  const value = { n: 0 };
  const add = (options = {}) => {
    value.n++;
    return queue.add(value, { sequence: 's', ...options });
  };
  const [first, aborted, ...others] = [add(), failureOf(add({ signal: AbortSignal.abort() })), add(), add()];
  assert.is((await Promise.race([first.then(() => undefined), aborted]))?.code, 'ABORTED');
  await Promise.all(others);
  const runs: number[] = [];
  queue.work(({ value }) => runs.push(value.n));
  await log.advance(0);
  assert.equal(runs, [1, 3, 4]);
});

test('a write that waits for its sequence keeps its other values, and close() waits for it', async (kit) => {
  const log = connect(kit.url);
  const row = { n: 0 };
  const writes = numbers(3).map((n) => {
    row.n = n;
    return log.appendAll([{ stream: 'rows', values: [row] }, log.queue('q').prepare(n, { sequence: 's' })]);
  });
  await Promise.all([log.close(), ...writes]);
  assert.equal(await valuesOf(kit, 'rows'), [{ n: 0 }, { n: 1 }, { n: 2 }]);
});

test('close() waits for all writes of addAll', async (kit) => {
  const log = connect(kit.url);
  const adding = log.queue('q').addAll(numbers(1_700));
  await log.close();
  assert.is((await kit.queue('q').counts()).waiting, 1_700);
  await adding;
});

test('a delayed job of a sequence can have any id', async (log) => {
  assert.ok((await log.queue('q').add(1, { id: 'a\nb', sequence: 's', afterMs: 1_000 })).isNew);
});

Adding.run();
