/** A block is the part of the log that is read for a client at once. It is encoded piece by piece, as the client consumes it. */
import type { NodeFacade } from '../../actors/facade.ts';
import { type HttpError, refusalOf } from '../../api/errors.ts';
import { maxTimeoutMs } from '../../api/parsing/query.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { archiveRead } from '../load/archiveWait.ts';
import type { LimitedReads } from '../load/limitedReads.ts';
import type { Turns } from '../load/turns.ts';
import { encodePieces, type Form, type Piece, type Range } from './encode.ts';

export interface Source {
  readonly node: NodeFacade;
  readonly longReads: LimitedReads;
}

/** A block up to this size is as cheap to send as any other response. */
const smallBlockBytes = 16 * 1024;
/** A read of up to this many messages skips the queue of long reads. Its size in bytes is known only afterwards. */
const fewMessages = 100;

export class Block {
  /** `at` is the id of the last message encoded so far, and `lastId` that of the last message in the block. */
  at: number;
  readonly lastId: number;
  /** True if the block is too large for a quick response. */
  readonly isMuch: boolean;
  readonly #pieces: Iterator<Piece, void>;

  constructor({ at, lastId, isMuch }: Pick<Block, 'at' | 'lastId' | 'isMuch'>, pieces: Iterator<Piece, void>) {
    this.at = at;
    this.lastId = lastId;
    this.isMuch = isMuch;
    this.#pieces = pieces;
  }

  /** Encodes the next piece, which is expensive. */
  next(): Piece | undefined {
    const piece = this.#pieces.next().value ?? undefined;
    this.at = piece?.lastId ?? this.lastId;
    return piece;
  }
}

interface BlockOptions {
  readonly form: Form;
  readonly first: boolean;
  readonly maxBytes: number;
  /** How long to wait for the archive. */
  readonly waitMs?: number;
}

/** Reads about `maxBytes` of committed messages from the start of a range. The block is empty if the log cannot be read there. */
export async function readBlock(
  { node, longReads }: Source,
  range: Range,
  { form, first, maxBytes, waitMs = maxTimeoutMs }: BlockOptions,
): Promise<Block | HttpError> {
  const { afterId, upToId } = range;
  const read = () => node.read(afterId, upToId, maxBytes);
  const readLocally = () => (upToId - afterId > fewMessages ? longReads.run(read) : read());
  // The archive has a queue of its own. In that of the long reads, a bucket that hangs would hold up local lists.
  const batches = await (node.isArchived(afterId + 1) ? archiveRead(read(), waitMs) : readLocally());
  if ('kind' in batches) return refusalOf(batches);
  const lastId = Math.min((batches.at(-1)?.nextId ?? afterId + 1) - 1, upToId);
  const isMuch = bytesWithin(batches, range) > smallBlockBytes;
  return new Block({ at: afterId, lastId, isMuch }, encodePieces(batches, { ...range, form, first }));
}

/** Estimates how many bytes of these batches fall within the range. */
function bytesWithin(batches: readonly Batch[], { afterId, upToId }: Range): number {
  let sum = 0;
  for (const { bytes, firstId, nextId, messageCount } of batches) {
    const wanted = Math.min(nextId - 1, upToId) - Math.max(firstId - 1, afterId);
    if (wanted > 0) sum += (bytes.length * wanted) / messageCount;
  }
  return sum;
}

/** Large blocks have a queue of their own, so that small responses do not wait for them. */
export const turnsFor = (
  { turns, longTurns }: { readonly turns: Turns; readonly longTurns: Turns },
  { isMuch }: Block,
): Turns => (isMuch ? longTurns : turns);
