/** The caches count the lengths of what they keep. That bounds their memory only if none of it is a view of something much larger. */
import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { chunksIn } from '../../../database/reading/entries.ts';
import { operationCodec } from '../../../database/schema/operations.ts';
import { type Batch, decodeBatch } from '../../../protocol/formats/batch.ts';
import { ByteWriter } from '../../../protocol/formats/bytes.ts';
import { decodeFrame, encodeFrame, type Received } from '../../../protocol/formats/frameCodec.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';

const Owned = suite('memory is owned by');

const epoch = e(1, 1);
const batch = aBatch(nothingBefore, epoch, [aWrite()]);
const withinLargeRead = (bytes: Buffer): Buffer => Buffer.concat([bytes], 1024 * 1024).subarray(0, bytes.length);

Owned('a batch that the leader encodes', () => {
  assert.is(batch.bytes.buffer.byteLength, batch.bytes.length);
});

Owned('a batch that a peer sends', () => {
  const frames = [
    { kind: 'append', epoch, previous: nothingBefore.end, commit: 0, readRound: 0, quiet: false, batch },
    { kind: 'data', epoch, after: nothingBefore.end, more: false, batch },
  ] as const;
  for (const sent of frames) {
    const { frame } = decodeFrame(withinLargeRead(encodeFrame(sent, 1))) as Received;
    assert.is((frame as typeof sent).batch.bytes.buffer.byteLength, batch.bytes.length, sent.kind);
  }
});

Owned('the copy of a batch that was read from a file', () => {
  const read = decodeBatch(withinLargeRead(batch.bytes)) as Batch;
  assert.is(read.copy().bytes.buffer.byteLength, batch.bytes.length);
});

Owned('the messages that a stream read returns', () => {
  const contents = operationCodec.encode([{ head: { kind: 'reply' }, messages: [Buffer.from('{}')] }]);
  const bytes = contents.reduce((out, content) => out.bytes(content), new ByteWriter()).finish();
  const chunks = chunksIn(withinLargeRead(bytes), { tail: 9, fileOffset: 0, bytes: bytes.length, crc: crc32(bytes) });
  assert.is(chunks !== 'malformed' && chunks[0]?.messages[0]?.buffer.byteLength, bytes.length);
});

Owned.run();
