/**
 * Recovery trusts a record's header and does not verify the checksum of its content (R-D3). A write torn by a power cut is
 * accepted as complete.
 */

import { Batch } from '../../../protocol/formats/batch.ts';
import * as real from '../../../protocol/formats/record.ts';

export * from '../../../protocol/formats/record.ts';

export function decodeFrameBatch(bytes: Buffer, at: number, header: real.FrameHeader): Batch | null | real.Unreadable {
  const batch = real.decodeFrameBatch(bytes, at, header);
  if (batch !== 'malformed' || bytes.length < at + header.bytes) return batch;
  const begin = at + real.frameHeaderBytes;
  return new Batch(bytes.subarray(begin, begin + header.batchBytes));
}
