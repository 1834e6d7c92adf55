/**
 * Client reads on a node with an archive. Each goes to the local log if that still has the place, and otherwise to the archive
 * (R66). A trim may overtake a local read, so we look at the log's start again afterwards.
 */

import { hasGapBefore, type StreamRange } from '../../database/reading/reading.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import { bytesOf } from '../../database/schema/steps.ts';
import type { ArchiveState } from '../../protocol/archive/state.ts';
import type { Index } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { LogFacts } from '../runtime/archiveEvents.ts';
import type { ChunkReader } from './chunkReader.ts';
import type { LocalLog } from './localLog.ts';
import type { StreamReader } from './streamReader.ts';
import { ArchiveError, type Task } from './tasks.ts';

export class History {
  readonly #local: LocalLog;
  readonly #chunks: ChunkReader;
  readonly #streams: StreamReader;

  constructor(local: LocalLog, chunks: ChunkReader, streams: StreamReader) {
    this.#local = local;
    this.#chunks = chunks;
    this.#streams = streams;
  }

  messagesAfter(afterId: number, maxBytes: number): Task<readonly Batch[]> {
    return this.#batches('firstId', afterId + 1, maxBytes, () => this.#local.messagesAfter(afterId, maxBytes));
  }
  batchesAfter(after: Index, maxBytes: number): Task<readonly Batch[]> {
    return this.#batches('index', after + 1, maxBytes, () => this.#local.batchesAfter(after, maxBytes));
  }

  *#batches(
    scale: 'index' | 'firstId',
    value: number,
    maxBytes: number,
    readLocally: () => Task<readonly Batch[]>,
  ): Task<readonly Batch[]> {
    let facts = yield* this.#local.facts();
    if (value >= facts.files[scale]) {
      const batches = yield* readLocally();
      facts = yield* this.#local.facts();
      if (value >= facts.files[scale]) return batches;
    }
    const { archive, start } = facts.configuration;
    // Like the local log, the archive passes over an id gap.
    const gap = archive?.gaps.find(({ firstId, nextId }) => scale === 'firstId' && firstId <= value && value < nextId);
    if (gap) return yield* this.messagesAfter(gap.nextId - 1, maxBytes);
    if (archive && value >= archive.start[scale]) return yield* this.#chunks.batches(archive, scale, value, maxBytes);
    if (value < start[scale]) return [];
    throw new ArchiveError('unavailable', 'this node is still copying the log, and does not know its archive yet');
  }

  *stream(range: StreamRange): Task<readonly StreamChunk[]> {
    for (;;) {
      const chunks = yield* this.#stream(range, yield* this.#local.facts());
      if (chunks) return chunks;
    }
  }

  /** Returns null if a trim has overtaken the read. */
  *#stream(range: StreamRange, { configuration }: LogFacts): Task<readonly StreamChunk[] | null> {
    const { archive, startLamport: start } = configuration;
    const { after, backFrom } = range;
    if (!archive || Math.max(after + 1, range.id) >= start) return yield* this.#readLocally(range);
    const local = { id: range.id, after: start - 1, tail: range.tail, maxBytes: range.maxBytes };
    const first = range.tail >= start ? yield* this.#readLocally({ ...local, maxBytes: 1 }) : [];
    if (!first || (range.tail >= start && first.length === 0)) return first;
    // The oldest local write names the newest archived message. If the reader has that, it does not depend on the bucket.
    const [oldest] = first;
    if (oldest && !hasGapBefore(oldest, after)) return yield* this.#readLocally({ ...range, ...local });
    const archived = { ...range, tail: oldest?.previous ?? range.tail };
    if (!backFrom) {
      const chunks = yield* this.#streams.read(archive, archived);
      return chunks.length > 0 || !oldest ? chunks : yield* this.#readLocally(local);
    }
    const newest = oldest && backFrom.last >= start ? yield* this.#readLocally({ ...local, backFrom }) : [];
    if (!newest || (newest[0] && newest[0].at !== oldest?.at)) return newest;
    return yield* this.#withOlder(archive, { ...archived, backFrom }, newest);
  }

  *#readLocally(range: StreamRange): Task<readonly StreamChunk[] | null> {
    const chunks = yield* this.#local.stream(range, (yield* this.#local.facts()).commit);
    const { archive, startLamport } = (yield* this.#local.facts()).configuration;
    return archive && Math.max(range.after + 1, range.id) < startLamport ? null : chunks;
  }

  /** Puts archived writes in front of the newest ones, until there are enough for a reader that goes backwards. */
  *#withOlder(
    archive: ArchiveState,
    range: StreamRange & Required<Pick<StreamRange, 'backFrom'>>,
    newest: readonly StreamChunk[],
  ): Task<readonly StreamChunk[]> {
    const { last } = range.backFrom;
    for (let [found, tail] = [newest, range.tail]; ;) {
      const wanted = found.flatMap(({ at, messages }) => messages.slice(0, Math.max(0, last - at)));
      const count = range.backFrom.count - wanted.length;
      if (count <= 0 || bytesOf(wanted) >= range.maxBytes) return found;
      const older = yield* this.#streams.read(archive, { ...range, tail, backFrom: { last, count } });
      found = [...older, ...found];
      if (!older[0] || !hasGapBefore(older[0], range.after)) return found;
      tail = older[0].previous;
    }
  }
}
