/**
 * A leader looks up only the last key of each part of a run (R10e). A stream that resumes slightly before the point where it
 * broke gets the overlapping messages appended twice.
 */
import type { Span } from '../../../protocol/dedup/keys.ts';
import * as real from '../../../protocol/dedup/keyTable.ts';

export * from '../../../protocol/dedup/keyTable.ts';

export class KeyTable extends real.KeyTable {
  override findAny(span: Span): number {
    return super.findAny({ ...span, from: span.to });
  }
}
