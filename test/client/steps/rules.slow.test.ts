/** What steps promise beyond the scenarios in conformance/: keys, the order of outcomes, failures, and the fate of children. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure, RetryLater } from '../../../client/node.ts';
import { nodeRuntime } from '../../../client/runtime/nodeRuntime.ts';
import { connectIn } from '../../../client/session/full.ts';
import { type StepFailed, stepQueue } from '../../../client/steps/index.ts';
import { pause, until } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { countsOf, queueTests, valuesOf } from '../queues/queues.ts';
import { printingTests } from '../workers/printing.ts';
import {
  type AnyJob,
  day,
  deathOf,
  Effects,
  gate,
  type Handler,
  hour,
  minute,
  resultOf,
  start,
  stateOf,
} from './jobs.ts';

const Rules = suite('the rules of steps');
const test = queueTests(Rules);

const refuse = (why: string) => () => Promise.reject(new PermanentFailure(why));
const reasonOf = ({ reason }: StepFailed): string => reason.name;

test('a job takes an event before any worker has started', async (log) => {
  const queue = stepQueue(log, 'q');
  const job = await queue.add(null, { id: 'j' });
  await queue.send('j', 'approved', 'ann');
  queue.work(({ waitFor }) => waitFor('review', 'approved'));
  assert.equal(await job.result(), { event: 'approved', data: 'ann' });
});

// Other systems store these keys, so this test states their formula without the product's code.
for (const kind of ['plain job', 'delayed job in a sequence', 'run of a schedule'])
  test(`the key of a step follows its formula, also in a retry and a replay of a ${kind}`, async (log) => {
    const queue = stepQueue(log, 'q');
    const keys: string[] = [];
    const expected: string[] = [];
    queue.work(
      ({ id, addedAt, step }) =>
        step('pay é', ({ key }) => {
          keys.push(key);
          expected.push(createHash('sha256').update(`["q","${id}",${+addedAt},"pay é"]`).digest('hex').slice(0, 32));
          if (keys.length < 3) throw new Error('down');
        }),
      { tries: 2, backoffMs: minute },
    );
    if (kind === 'run of a schedule') await queue.schedule('daily', null, { everyMs: day, at: new Date() });
    else await queue.add(null, kind === 'plain job' ? {} : { sequence: 's', afterMs: minute });
    await log.advance(hour);
    await queue.retry({ state: 'dead' });
    await log.advance(hour);
    assert.equal(keys, [expected[0], expected[0], expected[0]]);
  });

test('what a step attaches is written once, with the try that succeeds, even if the job dies later', async (log) => {
  const effects = new Effects();
  const { job } = await start(
    log,
    async ({ step }) => {
      await step('book', ({ attach }) => {
        attach({ stream: 'ledger', values: [effects.count('book')] });
        effects.of('book', null, 1)();
      });
      throw new Error('afterwards');
    },
    { tries: 3 },
  );
  assert.equal([await deathOf(job), await valuesOf(log, 'ledger')], ['afterwards', [1]]);
});

test('a job that loops for ever attaches its successor, which has no steps yet', async (log) => {
  const queue = stepQueue<number>(log, 'q');
  queue.work(async ({ value, sleep, step }) => {
    await sleep('pause', { afterMs: hour });
    await step('next', ({ attach }) => attach(queue.prepare(value + 1)));
  });
  await queue.add(1);
  await log.advance(3 * hour);
  assert.equal(await countsOf(queue), { parked: 1, done: 3 });
});

test("the job dies if that successor has the job's own id", async (log) => {
  const queue = stepQueue(log, 'q');
  queue.work(({ id, step }) => step('next', ({ attach }) => attach(queue.prepare(null, { id }))));
  const job = await queue.add(null);
  await log.advance(0);
  assert.match(await deathOf(job), 'give each round a new id');
});

printingTests(Rules)('the worker warns if a step attaches after it has lost the last race', async ({ log, prints }) => {
  const queue = stepQueue(log, 'q');
  queue.work(({ step }) =>
    Promise.race([step('late', ({ attach }) => pause(30).then(() => attach({ stream: 'ledger', values: [1] }))), null]),
  );
  await queue.add(null);
  assert.match(await prints(/before its step "late" ended/), 'Await the step');
});

test('a handler that changes a result does not change what is stored', async (log) => {
  const { job } = await start(log, async ({ step, sleep }) => {
    const cart = await step('cart', () => ['book']);
    cart.push('gift');
    await sleep('pause', { afterMs: hour });
    return cart;
  });
  await log.advance(hour);
  assert.equal(await resultOf(job), ['book', 'gift']);
});

test('any text is a name, for a job, a step, a sleep and an event', async (log) => {
  const names = ['__proto__', 'constructor', 'a/b ?#%20"\\', '0', 'é'.repeat(127)];
  for (const kind of ['step', 'sleep', 'waitFor'] as const) {
    const queue = stepQueue(log, kind);
    queue.work(async (job) => {
      for (const name of names) {
        if (kind === 'step') await job.step(name, () => name);
        else if (kind === 'sleep') await job.sleep(name, { afterMs: minute });
        else assert.is((await job.waitFor(name, name, { afterMs: day }))?.data, name);
      }
    });
    const job = await queue.add(null, { id: 'steps/é ?#%20' });
    for (const name of kind === 'waitFor' ? names : []) {
      await log.advance(0);
      await queue.send(job.id, name, name, { eventId: name });
    }
    await log.advance(hour);
    await resultOf(job);
    assert.equal(
      (await queue.steps(job.id)).map(({ name }) => name),
      names,
    );
  }
});

test('a handler can begin more steps, sleeps and calls at once than fit in one write', async (log) => {
  const numbers = Array.from({ length: 120 }, (_, i) => i);
  const children = log.queue('children');
  children.work(({ value }) => value);
  const { job } = await start(log, async ({ step, sleep, call }) => {
    const large = await Promise.all([...'abcde'].map((name) => step(name, () => name.repeat(1_000_000))));
    await Promise.all(numbers.map((i) => sleep(`sleep ${i}`, { afterMs: hour })));
    return [large.length, await Promise.all(numbers.map((i) => call(`call ${i}`, children, i)))];
  });
  await log.advance(2 * hour);
  assert.equal(await resultOf(job), [5, numbers]);
});

// ------------------------------------------------------------------------------------------------ races and waits

test('a race of steps has the same winner in every run, although the loser comes first in the code', async (log) => {
  const winners: string[] = [];
  const slow = gate();
  const started = await start(log, async ({ step, sleep }) => {
    const racers = [step('slow', () => slow.opened.then(() => 'slow')), step('fast', () => 'fast')];
    winners.push(await Promise.race(racers));
    slow.open();
    await sleep('pause', { afterMs: hour });
  });
  await log.advance(hour);
  assert.equal(winners, ['fast', 'fast']);
  assert.ok((await started.steps()).includes('slow done'));
});

test('an event can win a race against a function that is still running', async (log) => {
  const slow = gate();
  const winners: unknown[] = [];
  await start(log, async ({ id, step, waitFor, sleep }) => {
    const stop = waitFor('stop', 'stop').then(({ event }) => event);
    const work = step('work', async () => {
      await stepQueue(log, 'q').send(id, 'stop', null);
      await slow.opened;
      return 'worked';
    });
    winners.push(await Promise.race([work, stop]));
    slow.open();
    await sleep('pause', { afterMs: hour });
  });
  await log.advance(hour);
  assert.equal(winners, ['stop', 'stop']);
});

test('a failing step is not tried again once it has lost the race that ends its handler', async (log) => {
  const effects = new Effects();
  const { job } = await start(
    log,
    ({ step, sleep }) =>
      Promise.race([step('pay', effects.of('pay', 'paid', 1)), sleep('limit', { afterMs: minute }).then(() => 'late')]),
    { backoffMs: 5 * minute },
  );
  await log.advance(hour);
  assert.equal([await resultOf(job), effects.names], ['late', ['pay']]);
});

test("a step's signal aborts if the handler returns without it", async (log) => {
  const aborted: string[] = [];
  await start(log, ({ step }) => {
    const racer = (name: string, work: unknown) =>
      step(name, ({ signal }) => {
        if (name === 'slow') signal.addEventListener('abort', () => aborted.push(signal.reason.message));
        return work;
      });
    return Promise.race([racer('slow', gate().opened), racer('fast', 1)]);
  });
  assert.equal(aborted, ['the handler has returned without this step']);
});

test('a final failure that has won a race wins it again, although an event was stored before it', async (log) => {
  const winners: unknown[] = [];
  let sending: Promise<void> | undefined;
  await start(log, async ({ id, step, waitFor, sleep }) => {
    const racers = [waitFor('stop', 'stop').then(() => 'event'), step('pay', refuse('no')).catch(() => 'failure')];
    winners.push(await Promise.race(racers));
    sending ??= stepQueue(log, 'q').send(id, 'stop', null);
    await sending;
    await sleep('pause', { afterMs: hour });
  });
  await log.advance(hour);
  assert.equal([winners.length > 1, new Set(winners)], [true, new Set(['failure'])]);
});

test('if an event and its timeout have both come while no worker ran, the earlier one decides', async (log) => {
  const queue = stepQueue(log, 'q');
  queue.work(async ({ waitFor }) => (await waitFor('review', 'approved', { afterMs: hour }))?.data ?? 'late');
  const [early, late] = await queue.addAll([1, 2]);
  await log.advance(0);
  await queue.pause();
  await queue.send(early!.id, 'approved', 'in time');
  await log.advance(2 * hour);
  await queue.send(late!.id, 'approved', 'in time');
  await queue.resume();
  await log.advance(0);
  assert.equal([await resultOf(early!), await resultOf(late!)], ['in time', 'late']);
});

test('a wait that begins after its time takes only an event that came before it, or before a restart', async (log) => {
  const queue = stepQueue<string>(log, 'q');
  queue.work(async ({ value, addedAt, sleep, waitFor, restart }) => {
    const at = new Date(addedAt.getTime() + (value === 'restarted' ? -hour : hour));
    await sleep('invoice', { afterMs: 3 * hour });
    if (value === 'restart') return restart('restarted');
    const payment = await waitFor('payment', 'paid', { at });
    await sleep('pause', { afterMs: hour });
    return payment?.data ?? `expired, then ${(await waitFor('refund', 'paid'))?.data}`;
  });
  const jobs = await queue.addAll(['early', 'late', 'restart'], (id) => ({ id }));
  for (const id of ['early', 'restart']) await queue.send(id, 'paid', id);
  await log.advance(2 * hour);
  await queue.send('late', 'paid', 'late');
  await log.advance(6 * hour);
  assert.equal(await Promise.all(jobs.map((job) => resultOf(job))), ['early', 'expired, then late', 'restart']);
});

test('other work between the call of a wait and its await is not abandoned', async (log) => {
  const reached: string[] = [];
  const { job } = await start(log, async ({ sleep }) => {
    const nap = sleep('pause', { afterMs: hour });
    await pause(50);
    reached.push('the await');
    await nap;
  });
  assert.equal([reached, await stateOf(job)], [['the await'], 'parked']);
});

test('the oldest open wait takes an event', async (log) => {
  const { job, send } = await start(log, async ({ waitFor }) => {
    const [older, newer] = [waitFor('older', 'bid'), waitFor('newer', ['ask', 'bid'])];
    return [(await newer).data, (await older).data];
  });
  await send('bid', 1);
  await send('bid', 2);
  assert.equal(await resultOf(job), [2, 1]);
});

/** Sends a reminder if no approval has come in an hour. Then it waits as `again` says. */
const reminding =
  (again: (job: AnyJob, first: Promise<unknown>) => Promise<unknown>): Handler =>
  async (job) => {
    const first = job.waitFor('first', 'approved');
    await Promise.race([first, job.sleep('patience', { afterMs: hour })]);
    await job.step('remind', () => {});
    return again(job, first);
  };

