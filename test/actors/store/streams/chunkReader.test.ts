import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ChunkReader, type ChunksOutcome } from '../../../../actors/store/streams/chunkReader.ts';
import { entryAt, SegmentIndex } from '../../../../database/reading/segmentIndex.ts';
import { historyOf, type Stream } from '../../../fuzz/indexDraws.ts';

const pieceBytes = 64 * 1024;

/** A segment with 100 streams of two writes each. The first writes are at its start, and the second ones at `secondOffset`. */
function aSegment(secondOffset: number) {
  const appends = Array.from({ length: 100 }, (_, name) => [name, 1] as const);
  const { parts, streams } = historyOf([[appends, appends]]);
  const file = Buffer.alloc(4 * pieceBytes);
  const index = new SegmentIndex();
  for (const [i, batch] of parts[0]!.entries()) {
    batch.bytes.copy(file, i * secondOffset);
    index.add(batch, i * secondOffset);
  }
  const readOffsets: number[] = [];
  const reader = new ChunkReader(({ offset }, bytes, done) => {
    readOffsets.push(offset);
    done({ ok: true, value: Buffer.from(file.subarray(offset, offset + bytes)) });
  }, 0);
  const read = ({ id }: Stream): ChunksOutcome | undefined => {
    const entries = [0, 1].map((i) => entryAt(index.find(id)!, i, 1));
    let result: ChunksOutcome | undefined;
    reader.read(entries, (outcome) => {
      result = outcome;
    });
    return result;
  };
  return { streams, file, read, readOffsets };
}

const Reader = suite('stream chunk reader');

Reader('neighbouring streams with two writes share their disk reads', () => {
  const { streams, read, readOffsets } = aSegment(2 * pieceBytes);
  for (const stream of streams) assert.equal(read(stream), { kind: 'chunks', chunks: stream.chunks });
  assert.equal(readOffsets, [0, 2 * pieceBytes]);
});

Reader('returns each write once if the second crosses the end of a piece', () => {
  const { streams, read, readOffsets } = aSegment(2 * pieceBytes - 1_000);
  for (const stream of streams) assert.equal(read(stream), { kind: 'chunks', chunks: stream.chunks });
  assert.ok(readOffsets.some((offset) => offset % pieceBytes !== 0));
});

Reader('reports damage to the second write', () => {
  const { streams, file, read } = aSegment(2 * pieceBytes);
  file.fill(0, 2 * pieceBytes);
  assert.is(read(streams[0]!)?.kind, 'damaged');
});

Reader.run();
