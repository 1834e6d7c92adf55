/** `emit` and `follow`, for plain jobs and jobs with steps. The library's simulation tests them under faults. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Job, type JobEvent, PermanentFailure } from '../../../client/node.ts';
import { type RunningStep, stepQueue } from '../../../client/steps/index.ts';
import { outputLimits } from '../../../database/schema/outputEntries.ts';
import { deathOf, gate, minute, start } from '../steps/jobs.ts';
import { queueTests } from './queues.ts';

const Output = suite('the output of a job');
const test = queueTests(Output);

/** An event as `PATH:VALUE`, or with its type in place of the value. */
function formatEvent(event: JobEvent): string {
  if (event.type === 'end') return event.status.state;
  if (event.type === 'progress') return `progress ${event.value}`;
  const path = event.type === 'truncated' ? [] : [event.step ?? [], event.substeps ?? []].flat();
  return `${path.join('/')}:${event.type === 'output' ? event.value : event.type}`;
}
const eventsOf = (job: Job<unknown>, after?: string): Promise<string[]> =>
  Array.fromAsync(job.follow({ after }), formatEvent);

test('a follower that is there before the first worker gets each event as it comes, and can resume', async (log) => {
  const queue = log.queue('q');
  const job = await queue.add(1);
  const events = job.follow()[Symbol.asyncIterator]();
  const first = events.next();
  const { opened, open } = gate();
  queue.work(async ({ emit, progress }) => {
    emit({ token: 'a' });
    await opened;
    await progress(50);
    emit('b');
    return 7;
  });
  const { offset, ...event } = (await first).value;
  assert.equal(event, { type: 'output', value: { token: 'a' } });
  open();
  const rest = await Array.fromAsync({ [Symbol.asyncIterator]: () => events });
  assert.equal(rest.map(formatEvent), ['progress 50', ':b', 'done']);
  assert.equal(rest.at(-1), { type: 'end', status: { state: 'done', result: 7 } });
  assert.equal(await eventsOf(job, offset), ['progress 50', ':b', 'done']);
});

test('each further try and each replay begins with a reset, also if it emits nothing', async (log) => {
  const queue = log.queue('q');
  let tries = 0;
  queue.work(
    ({ emit }) => {
      if (++tries === 3) return;
      emit(tries);
      throw new Error('no');
    },
    { tries: 2, backoffMs: 0 },
  );
  const job = await queue.add(1);
  assert.equal(await eventsOf(job), [':1', ':reset', ':2', 'dead']);
  await queue.retry({ state: 'dead' });
  assert.equal(await eventsOf(job), [':1', ':reset', ':2', ':reset', 'done']);
});

test('a replay of steps emits nothing, and only a step that has emitted is reset', async (log) => {
  let tries = 0;
  const { job, send } = await start(log, async ({ step, waitFor }) => {
    await step('plan', ({ emit }) => emit('p'));
    await waitFor('go', 'go');
    await step('answer', ({ emit }) => {
      if (++tries > 1) emit(tries);
      if (tries < 3) throw new Error('no');
    });
  });
  await send('go');
  assert.equal(await eventsOf(job), ['plan:p', 'answer:2', 'answer:reset', 'answer:3', 'done']);
});

test('what a try emits after its timeout or its end is dropped', async (log) => {
  const queue = stepQueue(log, 'q');
  const [secondTry, emitted] = [gate(), gate()];
  let tries = 0;
  let emitLate: (value: unknown) => void;
  const answer = async ({ emit }: RunningStep): Promise<void> => {
    emit(++tries);
    if (tries > 1) {
      emitLate = emit;
      secondTry.open();
      return emitted.opened;
    }
    await secondTry.opened;
    emit('timed out');
    emitted.open();
  };
  queue.work(
    async ({ step }) => {
      await step('a', answer, { handlerMs: tries === 0 ? 1 : minute });
      await step('b', () => emitLate('ended'));
    },
    { backoffMs: 0 },
  );
  assert.equal(await eventsOf(await queue.add(1)), ['a:1', 'a:reset', 'a:2', 'done']);
});

test('a restart keeps the output, and resets it', async (log) => {
  const { job } = await start(log, async ({ value, step, restart }) => {
    await step('say', ({ emit }) => emit(value));
    if (value === 'input') return restart('again');
  });
  assert.equal(await eventsOf(job), ['say:input', ':reset', 'say:again', 'done']);
});

test('a call relays the output and the resets of its descendants under its name', async (log) => {
  const models = log.queue<string>('models');
  models.work(
    ({ value, emit, failures }) => {
      emit(value);
      if (value === 'x' && failures === 0) throw new Error('no');
    },
    { backoffMs: 0 },
  );
  const agents = stepQueue(log, 'agents');
  agents.work(async ({ step, call }) => {
    await step('think', ({ emit }) => emit('t'));
    await call('ask', models, 'y', { relay: true });
  });
  const { job } = await start(log, async ({ call }) => {
    await call('plain', models, 'x', { relay: true });
    await call('silent', models, 'z');
    await call('agent', agents, 1, { relay: true });
  });
  assert.equal(await eventsOf(job), ['plain:x', 'plain:reset', 'plain:x', 'agent/think:t', 'agent/ask:y', 'done']);
});

