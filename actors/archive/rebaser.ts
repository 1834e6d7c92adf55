/**
 * Removes from the archive what compaction has removed from the disks (R152). The archive's start cannot do that, because it never
 * passes the log's start, which may never move. So while this node leads, it replaces chunks with a base, one base at a time:
 *
 *   copy the local log --> seal --> wait for the archive's retention --> check --> mark it as used --> delete what it replaces
 *
 * Each stage can be seen in the bucket, so a new leader goes on from there. Uploads of new writes never wait for a base.
 */
import { type Boundary, chunkAfter, ObjectBuilder } from '../../database/reading/archiveObject.ts';
import { type Base, emptyBase, sealOf, useMarkOf, withBases } from '../../protocol/archive/bases.ts';
import { type ChunkName, nameOfChunk } from '../../protocol/archive/names.ts';
import type { Index } from '../../protocol/epoch.ts';
import { compactedAfter, compactedUpTo } from '../../protocol/formats/batch.ts';
import { formatOfBases } from '../../protocol/formats/logFormats.ts';
import { checkGapSeconds, keepCleaning } from './cleaner.ts';
import type { Task } from './tasks.ts';
import type { ArchiveParts, Uploader } from './uploader.ts';

/** A base must be worth its upload, so it is made only if the chunks are this many times as large as the local log. */
const minShrinkage = 2;

export class Rebaser {
  readonly #parts: ArchiveParts;
  readonly #uploader: Pick<Uploader, 'chunksEnd' | 'uploaded'>;
  readonly #timeline: string;
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** When this leader first saw the newest base sealed. */
  #sealed = { folder: '', at: 0 };
  /** The sizes of the chunks that the last plan has looked at, by name. */
  #sizes = new Map<string, number>();
  /** The used bases and the archive's start at the last sweep. */
  #sweptAt = '';

  constructor(parts: ArchiveParts, uploader: Pick<Uploader, 'chunksEnd' | 'uploaded' | 'timeline'>) {
    this.#parts = parts;
    this.#uploader = uploader;
    this.#timeline = uploader.timeline.name;
  }