test('a job dies if a wait that has lost a race takes its event, and a replay of the mended code finds that', async (log) => {
  const { queue, job, send, deploy } = await start(
    log,
    reminding(({ waitFor }) => waitFor('second', 'approved')),
  );
  await log.advance(hour);
  await send('approved', 'ann');
  assert.match(
    await deathOf(job),
    /"first" has taken the event "approved".*Await the first wait again.*parallel: true/,
  );
  await deploy(reminding((_, first) => first));
  await queue.retry({ state: 'dead' });
  await log.advance(0);
  assert.equal(await resultOf(job), { event: 'approved', data: 'ann' });
});

test('a wait that is declared parallel takes the next event instead', async (log) => {
  const { job, send } = await start(
    log,
    reminding(({ waitFor }) => waitFor('second', 'approved', { parallel: true })),
  );
  await log.advance(hour);
  await send('approved', 'ann');
  await send('approved', 'bob');
  assert.equal(await resultOf(job), { event: 'approved', data: 'bob' });
});

test('a replay publishes only the progress at which it ends', async (log) => {
  const published: unknown[] = [];
  const recording: typeof fetch = (address, init) => {
    published.push(
      ...(/progress\/j.*?(\d+)%/.exec(Buffer.from((init?.body ?? '') as string).toString())?.slice(1) ?? []),
    );
    return fetch(address, init);
  };
  const client = connect(log.url, { fetch: recording });
  const queue = stepQueue(client, 'q');
  queue.work(async ({ progress, sleep }) => {
    for (const percent of [10, 50, 90]) {
      await progress(`${percent}%`);
      await sleep(`${percent}`, { afterMs: 1 });
    }
  });
  await (await queue.add(null, { id: 'j' })).result({ timeoutMs: 20_000 }).finally(() => client.close());
  assert.equal(published, published.toSorted());
  assert.equal(new Set(published), new Set(['10', '50', '90']));
});