test('the output of a failed step or call is reset if the job goes on, and stays if it dies', async (log) => {
  const failAfter = ({ emit }: { emit(value: unknown): void }) => {
    emit('half');
    throw new PermanentFailure('cut');
  };
  const models = log.queue('models');
  models.work(failAfter);
  const { job } = await start(log, async ({ step, call }) => {
    await step('first', failAfter).catch(() => {});
    await call('second', models, 1, { relay: true }).catch(() => {});
    await step('third', failAfter);
  });
  assert.equal(await eventsOf(job), ['first:half', 'first:reset', 'second:half', 'second:reset', 'third:half', 'dead']);
});

test('a detached child no longer relays once its parent has restarted', async (log) => {
  const models = log.queue('models');
  const { job, send } = await start(log, async ({ value, step, call, waitFor, restart }) => {
    if (value === 'again') return waitFor('end', 'end');
    await step('say', ({ emit }) => emit(1));
    await Promise.race([call('ask', models, 1, { id: 'child', relay: true, detached: true }), waitFor('go', 'go')]);
    return restart('again');
  });
  await send('go');
  models.work(({ emit }) => emit('late'));
  await models.job('child').result();
  await send('end');
  assert.equal(await eventsOf(job), ['say:1', ':reset', 'done']);
});

test('a relay beyond the limit fails its call', async (log) => {
  const queue = stepQueue<number>(log, 'q');
  queue.work(({ value, call }) => call('deeper', queue, value + 1, { relay: true, id: `${value + 1}` }));
  await (await queue.add(0, { id: '0' })).result().catch(() => {});
  assert.match(await deathOf(queue.job(`${outputLimits.relays}`)), 'at most 3 calls in a row');
});

test('one event ends the output at its limit, and a new try has room again', async (log) => {
  const queue = log.queue('q');
  queue.work(
    ({ emit }) => {
      for (let i = 0; i < 100; i++) emit('x'.repeat(outputLimits.valueBytes - 2));
      throw new PermanentFailure('no');
    },
    { backoffMs: 0 },
  );
  const job = await queue.add(1);
  const events = await Array.fromAsync(job.follow());
  assert.equal(
    events.map(({ type }) => type),
    [...Array(outputLimits.bytes / outputLimits.valueBytes).fill('output'), 'truncated', 'end'],
  );
  await queue.retry({ state: 'dead' });
  const again = await Array.fromAsync(job.follow({ after: events.at(-2)?.offset }), ({ type }) => type);
  assert.equal(again, ['reset', ...events.map(({ type }) => type)]);
});

test('the reset of a step gets through a full output, and through that of the parent', async (log) => {
  const agents = stepQueue(log, 'agents');
  let tries = 0;
  agents.work(
    ({ step }) =>
      step('s', ({ emit }) => {
        for (let i = 0; i < 100; i++) emit('x'.repeat(outputLimits.valueBytes - 2));
        if (++tries === 1) throw new Error('no');
      }),
    { backoffMs: 0 },
  );
  const { job } = await start(log, ({ call }) => call('c', agents, 1, { relay: true }));
  assert.equal((await eventsOf(job)).slice(-3), [':truncated', 'c/s:reset', 'done']);
  const [child] = await Array.fromAsync(agents.jobs());
  assert.equal((await eventsOf(agents.job(child?.id ?? ''))).slice(-3), [':truncated', 's:reset', 'done']);
});

test('emit refuses what JSON cannot store, and a value that is too large', async (log) => {
  const queue = log.queue('q');
  queue.work(({ emit }) => {
    assert.throws(() => emit(new Map()), /the emitted value is of the type Map/);
    assert.throws(() => emit(undefined), /emit takes a value/);
    assert.throws(() => emit('x'.repeat(outputLimits.valueBytes)), /at most 256 KiB/);
  });
  assert.equal(await eventsOf(await queue.add(1)), ['done']);
});

test('the output is deleted with its job, and a follower of an earlier job with that id is reset', async (log) => {
  const queue = log.queue('q', { keepFinished: { seconds: 60 } });
  queue.work(({ value, emit }) => emit(value));
  const [first] = await Array.fromAsync((await queue.add('old', { id: 'a' })).follow());
  await log.advance(10 * minute);
  assert.equal(await log.listStreams({ prefix: 'jobs/' }), []);
  assert.is(await eventsOf(queue.job('a')).catch(({ code }) => code), 'JOB_NOT_FOUND');
  assert.equal(await eventsOf(await queue.add('new', { id: 'a' }), first?.offset), [':reset', ':new', 'done']);
});

test('a cancellation ends the events', async (log) => {
  const job = await log.queue('q').add(1);
  const events = eventsOf(job);
  await job.cancel();
  assert.equal(await events, ['cancelled']);
});

Output.run();