  /** Never returns. */
  run(): Task {
    return keepCleaning(this.#parts, () => this.#check());
  }

  *#check(): Task {
    const { local, bucket } = this.#parts;
    const { archive, format, horizon } = (yield* local.facts()).configuration;
    const { chunksEnd, uploaded } = this.#uploader;
    if (!archive || !chunksEnd || format < formatOfBases || horizon === 0) return;
    if (local.clock.now() < this.#checkedAt + 1000 * checkGapSeconds(archive.seconds)) return;
    const bases = yield* bucket.bases(this.#timeline);
    if (bases.length > 0) yield* this.#sweep(uploaded?.configuration?.archive?.start.index ?? 0, bases);
    const newest = bases.at(-1);
    if (archive.seconds > 0 && !(newest && !newest.isUsed && (yield* this.#goOnWith(newest)))) {
      const base = yield* this.#plan((newest?.number ?? 0) + 1, chunksEnd.index);
      if (base) yield* this.#goOnWith(base);
    }
    this.#checkedAt = local.clock.now();
  }

  /** Returns a base for all chunks between the one with the log's start and the newest one, if that would be worth it. */
  *#plan(number: number, end: Index): Task<Base | null> {
    const { local, bucket, catalog } = this.#parts;
    const all = yield* catalog.refresh(this.#timeline);
    const { configuration, logBytes } = yield* local.facts();
    const chunks = all.filter(({ firstIndex }) => firstIndex > configuration.start.index && firstIndex <= end);
    const newest = chunks.pop();
    if (!newest || !chunks[0] || logBytes === null) return null;
    const known = this.#sizes;
    this.#sizes = new Map();
    let bytes = 0;
    for (const chunk of chunks) {
      const name = nameOfChunk(chunk);
      const size = known.get(name) ?? (yield* bucket.headOfChunk(chunk)).blocks.reduce((n, { bytes }) => n + bytes, 0);
      this.#sizes.set(name, size);
      bytes += size;
      if (bytes > minShrinkage * logBytes)
        return emptyBase(this.#timeline, number, chunks[0].firstIndex, newest.firstIndex - 1);
    }
    return null;
  }

  /** Takes a base to its next stage, if that is due. Returns false if it can never be used. */
  *#goOnWith(base: Base): Task<boolean> {
    const { local, bucket, catalog } = this.#parts;
    if (base.asOf !== null && !(yield* this.#isOldEnough(base.folder, base.asOf))) return true;
    const chunks = yield* catalog.refresh(this.#timeline);
    const first = chunks.find(({ firstIndex }) => firstIndex === base.firstIndex);
    const next = chunks.find(({ firstIndex }) => firstIndex === base.lastIndex + 1);
    if (!first || !next) return false;
    let end = (yield* bucket.headOfChunk(first)).before;
    for (const part of base.parts) {
      if (part.firstIndex !== end.index + 1) return false;
      end = (yield* bucket.headOfChunk(part)).end;
    }
    if (base.asOf === null) return yield* this.#fill(base, end, next);
    if (end.index !== base.lastIndex) return false;
    // The retention may have been raised meanwhile, even under another leader.
    yield* local.confirm();
    if (yield* this.#isOldEnough(base.folder, base.asOf))
      yield* bucket.create(useMarkOf(base), [Buffer.from('used\n')]);
    return true;
  }

  /** Whether every point that the retention keeps restorable lies after `asOf`. A quiet log has no dated entry to show that (R37). */
  *#isOldEnough(folder: string, asOf: Index): Task<boolean> {
    const { local } = this.#parts;
    const { configuration, expiredTo } = yield* local.facts();
    const seconds = configuration.archive?.seconds ?? 0;
    const now = local.clock.now();
    if (this.#sealed.folder !== folder) this.#sealed = { folder, at: now };
    if (seconds === 0 || asOf > (this.#uploader.uploaded?.index ?? 0)) return false;
    return expiredTo >= asOf || now >= this.#sealed.at + 1000 * seconds;
  }

  /** Writes the parts after `from`, and the seal. `next` is the chunk after the base. Returns false if a trim has overtaken it. */
  *#fill(base: Base, from: Boundary, next: ChunkName): Task<boolean> {
    const { local, bucket, sizes } = this.#parts;
    let end = from;
    while (end.index < base.lastIndex) {
      const part = new ObjectBuilder('chunk', end, sizes.blockBytes);
      while (part.end.index < base.lastIndex && part.bytes < sizes.chunkBytes) {
        const batches = yield* local.batchesAfter(part.end.index, sizes.blockBytes);
        if (!batches[0] || batches[0].baseIndex > part.end.index + 1) return false;
        for (const batch of batches.filter(({ baseIndex }) => baseIndex <= base.lastIndex))
          part.add(compactedUpTo(compactedAfter(batch, part.end.index), base.lastIndex, next.lamport));
        yield* local.sleep(0);
      }
      const name = { ...chunkAfter(this.#timeline, end), base };
      // If another leader has written this part, we continue from its end (R63).
      end = (yield* bucket.create(nameOfChunk(name), part.finish())) ? part.end : (yield* bucket.headOfChunk(name)).end;
    }
    yield* bucket.create(sealOf({ ...base, asOf: end.asOf }), [Buffer.from('sealed\n')]);
    return true;
  }

  /** Deletes what used bases have replaced, the bases that were given up for them, and all that lies before the archive's start. */
  *#sweep(start: Index, bases: readonly Base[]): Task {
    const { bucket } = this.#parts;
    const newestUsed = bases.findLastIndex(({ isUsed }) => isUsed);
    const state = `${start} ${bases[newestUsed]?.folder}`;
    if (state === this.#sweptAt) return;
    const originals = yield* bucket.originalChunks(this.#timeline);
    const chunks = withBases(originals, bases);
    const needed = new Set(chunks.filter((_, i) => (chunks[i + 1]?.firstIndex ?? Number.POSITIVE_INFINITY) > start));
    for (const chunk of originals) if (!needed.has(chunk)) yield* bucket.remove(nameOfChunk(chunk));
    for (const [i, base] of bases.entries()) {
      const isGivenUp = !base.isUsed && (i < newestUsed || base.firstIndex < start);
      if (!base.isUsed && !isGivenUp) continue;
      // Without its seal, a base can never be used.
      if (isGivenUp) yield* bucket.remove(sealOf(base));
      for (const part of base.parts) if (!needed.has(part)) yield* bucket.remove(nameOfChunk(part));
      if (!base.parts.some((part) => needed.has(part)))
        for (const name of [useMarkOf(base), sealOf(base)]) yield* bucket.remove(name);
    }
    this.#sweptAt = state;
  }
}