test('a handler is reported if it waits for a limiter whose slot a parked run has kept', async ({ url }) => {
  let skippedMs = 0;
  const monotonicNow = (): number => nodeRuntime.monotonicNow() + skippedMs;
  const printed: string[] = [];
  const log = connectIn({ ...nodeRuntime, monotonicNow, warn: (text) => printed.push(text) }, () => 'worker')(url);
  const queue = stepQueue(log, 'q');
  let slot: Promise<unknown> = Promise.resolve();
  queue.work(({ sleep }) => (slot = slot.then(() => sleep('pause', { afterMs: 1 }))), { leaseMs: 10 * minute });
  await queue.add(null);
  await until('the report', () => {
    skippedMs += 1_000;
    return printed.find((text) => text.includes('Put the limiter inside the step'));
  }).finally(() => log.close({ timeoutMs: 0 }));
});

test('an event that comes after its timeout, or while the job is dead, goes to the next wait', async (log) => {
  const effects = new Effects();
  const { queue, job, send } = await start(log, async ({ waitFor, sleep, step }) => {
    await waitFor('first', 'bid', { afterMs: hour });
    await sleep('pause', { afterMs: hour });
    const late = await waitFor('second', 'bid');
    await step('check', effects.of('check', null, 1), { tries: 1 });
    return [late.data, (await waitFor('third', 'bid')).data];
  });
  await log.advance(90 * minute);
  await send('bid', 'late');
  await log.advance(hour);
  assert.is(await stateOf(job), 'dead');
  await send('bid', 'posthumous');
  await queue.retry({ state: 'dead' });
  await log.advance(0);
  assert.equal(await resultOf(job), ['late', 'posthumous']);
});

