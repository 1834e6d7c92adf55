/** A record of 0.10.0 knows an invocation only by its name, which is its position. These tests need no node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyStateMachine, fromPromise, setup } from 'xstate';
import { causeOf } from '../../../client/workflows/instance.ts';
import { matchType, outcomeTypeOf, startType } from '../../../client/workflows/messages.ts';
import { Stream } from './deploys/stream.ts';

const OldRecords = suite('workflows: invocations in records of 0.10.0');

const own = { src: 'charge', onDone: 'paid' };
const rival = { src: 'charge' };
const inDoubt = /cannot be told from others/;

const invoking = (invoke: readonly object[], actor = 'charge'): AnyStateMachine =>
  setup({ actors: { [actor]: fromPromise(async () => {}) } }).createMachine({
    initial: 'open',
    states: { open: { invoke, entry: () => {} }, paid: {} },
  } as object);

function end(stream: Stream, kind: 'action' | 'actor', index = 0): unknown {
  const effect = stream.recorded.actors.flatMap(({ effects }) => effects).filter((each) => each.kind === kind)[index]!;
  stream.append({ type: outcomeTypeOf(effect), cause: causeOf(stream.recorded, effect) }, 0);
  return stream.recorded.actors[0]?.state;
}

/** `ended` is the index of an invocation that has ended in the old records. */
function deployed(before: readonly object[], after: readonly object[], ended?: number): Stream {
  const stream = new Stream();
  stream.handTo(invoking(before));
  stream.append({ type: startType, run: 'run*', version: 'v1' }, 0);
  if (ended !== undefined) end(stream, 'actor', ended);
  stream.makeRecordsOld();
  stream.handTo(invoking(after));
  // This writes a record at which the next reader begins, without having looked at the invocations.
  end(stream, 'action');
  stream.handTo(invoking(after));
  return stream;
}

OldRecords('an instance goes on if the other invocation of the same actor has ended', () => {
  assert.is(end(deployed([own, rival], [own, rival], 1), 'actor'), 'paid');
});

OldRecords('it waits if the other one is new, and may have taken the position', () => {
  const stream = deployed([rival], [own, rival]);
  assert.throws(() => end(stream, 'actor'), inDoubt);
});

OldRecords('one that has ended does not stand in for one that was removed', () => {
  const named = { ...rival, id: 'deposit' };
  for (const before of [
    [own, rival],
    [rival, own],
    [own, named],
  ]) {
    const ended = 1 - before.indexOf(own);
    const stream = deployed(before, [before[ended]!], ended);
    assert.throws(() => end(stream, 'actor'), inDoubt);
  }
});

OldRecords('choosing the code of a renamed actor does not say which of its invocations is which', () => {
  const stream = deployed([own, rival], [own, rival]);
  stream.handTo(invoking([{ src: 'bill' }, { ...own, src: 'bill' }], 'bill'));
  assert.throws(
    () => stream.append({ type: matchType, choice: 'the pending actor charge: run the actor bill' }, 0),
    inDoubt,
  );
});

OldRecords.run();
