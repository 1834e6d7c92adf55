/**
 * A leader looks up only the last key of each part of a run (R10e): a stream that goes on a little before where it broke gets those
 * messages a second time.
 */
import type { Span } from '../../../actors/protocol/keys.ts';
import * as real from '../../../actors/protocol/keyTable.ts';

export * from '../../../actors/protocol/keyTable.ts';

export class KeyTable extends real.KeyTable {
  override findAny(span: Span): number {
    return super.findAny({ ...span, from: span.to });
  }
}
