/** Each torture check (T1, T4 to T9) flags a history that violates it, and accepts one that does not. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { append, done, notDone } from '../history/example.ts';
import type { Append, FaultWindow } from '../history/history.ts';
import { now } from '../support/loadClient.ts';
import {
  graceMs,
  judgeAnswers,
  judgeCounters,
  judgeDeadlines,
  judgePromises,
  judgeRestart,
  judgeSilence,
  judgeStreamUse,
  lateMsMax,
  silentMsMax,
} from './accounts.ts';
import { Recorder, streamCallKinds } from './recorder.ts';

const Accounts = suite('the final checks of a torture run');

const line = (id: number, content: string): string =>
  JSON.stringify({ id, content, lamport_timestamp: id + 10, node_id: 1, seen: 0 });
const log = (recorder: Recorder, ...lines: readonly string[]) => recorder.ndjson(Buffer.from(lines.join('\n')));

Accounts('T1: detects a message that is lost, changed or moved on any node after the restart', () => {
  const recorder = new Recorder();
  const [a, b, c] = [line(1, 'a'), line(2, 'b'), line(3, 'c')];
  const before = new Map([1, 2, 3].map((id) => [id, log(recorder, a, b, c)]));
  const judged = (...lines: readonly string[]) =>
    judgeRestart(before, new Map(before).set(2, log(recorder, ...lines))).map(
      ({ invariant, words }) => `${invariant}: ${words}`,
    );
  assert.equal(judged(a, b, c), []);
  assert.equal(judged(a, b, c, line(4, 'new')), []);
  assert.equal(judged(a, b), ['T1: node 2 has lost or changed message 3']);
  assert.equal(judged(a, line(2, 'B'), c), ['T1: node 2 has lost or changed message 2']);
  assert.equal(judged(b, a, c), ['T1: node 2 has lost or changed message 1']);
  assert.equal(judged(), ['T1: node 2 has lost or changed message 1']);
  assert.is(judgeRestart(before, new Map()).length, 3);
});

Accounts('T4: reports causality violations that a node counted itself', () => {
  assert.equal(judgeCounters(0), []);
  assert.equal(judgeCounters(2), [{ invariant: 'T4', words: 'a node counted 2 causality violations' }]);
});

Accounts('T5: reports up to ten responses that the API does not allow', () => {
  const recorder = new Recorder();
  assert.equal(judgeAnswers(recorder.complaints), []);
  recorder.message({ id: 1, content: 5 });
  assert.match(judgeAnswers(recorder.complaints)[0]?.words ?? '', 'malformed message: {"id":1,"content":5}');
  for (let i = 0; i < 30; i++) recorder.complain('more');
  assert.is(judgeAnswers(recorder.complaints).length, 10);
});

Accounts('T6: reports a long period without an acknowledged write outside of faults', () => {
  const write = (at: number, more: Partial<Append> = {}): Append =>
    append(1, [at, at], `at-${at}`, { outcome: done(1), ...more });
  const fault = (beganAt: number, endedAt: number): FaultWindow => ({ name: 'kill', beganAt, endedAt });
  const endedAt = silentMsMax + 20_000;
  const judged = (events: readonly Append[], faults: readonly FaultWindow[] = []) =>
    judgeSilence({ events, faults }, 0, endedAt).map(({ invariant, words }) => `${invariant}: ${words}`);
  const silence = [write(10_000), write(10_001 + silentMsMax), write(endedAt)];
  const words = 'T6: no write was acknowledged for 45.0 s, starting at 10.0 s, although no fault was active';

  assert.equal(judged(silence), [words]);
  assert.equal(judged([...silence, write(30_000, { outcome: notDone })]), [words], 'a refusal is no acknowledgement');
  assert.equal(judged([...silence, write(30_000)]), []);
  assert.equal(judged(silence, [fault(9_000, 12_000)]), [], 'a part of it was a fault');
  assert.equal(judged(silence, [fault(2_000, 10_000 - graceMs)]), [words], 'the fault was over');
  // The cluster never recovered before the clients stopped.
  assert.is(judged([write(1_000)], [fault(1_000, 2_000)]).length, 1);
});

Accounts('T7: reports a message that was acknowledged without an id and is lost or out of order', () => {
  const recorder = new Recorder();
  const logs = new Map([[1, log(recorder, line(1, 'a'), line(2, 'b'), line(3, 'c'))]]);
  const judged = (...texts: readonly string[]) =>
    judgePromises([{ by: 'client 9', texts }], logs).map(({ invariant, words }) => `${invariant}: ${words}`);
  assert.equal(judged(), []);
  assert.equal(judged('a', 'c'), []);
  assert.equal(judged('a', 'd', 'c'), ['T7: d was acknowledged to client 9, but is not in the log']);
  assert.equal(judged('c', 'b'), ['T7: b was acknowledged to client 9, but comes before c, which was sent first']);
  const afterFailure = (...texts: readonly string[]) =>
    judgePromises([{ by: 'client 9', texts, mayBeReordered: true }], logs);
  assert.equal(afterFailure('c', 'b'), []);
  assert.is(afterFailure('c', 'd').length, 1, 'a failed write does not excuse a loss');
});

Accounts('T8: reports a call that ends long after its deadline, whatever its outcome', () => {
  const recorder = new Recorder();
  const took = (ms: number, withinMs?: number) => {
    recorder.calls.length = 0;
    recorder.call('libraryWrite', 0, now() - ms, 'unknown', 'TIMEOUT', withinMs);
    return judgeDeadlines(recorder.calls).map(({ invariant, words }) => `${invariant}: ${words}`);
  };
  assert.equal(took(100_000), [], 'it had none');
  assert.equal(took(lateMsMax, 500), []);
  assert.equal(took(lateMsMax + 600, 500), [
    'T8: libraryWrite had a deadline of 0.5 s but took 10.6 s: unknown TIMEOUT',
  ]);
});

Accounts('T9: reports each kind of stream call that never succeeded, and a run without a lost race', () => {
  const recorder = new Recorder();
  const judged = () => judgeStreamUse(recorder.calls).map(({ invariant, words }) => `${invariant}: ${words}`);
  assert.is(judged().length, streamCallKinds.length + 1);
  for (const kind of streamCallKinds) recorder.call(kind, 0, now(), kind === 'producer' ? 'unknown' : 'acknowledged');
  assert.equal(judged(), ['T9: no call of the kind producer succeeded', 'T9: no conditional append lost a race']);
  recorder.call('producer', 1, now(), 'acknowledged');
  recorder.call('conditional', 0, now(), 'refused', 'OFFSET_CONFLICT');
  assert.equal(judged(), []);
});

Accounts.run();
