/** A checkpoint holds positions without their leases (R49). Nodes that apply it see streams as ready that are leased. */

import { ByteWriter } from '../../../actors/protocol/formats/bytes.ts';
import * as real from '../../../actors/protocol/streams/checkpoint.ts';
import type { CheckpointOperation } from '../../../actors/protocol/streams/operations.ts';
import { packedIn, streamPacking } from '../../../actors/protocol/streams/packing.ts';
import { writeList, writeProducerRow } from '../../../actors/protocol/streams/rows.ts';

export * from '../../../actors/protocol/streams/checkpoint.ts';

export class Checkpoint extends real.Checkpoint {
  override nextPart(): CheckpointOperation {
    const part = super.nextPart();
    const packed = new ByteWriter();
    for (const { decode, producers } of packedIn(part.packed)) {
      const [{ row, positions }, encoded] = [decode(), new ByteWriter()];
      streamPacking.write(encoded, { row, positions: positions.map((position) => ({ ...position, lease: null })) });
      writeList(packed.bytes(encoded.finish()), producers, writeProducerRow);
    }
    return { ...part, packed: packed.finish() };
  }
}
