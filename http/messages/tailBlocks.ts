/** Lets live tails at the same position share one read and one encoding. Most tails are at the end of the log. */
import type { NodeFacade } from '../../actors/facade.ts';
import { HttpError } from '../../api/errors.ts';
import type { LimitedReads } from '../load/limitedReads.ts';
import { Block, readBlock, type Source } from './blocks.ts';
import { eventStream, type Piece, type Range } from './encode.ts';

/** Smaller than the block of a list, because a thousand stalled clients may each hold one. */
const blockBytes = 64 * 1024;

/** A block, and the pieces of it that have already been encoded for some tail. */
interface Shared {
  readonly block: Block;
  readonly made: Piece[];
}

/** Caches the most recently read block for tails that ask for the same range. */
export class TailBlocks {
  readonly #source: Source;
  #range: Range = { afterId: -1, upToId: -1 };
  #shared: Promise<Shared | HttpError> | undefined;

  constructor(node: NodeFacade, longReads: LimitedReads) {
    this.#source = { node, longReads };
  }

  /** Reads one block of committed messages from the start of the range. */
  async read(range: Range): Promise<Block | HttpError> {
    if (!this.#shared || range.afterId !== this.#range.afterId || range.upToId !== this.#range.upToId) {
      this.#range = range;
      this.#shared = this.#read(range);
    }
    const reading = this.#shared;
    const shared = await reading;
    if (shared instanceof HttpError) {
      if (this.#shared === reading) this.#shared = undefined; // The next tail must try again.
      return shared;
    }
    const { lastId, isMuch } = shared.block;
    return new Block({ at: range.afterId, lastId, isMuch }, piecesOf(shared));
  }

  async #read(range: Range): Promise<Shared | HttpError> {
    const block = await readBlock(this.#source, range, { form: eventStream, first: false, maxBytes: blockBytes });
    return block instanceof HttpError ? block : { block, made: [] };
  }
}

function* piecesOf({ block, made }: Shared): Generator<Piece, void> {
  for (let i = 0; ; i++) {
    const piece = made[i] ?? block.next();
    if (!piece) return;
    made[i] = piece;
    yield piece;
  }
}