test('a timeout whose event has come does not wake the job later', async (log) => {
  const started = await start(log, async ({ waitFor }) => {
    await waitFor('review', 'approved', { afterMs: hour });
    await waitFor('delivery', 'delivered');
  });
  await started.send('approved');
  await log.advance(day);
  const status = await started.job.status();
  assert.equal([started.runs, status.state === 'parked' && status.until], [2, undefined]);
  assert.is((await log.describeGroup('q')).lag, 0);
});

// ------------------------------------------------------------------------------------------------------- failures

test("each step has the queue's tries, also a compensation after the last try of another", async (log) => {
  const effects = new Effects();
  const { job } = await start(
    log,
    async ({ step }) => {
      await step('a', effects.of('a', null, 2));
      await step('b', effects.of('b', null, 2));
      return step('c', effects.of('c', 'done', Infinity)).catch(() => step('undo', effects.of('u', 'undone', 2)));
    },
    { tries: 3 },
  );
  assert.equal([await resultOf(job), effects.names.join('')], ['undone', 'aaabbbcccuuu']);
});

test('each step has the whole of handlerMs', async ({ url }) => {
  let skippedMs = 0;
  const monotonicNow = (): number => nodeRuntime.monotonicNow() + skippedMs;
  const notices: string[] = [];
  const connect = connectIn({ ...nodeRuntime, monotonicNow, warn: () => {} }, () => 'worker');
  const log = connect(url, { notice: (text) => notices.push(text) });
  const queue = stepQueue(log, 'q');
  queue.work(
    async ({ step }) => {
      for (const [name, minutes] of Object.entries({ a: 1.5, b: 1.5, endless: 2.5 }))
        await step(name, async ({ signal }) => {
          skippedMs += minutes * minute;
          // The pause lets the worker check its deadlines.
          await (name === 'endless' ? once(signal, 'abort') : pause(100));
        });
    },
    { handlerMs: 2 * minute, leaseMs: 10 * minute, tries: 1 },
  );
  try {
    const job = await queue.add(null);
    assert.is((await failureOf(job.result({ timeoutMs: 30_000 }))).code, 'JOB_DEAD');
    assert.equal(
      (await queue.steps(job.id)).map(({ state }) => state),
      ['done', 'done', 'failed'],
    );
  } finally {
    await log.close({ timeoutMs: 0 });
  }
  assert.match(notices.join('\n'), 'the step "endless" has failed: its function took more than 120000 ms');
});

