/** A checkpoint holds positions without their leases (R49). Nodes that apply it see streams as ready that are leased. */

import type { CheckpointOperation } from '../../../database/schema/operations.ts';
import { packedIn, streamPacking } from '../../../database/schema/packing.ts';
import { producerRowLayout } from '../../../database/schema/rows.ts';
import * as real from '../../../database/table/checkpoint.ts';
import { ByteWriter, writeList } from '../../../protocol/formats/bytes.ts';

export * from '../../../database/table/checkpoint.ts';

export class Checkpoint extends real.Checkpoint {
  override nextPart(): CheckpointOperation {
    const part = super.nextPart();
    const packed = new ByteWriter();
    for (const { decode, producers } of packedIn(part.packed)) {
      const [{ row, positions }, encoded] = [decode(), new ByteWriter()];
      streamPacking.write(encoded, { row, positions: positions.map((position) => ({ ...position, lease: null })) });
      writeList(packed.bytes(encoded.finish()), producers, producerRowLayout.write);
    }
    return { ...part, packed: packed.finish() };
  }
}
