import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { RangeResult } from '../../../actors/facade.ts';
import { type ReadRange, readMany } from '../../../actors/reads/manyRanges.ts';
import { rangeOfFirst } from '../../../database/reading/reading.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';

const ManyRanges = suite('reading many ranges');

const rangesUpTo = (count: number) =>
  Array.from({ length: count }, (_, id) => ({ id, after: 0, tail: 1, maxBytes: 1 }));
const tenBytesOf = (id: number): RangeResult => [
  { at: id, previous: 0, earlier: 0, messages: [Buffer.alloc(10)], time: 0 },
];

ManyRanges('yields the results in the order of the ranges, although the reads end in another', () => {
  const replies: (() => void)[] = [];
  const read: ReadRange = ({ id }, reply) => void replies.push(() => reply(tenBytesOf(id)));
  const calls: unknown[] = [];
  readMany(read, rangesUpTo(6), 1000, (results) => calls.push(results));
  while (replies.length > 0) replies.pop()?.();
  assert.equal(calls, [[0, 1, 2, 3, 4, 5].map(tenBytesOf)]);
});

ManyRanges('begins no further read once it has found enough bytes', () => {
  const calls: unknown[] = [];
  const read: ReadRange = ({ id }, reply) => reply(tenBytesOf(id));
  readMany(read, rangesUpTo(100), 25, (results) => calls.push(results));
  assert.equal(calls, [[0, 1, 2].map(tenBytesOf)]);
});

const firstWrites = Array.from({ length: 20 }, (_, i) => rangeOfFirst(2 * i + 1));

ManyRanges('reads the first writes of many streams at once, and yields as many as that has found', () => {
  const calls: unknown[] = [];
  const read: ReadRange = ({ id, neighbours = [] }, reply) =>
    reply([id, ...neighbours.slice(0, 17)].flatMap((each) => tenBytesOf(each) as StreamChunk[]));
  readMany(read, firstWrites, 1000, (results) => calls.push(results));
  assert.equal(calls, [firstWrites.slice(0, 18).map(({ id }) => tenBytesOf(id))]);
});

ManyRanges('reads each range alone if they turn out to be parts of copies', () => {
  const calls: unknown[] = [];
  const read: ReadRange = ({ id }, reply) => reply(tenBytesOf(id + 1000));
  readMany(read, firstWrites, 1000, (results) => calls.push(results));
  assert.equal(calls, [firstWrites.map(({ id }) => tenBytesOf(id + 1000))]);
});

ManyRanges.run();