test('a step beside one that throws may finish, and is not repeated', async (log) => {
  const effects = new Effects();
  const { job } = await start(log, ({ step }) =>
    Promise.all([
      step('slow', () => pause(30).then(effects.of('slow', 1))),
      step('flaky', effects.of('flaky', 2, 1), { backoffMs: minute }),
    ]),
  );
  await log.advance(hour);
  assert.equal(await resultOf(job), [1, 2]);
  assert.equal(effects.names, ['flaky', 'slow', 'flaky']);
});

test("a step's failures count on while a wait beside it is open", async (log) => {
  const effects = new Effects();
  const { job } = await start(
    log,
    ({ step, waitFor }) => Promise.all([waitFor('w', 'go'), step('pay', effects.of('pay', null, Infinity))]),
    { tries: 3 },
  );
  assert.equal([await stateOf(job), effects.count('pay')], ['dead', 3]);
});

test('RetryLater in a step sets the wait, and uses one of its tries', async (log) => {
  const later = () => Promise.reject(new RetryLater({ afterMs: hour }));
  const { job } = await start(log, ({ step }) => step('ask', later, { tries: 2 }).catch(reasonOf));
  await log.advance(50 * minute);
  assert.is(await stateOf(job), 'retrying');
  await log.advance(10 * minute);
  assert.is(await resultOf(job), 'RetryLater');
});

// ------------------------------------------------------------------------------------------------------- children

test('a call fails for good if its id is taken or its child is cancelled', async (log) => {
  const children = log.queue('children');
  await children.add('stranger', { id: 'taken' });
  const { job } = await start(log, ({ call }) =>
    Promise.all(['taken', 'free'].map((id) => call(id, children, 'child', { id }).catch(reasonOf))),
  );
  await children.job('free').cancel();
  await log.advance(0);
  assert.equal(await resultOf(job), ['JobExists', 'JobCancelled']);
  assert.equal(
    (await all(children.jobs({ state: 'waiting' }))).map(({ value }) => value),
    ['stranger'],
  );
});

