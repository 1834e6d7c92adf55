/** A batch counts as live as a whole, whatever is dead in it (R143). Nothing is lost, but no file is ever worth rewriting. */
import type * as real from '../../../database/compaction/compaction.ts';

export * from '../../../database/compaction/compaction.ts';

export const liveBytesOf: typeof real.liveBytesOf = (batch) => batch.bytes.length;
