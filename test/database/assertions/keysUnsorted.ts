/** A seeded bug: a block expects each new key to come after all others, as generated ids do. */
import * as real from '../../../database/table/packed/block.ts';

export * from '../../../database/table/packed/block.ts';

export class Block extends real.Block {
  override rankOf(): number {
    return this.used;
  }
}