for (const days of [0, 3])
  test(`a parent that has died of a child goes on once both are replayed, ${days} days later`, async (log) => {
    const effects = new Effects();
    const children = log.queue<string>('children');
    children.work(({ value }) => effects.of(value, value, Number(value === 'b'))(), { tries: 1 });
    const { queue, job } = await start(log, ({ callAll }) => callAll('all', children, [...'abc']));
    await log.advance(days * day);
    assert.match(await deathOf(job), 'b is down');
    assert.equal([await children.retry({ state: 'dead' }), await queue.retry({ state: 'dead' })], [1, 1]);
    await log.advance(0);
    assert.equal([await resultOf(job), effects.names.sort().join('')], [[...'abc'], 'abbc']);
  });

test('a failure that the parent has compensated stands, even if the child is replayed and succeeds', async (log) => {
  const effects = new Effects();
  const children = log.queue('children');
  children.work(effects.of('print', 'printed', 1), { tries: 1 });
  const { job } = await start(log, async ({ call, step, sleep }) => {
    const outcome = await call('print', children, null).catch(() => step('refund', () => 'refunded'));
    await sleep('pause', { afterMs: hour });
    return outcome;
  });
  await children.retry({ state: 'dead' });
  await log.advance(hour);
  assert.equal([await resultOf(job), await countsOf(children)], ['refunded', { done: 1 }]);
});

test('a parent of more children than fit in one write runs twice, and gets their results in order', async (log) => {
  const values = Array.from({ length: 250 }, (_, i) => i);
  const children = log.queue<number, number>('children');
  children.work(({ value }) => -value - 1);
  const started = await start(log, ({ callAll }) => callAll('all', children, values));
  assert.equal([await resultOf(started.job), started.runs], [values.map((value) => -value - 1), 2]);
});

test('cancelling a parent cancels its children and theirs, except for a detached one', async (log) => {
  const children = stepQueue<string>(log, 'children');
  children.work(({ value, call, sleep }) =>
    value === 'middle' ? call('below', children, 'leaf') : sleep('pause', { afterMs: hour }),
  );
  const { job } = await start(log, ({ call, callAll }) =>
    Promise.all([
      callAll('bound', children, ['middle', 'leaf']),
      call('delayed', children, 'leaf', { afterMs: hour, sequence: 's' }),
      call('free', children, 'leaf', { id: 'free', detached: true }),
    ]),
  );
  await job.cancel();
  await log.advance(3 * hour);
  assert.equal([await countsOf(children), await stateOf(children.job('free'))], [{ done: 1, cancelled: 4 }, 'done']);
});

test('a handler can catch the invalid value of a child, and does so again in each later run', async (log) => {
  const children = log.queue('children');
  const { job } = await start(log, async ({ call, callAll, sleep }) => {
    const reasons = [
      await call('one', children, Number.NaN).catch(reasonOf),
      await callAll('all', children, [1n, 2]).catch(reasonOf),
    ];
    await sleep('pause', { afterMs: hour });
    return reasons;
  });
  await log.advance(hour);
  assert.equal([await resultOf(job), await countsOf(children)], [['TypeError', 'TypeError'], {}]);
});

test('a child that has lost a race against a sleep goes on after its parent is done', async (log) => {
  const children = log.queue('children');
  children.work(() => 'late');
  const { job } = await start(log, ({ call, sleep }) =>
    Promise.race([call('slow', children, null, { afterMs: 2 * hour }), sleep('patience', { afterMs: hour })]),
  );
  await log.advance(3 * hour);
  assert.equal([await resultOf(job), await countsOf(children)], [undefined, { done: 1 }]);
});

test("a child in its parent's sequence makes the parent dead, instead of waiting for ever", async (log) => {
  const { job } = await start(
    log,
    ({ call }) => call('twin', log.queue('q'), 1, { sequence: 's' }),
    {},
    { sequence: 's' },
  );
  assert.match(await deathOf(job), "parent's sequence");
});

Rules.run();
