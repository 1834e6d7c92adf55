/** A seeded bug: a backup skips the bulk operations in the log, instead of expanding them. */

import { isBulkOperation } from '../../../database/schema/bulkOperations.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import * as real from '../../../http/streams/prefixReader.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

export * from '../../../http/streams/prefixReader.ts';

const hasShorthand = (batch: Batch): boolean =>
  streamWritesOf(batch).some(({ storedSteps }) => storedSteps.some(({ head }) => isBulkOperation(head)));

export const messagesBelow: typeof real.messagesBelow = (view, prefix, batches, after, upTo) =>
  real.messagesBelow(
    view,
    prefix,
    batches.filter((batch) => !hasShorthand(batch)),
    after,
    upTo,
  );
