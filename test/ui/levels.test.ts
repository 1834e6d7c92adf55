import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ListedStream } from '../../client/types.ts';
import { nextRow, type Row, rateOf, rootsOf, stepTowards } from '../../ui/messages/levels.ts';

const Levels = suite('the levels of the stream tree');

Levels('a rate is unknown for a new entry, and after a deletion', () => {
  const folder = (streams: number, messages: number) => ({ folder: 'a/', streams, messages, bytes: 10 * messages });
  const stream = (id: number, messages: number) => ({ stream: 'a', id, messages, bytes: messages }) as ListedStream;
  assert.is(rateOf(folder(2, 10), folder(3, 16), 2000), 3);
  assert.is(rateOf(stream(1, 10), stream(1, 10), 2000), 0);
  assert.is(rateOf(undefined, folder(2, 10), 2000), undefined);
  assert.is(rateOf(folder(2, 10), folder(2, 4), 2000), undefined);
  assert.is(rateOf(folder(2, 10), folder(1, 12), 2000), undefined);
  assert.is(rateOf(stream(1, 10), stream(7, 12), 2000), undefined);
});

Levels('messages that a listing finds soon after another count towards the next rate', () => {
  const listed = (before: Row | undefined, messages: number, at: number) =>
    nextRow(before, { folder: 'a/', streams: 1, messages, bytes: messages }, at, 10_000);
  const idle = listed(listed(undefined, 10, 0), 10, 2000);
  const soon = listed(idle, 16, 2500);
  assert.equal([idle.rate, soon.rate, soon.entry.messages], [0, 0, 16]);
  assert.is(listed(soon, 16, 4000).rate, 3);
  assert.is(listed(soon, 16, 12_000).rate, undefined);
});

Levels('only prefixes that the token may read are listed, and none of them twice', () => {
  const readable = ['orders/eu/', 'orders/', 'chat', 'chat'];
  assert.equal(rootsOf(readable, ''), ['chat', 'orders/']);
  assert.equal(rootsOf(readable, 'or'), ['orders/']);
  assert.equal(rootsOf(readable, 'orders/eu/1'), ['orders/eu/1']);
  assert.equal(rootsOf(readable, 'secrets'), []);
  assert.equal(rootsOf([''], 'secrets'), ['secrets']);
});

Levels('the way to a stream leads through its folders', () => {
  const steps = ['', 'a', 'a/', 'a/b/', 'b'].map((prefix) => stepTowards('a/b/c', prefix));
  assert.equal(steps, ['a/', 'a/', 'a/b/', 'a/b/c', undefined]);
});

Levels.run();
