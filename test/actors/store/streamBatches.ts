import { operationCodec } from '../../../database/schema/operations.ts';
import { type Batch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { encodeWrite, streamsMark } from '../../../protocol/formats/write.ts';
import { e } from '../../support/actorWorld.ts';
import type { StreamWorld } from '../../support/streamWorld.ts';

/** Encodes the newest write as a batch of its own. */
export function newestBatchOf(streams: StreamWorld): Batch {
  const { at, steps } = streams.log.at(-1)!;
  const contents = operationCodec.encode(steps);
  const count = contents.length;
  const tag = { origin: 1, boot: 1, n: at };
  const bytes = encodeWrite({ tag, stream: streamsMark, seen: 0, physicalSeconds: 1, contents });
  const header = { epoch: e(1, 1), type: 'streams', baseIndex: at, baseLamport: at, firstId: 1, count } as const;
  return encodeBatch(header, [{ bytes, tag, count }], null, 6);
}
