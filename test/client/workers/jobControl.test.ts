/** `RetryLater`, `PermanentFailure` and `group()`. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type * as errors from '../../../client/common/handlerErrors.ts';
import { type Delivery, PermanentFailure, RetryLater } from '../../../client/node.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { untilTrue } from '../../support/waiting.ts';
import { all, failureOf } from '../outcomes.ts';
import { copyTo, workerTests } from './workers.ts';

const Control = suite('client: job control');
const test = workerTests(Control);

Control('RetryLater rounds its wait, and refuses one that is too long or not a number', () => {
  const waits = [-1, 0.5, 30 * 86_400_000].map((afterMs) => new RetryLater({ afterMs }).afterMs);
  assert.equal(waits, [0, 1, 30 * 86_400_000]);
  assert.throws(() => new RetryLater({ afterMs: 31 * 86_400_000 }), /at most 30 days/);
  assert.throws(() => new RetryLater({ afterMs: '5' as never }), /not the string "5"/);
  assert.throws(() => new RetryLater({ afterMs: Number('soon') }), /afterMs must be a number/);
});

test('subclasses with other names count, also those of another copy of the library', async (world) => {
  const { log, sent } = world;
  const copy: typeof errors = await import(
    `${new URL('../../../client/common/handlerErrors.ts?copy', import.meta.url)}`
  );
  class Declined extends copy.PermanentFailure {
    override name = 'Declined';
  }
  class Throttled extends copy.RetryLater {
    override name = 'Throttled';
  }
  const thrown = [new Declined('no'), new Throttled({ afterMs: 3_600_000 })];
  await log.stream('subclasses').append([0, 1]);
  log.consume<number>('subclasses', { streams: 'subclasses' }, ({ value }) => Promise.reject(thrown[value]));
  await untilTrue('both failures', () => sent('fail').length === 2);
  const [first, second] = sent('fail').map(({ body }) => asRecord(body));
  assert.equal([copy.RetryLater === RetryLater, first?.permanent, second?.retry_after_ms], [false, true, 3_600_000]);
});

test('RetryLater keeps the earlier results and waits, until retry() ends the wait', async (world) => {
  const { log, sent, drained, values } = world;
  await log.stream('busy').append([1, 2]);
  log.consume('busy', { streams: 'busy', backoffMs: 0, maxBackoffMs: 5 }, (message) => {
    if (message.value === 2 && message.failures === 0) throw new RetryLater({ afterMs: 3_600_000, reason: 'HTTP 429' });
    return copyTo('busyOut')(message);
  });
  // The group does not exist until its worker has declared it.
  await untilTrue('the failure', () => sent('fail').length > 0);
  await untilTrue('the back-off', async () => (await log.describeGroup('busy')).backing_off === 1);
  const { max_backoff_ms, backoffs } = await log.describeGroup('busy');
  assert.equal([max_backoff_ms, backoffs[0]?.error, await values('busyOut')], [5, 'HTTP 429', [1]]);
  assert.is(asRecord(sent('fail')[0]?.body).retry_after_ms, 3_600_000);
  await log.group('busy').retry({ stream: 'busy' });
  await drained('busy');
  assert.equal(await values('busyOut'), [1, 2]);
});

test('PermanentFailure makes dead letters at once, which can be listed, discarded and replayed', async (world) => {
  const { log, drained } = world;
  await log.appendAll([
    { stream: 'gone/a', values: [1, 2] },
    { stream: 'gone/b', values: [Uint8Array.of(3)] },
  ]);
  const originals = await all(log.stream('gone/*').read());
  const seen: Delivery<unknown>[] = [];
  log.consume('gone', { streams: 'gone/*', backoffMs: 600_000 }, (message) => {
    seen.push(message);
    if (!message.replayed) throw new PermanentFailure('HTTP 410');
  });
  await drained('gone');
  const group = log.group('gone');
  const letters = (await all(group.deadLetters())).sort((a, b) => `${a.offset}`.localeCompare(`${b.offset}`));
  assert.equal(
    letters.map(({ letter: _, ...rest }) => rest),
    originals.map((message) => ({ ...message, failures: 1, error: 'HTTP 410' })),
  );
  assert.equal(await all(group.deadLetters({ stream: 'gone/b' })), letters.slice(2));
  assert.is((await failureOf(group.discard({ letter: undefined as never }))).code, 'PARAMETER_INVALID');
  const first = { letter: `${letters[0]?.letter}` };
  const counts = [await group.discard(first), await group.replay(first), await group.replay({ stream: 'gone/a' })];
  await untilTrue('the first replay', () => seen.length === 4);
  assert.equal([...counts, await group.replay(), await all(group.deadLetters())], [1, 0, 1, 1, []]);
  await untilTrue('the second replay', () => seen.length === 5);
  assert.equal(
    seen.slice(3).map(({ stream, offset, time, value }) => ({ stream, offset, time, value })),
    originals.slice(1),
  );
});

test('pauses and resumes a group, and one of its streams', async ({ log, sent, drained, values }) => {
  const group = log.group('held');
  assert.is((await failureOf(group.pause())).code, 'GROUP_NOT_FOUND');
  log.consume('held', { streams: 'held/*' }, copyTo('heldOut'));
  await untilTrue('a claim', () => sent('claim').length > 0);
  await group.pause();
  await log.appendAll(['a', 'b'].map((name) => ({ stream: `held/${name}`, values: [name] })));
  await group.pause({ stream: 'held/a' });
  const { paused, pauses, lag } = await log.describeGroup('held');
  assert.equal([paused, pauses?.map(({ stream }) => stream), lag], [true, ['held/a'], 2]);
  await group.resume();
  await untilTrue('the other stream', async () => (await log.describeGroup('held')).lag === 1);
  await group.resume({ stream: 'held/a' });
  await drained('held');
  assert.equal(await values('heldOut'), ['b', 'a']);
});

Control.run();
