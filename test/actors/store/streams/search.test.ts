/** What it costs to find a stream's messages, and what a trim does to a search. The fuzzer of index files checks what is found. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Disk } from '../../../../actors/ports.ts';
import { Exchanges } from '../../../../actors/store/segments/exchanges.ts';
import type { SegmentReader } from '../../../../actors/store/segments/reader.ts';
import { IndexFiles } from '../../../../actors/store/streams/indexFiles.ts';
import { search } from '../../../../actors/store/streams/search.ts';
import { StreamStore } from '../../../../actors/store/streams/streamStore.ts';
import { SegmentIndex } from '../../../../database/reading/segmentIndex.ts';
import { memoryDisk } from '../../../../storage/memoryDisk.ts';
import { historyOf } from '../../../fuzz/indexDraws.ts';

const Search = suite('the search for a stream');

Search('looks at no segment that is older than the stream', () => {
  const visited: number[] = [];
  const placeOf = (time: number): number => Math.floor(time / 100);
  search(
    { id: 910, after: 0, tail: 911, maxBytes: 1 },
    placeOf,
    (at, _id, take) => take(visited.push(at), undefined),
    () => {},
  );
  assert.equal(visited, [9]);
});

Search('reads a backlog of 3,000 streams from a closed segment with a few calls to the disk', async () => {
  const { parts, streams } = historyOf([Array.from({ length: 3_000 }, (_, stream) => [[stream, 1] as const])]);
  const index = new SegmentIndex();
  let bytes = Buffer.alloc(0);
  for (const batch of parts.flat()) {
    index.add(batch, bytes.length);
    bytes = Buffer.concat([bytes, batch.bytes]);
  }
  const bounds = { header: 1, next: 2, stamp: 0 };
  const memory = memoryDisk();
  await new Promise((resolve) => new IndexFiles(memory).write(0, index.encode(bounds), resolve));

  let calls = 0;
  const open: Disk['open'] = (name, done) => {
    calls++;
    memory.open(name, done);
  };
  const readBytes: SegmentReader['readBytes'] = ({ offset }, length, done) => {
    calls++;
    setImmediate(done, { ok: true, value: bytes.subarray(offset, offset + length) });
  };
  const access = {
    reader: { readBytes } as SegmentReader,
    exchanges: new Exchanges(),
    isTrimmed: () => false,
    buildIndex: assert.unreachable,
  };
  const store = new StreamStore({ ...memory, open }, 0, access as never);
  store.index.adopt(0, index.from, bounds);
  const reads = streams.map(
    ({ id, tail }) => new Promise((done) => store.read({ id, after: 0, tail, maxBytes: 1 }, done)),
  );
  assert.equal(
    await Promise.all(reads),
    streams.map(({ chunks }) => ({ kind: 'chunks', chunks })),
  );
  assert.ok(calls < 30, `${calls} calls`);
});

Search('finds the messages if a trim deletes an earlier segment while the search looks at it', async () => {
  const { parts, streams } = historyOf([[[[0, 1]], [[1, 1]]], [[[0, 1]]]]);
  const [trimmed, kept] = [parts[0]![0]!, parts[1]![0]!];
  const { id, tail, chunks } = streams[0]!;
  let firstKept = 1;
  const store = new StreamStore(memoryDisk(), 2 ** 20, {
    reader: {} as SegmentReader,
    exchanges: new Exchanges(),
    isTrimmed: (segment) => segment < firstKept,
    buildIndex: (_, done) => setImmediate(done, null),
  });
  store.index.adopt(1, trimmed.baseLamport, { header: 1, next: 2, stamp: 0 });
  store.written(kept, { segment: 2, offset: 0 });
  store.index.commitTo(kept.endIndex);

  const read = new Promise((done) => store.read({ id, after: id + 1, tail, maxBytes: 1 }, done));
  firstKept = 2;
  store.index.dropBefore(firstKept);
  assert.equal(await read, { kind: 'chunks', chunks: chunks.slice(1) });
});

Search(
  'finds the first writes of neighbours, up to one that the segment lacks, has in another form, or has no room for',
  () => {
    const tailsOf = (neighbours: number[], maxBytes = 100): number[] => {
      const tails: Record<number, number> = { 1: 2, 3: 4, 5: 6, 7: 9 };
      let found: number[] = [];
      search(
        { id: 1, after: 1, tail: 2, maxBytes, neighbours },
        () => 0,
        (_at, id, take) => take(0, tails[id] ? { previous: 0, numbers: [tails[id], 10 * id, 10, 0] } : undefined),
        (entries) => (found = entries.map(({ tail }) => tail)),
      );
      return found;
    };
    assert.equal(
      [tailsOf([3, 5]), tailsOf([3, 4, 5]), tailsOf([5, 7]), tailsOf([3, 5], 20)],
      [
        [2, 4, 6],
        [2, 4],
        [2, 6],
        [2, 4],
      ],
    );
  },
);

Search.run();
