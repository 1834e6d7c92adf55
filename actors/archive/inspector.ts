/**
 * Looks whether the bucket still has what the leader has uploaded, and only then lets a trim remove it from the disks (R64). An
 * operator or a lifecycle rule may have deleted chunks, and the uploader would never notice.
 *
 * - Before a trim, it reads the head of each chunk that the trim relies on. While the log grows, it also looks now and then.
 * - It does the same before the horizon moves (R142), but only for the chunks since its last move. The log's start may never move.
 * - A loss stops all trims and the horizon until the chunks are back. Uploads go on.
 * - An outage proves no loss, and must not fill the disks. The uploader reports it.
 */

import type { Boundary } from '../../database/reading/archiveObject.ts';
import { nameOfChunk } from '../../protocol/archive/names.ts';
import { covers, type TrimTarget } from '../../protocol/archive/state.ts';
import type { Index } from '../../protocol/epoch.ts';
import type { ChunkPurpose } from '../runtime/archiveEvents.ts';
import { lastWhere } from './catalog.ts';
import { ArchiveError, attempt, type Task } from './tasks.ts';
import { type ArchiveParts, pollMs, type Uploader } from './uploader.ts';

/** The time between two looks without a trim, and between two looks after a loss, counted in the intervals of deltas. */
const deltasPerLook = 30;
const deltasPerRetry = 5;

export class Inspector {
  readonly #parts: ArchiveParts;
  readonly #uploader: Pick<Uploader, 'chunksEnd' | 'uploaded' | 'timeline'>;
  /** What is waiting for a look. */
  readonly wanted = new Map<ChunkPurpose, TrimTarget>();
  loss: ArchiveError | null = null;
  /** When it last looked, and how far the uploads had come by then. */
  #looked = { at: Number.NEGATIVE_INFINITY, uploaded: 0 };

  constructor(parts: ArchiveParts, uploader: Pick<Uploader, 'chunksEnd' | 'uploaded' | 'timeline'>) {
    this.#parts = parts;
    this.#uploader = uploader;
  }

  /** Never returns. */
  *run(): Task {
    const { local, sizes } = this.#parts;
    for (;;) {
      const { chunksEnd, uploaded } = this.#uploader;
      if (chunksEnd && uploaded) {
        const [purpose = 'trim', target = null] = [...this.wanted].find(([, each]) => covers(chunksEnd, each)) ?? [];
        const deltas = (local.clock.now() - this.#looked.at) / sizes.deltaEveryMs;
        const hasGrown = uploaded.index > this.#looked.uploaded;
        if (this.loss ? deltas >= deltasPerRetry : target || (hasGrown && deltas >= deltasPerLook)) {
          yield* this.#look(chunksEnd, purpose, target);
          this.#looked = { at: local.clock.now(), uploaded: uploaded.index };
        }
      }
      yield* local.sleep(Math.min(pollMs, sizes.deltaEveryMs));
    }
  }

  *#look(end: Boundary, purpose: ChunkPurpose, target: TrimTarget | null): Task {
    const { local, catalog } = this.#parts;
    const { name: timeline } = this.#uploader.timeline;
    const found = yield* attempt(catalog.consistently(() => this.#findEnd(end, this.loss ? 'trim' : purpose, target)));
    if (!(found instanceof ArchiveError)) this.#noteLoss(null);
    else if (found.kind !== 'unavailable') {
      catalog.forget(timeline);
      // A later leader may have trimmed the log and expired these chunks (R68).
      yield* local.confirm();
      this.#noteLoss(new ArchiveError('conflict', found.message));
    }
    if (this.loss || !target) return;
    const { index, nextId } = found instanceof ArchiveError ? end : found;
    if (covers({ index, nextId }, this.wanted.get(purpose) ?? target)) this.wanted.delete(purpose);
    local.report({ type: 'archive.advanced', purpose, to: { timeline, index, nextId } });
  }

  /** Follows the chunks from the local start or the horizon to the target, and returns the end of the last of those. Checks the newest one too. */
  *#findEnd(end: Boundary, purpose: ChunkPurpose, target: TrimTarget | null): Task<Boundary> {
    const { local, catalog, bucket } = this.#parts;
    const { name, start } = this.#uploader.timeline;
    const { configuration } = yield* local.facts();
    const first = Math.max(start.index, configuration.start.index, purpose === 'horizon' ? configuration.horizon : 0);
    if (first > end.index) return end;
    const chunks = yield* catalog.refresh(name);
    function* endOfChunkWith(index: Index): Task<Boundary> {
      const chunk = chunks[lastWhere(chunks, ({ firstIndex }) => firstIndex <= index)];
      const head = chunk && (yield* bucket.headOfChunk(chunk));
      if (head && head.end.index >= index) return head.end;
      const which = chunk ? `after ${nameOfChunk(chunk)}` : `at the start of the timeline ${name}`;
      throw new ArchiveError('missing', `the chunks ${which} are missing`);
    }
    let reached = yield* endOfChunkWith(first);
    while (target && !covers(reached, target)) reached = yield* endOfChunkWith(reached.index + 1);
    if (reached.index < end.index) yield* endOfChunkWith(end.index);
    return reached;
  }

  #noteLoss(loss: ArchiveError | null): void {
    const { log } = this.#parts.local;
    if (loss && !this.loss)
      log.write('error', 'archive_conflict', `the archive has lost data, so the log is not trimmed: ${loss.message}`);
    if (!loss && this.loss) log.write('info', 'archive_resumed', 'the archive has its chunks again');
    this.loss = loss;
  }
}
