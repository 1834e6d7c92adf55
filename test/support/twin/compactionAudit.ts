/**
 * Compares each compacted batch with the twin, as soon as a node puts it into a file or receives it (I41 to I43). So a loss is
 * found when it happens, even if nobody ever reads that message.
 */
import { isDeepStrictEqual } from 'node:util';
import { chunksIn } from '../../../database/reading/entries.ts';
import { countOf, entryAt, SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import { decodeChunks, type StreamChunk } from '../../../database/schema/chunks.ts';
import { keyedWrites } from '../../../protocol/dedup/keyCheckpoint.ts';
import type { KeyFloors } from '../../../protocol/dedup/keyPolicy.ts';
import { type KeyMemory, KeyTable } from '../../../protocol/dedup/keyTable.ts';
import type { Index, Lamport, NodeId } from '../../../protocol/epoch.ts';
import { Batch, decodeBatch } from '../../../protocol/formats/batch.ts';
import { decodeFrameBatch, findFrames } from '../../../protocol/formats/record.ts';
import type { Configuration } from '../../../protocol/membership/configuration.ts';
import type { Invariants } from '../invariants.ts';
import { originalsOf } from './originals.ts';
import type { TwinMessage } from './streamLives.ts';
import type { Original, TwinLog } from './twinLog.ts';

export const noCompactionCounts = {
  /** The files that nodes have exchanged for compacted ones, and the compacted batches that they have got from a peer. */
  rewrites: 0,
  compactedReceived: 0,
  /** The messages in distinct compacted batches that had to stay, and those that were left out. */
  messagesKept: 0,
  messagesDropped: 0,
  keysKept: 0,
  /** The reads with the HTTP layer's code that were compared with the twin. */
  twinReads: 0,
};
export type CompactionCounts = typeof noCompactionCounts;

export function describeCompaction(n: (name: keyof CompactionCounts) => string): string {
  return (
    `compaction   ${n('rewrites')} rewrites, ${n('compactedReceived')} batches sent to peers; ${n('messagesKept')} messages and ` +
    `${n('keysKept')} keys kept, ${n('messagesDropped')} messages dropped; ${n('twinReads')} reads compared with the twin`
  );
}

/** The batches in the content of a segment file. */
export function batchesIn(name: string, content: Buffer): Batch[] {
  const place = { segment: Number(name.slice('segment-'.length)), offset: 0 };
  const batches = Array.from(findFrames(content, place), (frame) => decodeFrameBatch(content, frame.offset, frame));
  return batches.filter((batch) => batch instanceof Batch);
}

/** Whether the floors allow a node to forget this key of this batch. */
export function mayForget(key: string, { baseIndex, version }: Batch, { all, shortLived }: KeyFloors): boolean {
  return baseIndex <= all.index || (baseIndex <= shortLived.index && version >= 10 && key.startsWith('~1~'));
}

/** Returns a function that reads what a batch has of a stream, or of a part or a reply, in the way of a node. */
function readerOf(batch: Batch): (id: Lamport) => readonly StreamChunk[] {
  const index = new SegmentIndex();
  index.add(batch, 0);
  const known = new Map<Lamport, StreamChunk[]>();
  return (id) => {
    const entries = known.has(id) ? undefined : index.find(id);
    if (!entries) return known.get(id) ?? [];
    const chunks = Array.from({ length: countOf(entries) }, (_, i) => entryAt(entries, i, 0)).flatMap((entry) => {
      const found = chunksIn(batch.bytes.subarray(entry.fileOffset, entry.fileOffset + entry.bytes), entry);
      return found === 'malformed' ? [] : found;
    });
    known.set(id, chunks);
    return chunks;
  };
}

/** All that a reader learns about the message with this offset from its chunk. */
function factsOf({ at, previous, earlier, messages, time, due }: StreamChunk, offset: Lamport): unknown {
  const place = offset - at - 1;
  return [messages[place], place === 0 ? previous : offset - 1, earlier + place, time, due ?? 0];
}

export class CompactionAudit {
  readonly counts = { ...noCompactionCounts };
  readonly #twin: TwinLog;
  readonly #invariants: Invariants;
  readonly #keyMemory: KeyMemory;
  /** The checksums of the batches that have been compared. */
  readonly #compared = new Set<number>();
  /** The highest `asOf` that each node's log has had. */
  readonly #asOfs = new Map<NodeId, Index>();
  /** The offsets of the messages that were rightly left out. A rescue that loses their deletion cannot bring them back. */
  readonly #dropped = new Set<Lamport>();
  /** A rescue of an incomplete or damaged log may lose anything up to here, and reports that itself. */
  #lostUpTo: Index = 0;
  #keys: { readonly of: readonly Original[]; readonly table: KeyTable; added: number } | undefined;
  #checkedConfigurations = 0;

  constructor(twin: TwinLog, invariants: Invariants, keyMemory: KeyMemory) {
    this.#twin = twin;
    this.#invariants = invariants;
    this.#keyMemory = keyMemory;
  }

  asOfAt(id: NodeId): Index {
    return this.#asOfs.get(id) ?? 0;
  }
  excuseLosses(): void {
    this.#lostUpTo = this.#twin.commit;
  }

  received(id: NodeId, batch: Batch): void {
    this.counts.compactedReceived++;
    this.#compare(id, batch);
  }
  /** The batch is in a base of the archive, or in a restored folder. Neither belongs to a node. */
  archived(batch: Batch): void {
    this.#compare(0, batch);
  }
  exchanged(id: NodeId, name: string, content: Buffer): void {
    this.counts.rewrites++;
    for (const batch of batchesIn(name, content)) if (batch.type === 'compacted') this.#compare(id, batch);
  }

  /** Call this after every commit. The horizon lies at a checkpoint, never moves back, and leaves a later checkpoint (R131). */
  committed(): void {
    const { configurations } = this.#invariants;
    for (; this.#checkedConfigurations < configurations.length; this.#checkedConfigurations++) {
      const { horizon, tableFrom, gap } = configurations[this.#checkedConfigurations] as Configuration;
      const before = configurations[this.#checkedConfigurations - 1];
      if (!before || before.horizon === horizon || before.gap.nextId !== gap.nextId) continue;
      const isSound = before.horizon < horizon && horizon < tableFrom;
      const words = (): string =>
        `the horizon moves from ${before.horizon} to ${horizon}, and the table begins at ${tableFrom}`;
      this.#invariants.check(isSound, 'I41', words);
    }
  }

  /** The floor of a key table that has got the originals. No node may have forgotten more. */
  get keyFloors(): KeyFloors {
    const { originals } = this.#twin;
    if (this.#keys?.of !== originals) this.#keys = { of: originals, table: new KeyTable(this.#keyMemory), added: 0 };
    const keys = this.#keys;
    for (const { batch } of originals.slice(keys.added)) keys.table.commit(batch);
    keys.added = originals.length;
    const shortFloors = this.#invariants.configurations.map(({ shortKeyFloor }) => shortKeyFloor);
    const shortLived = shortFloors.reduce((a, b) => (b.index > a.index ? b : a), { index: 0, lamport: 0 });
    return { all: keys.table.floor, shortLived };
  }

  /** I43. A node's table must know every key that the twin's does, up to the node's commit. */
  checkKeys(id: NodeId, table: KeyTable, commit: Index): void {
    const floors = this.keyFloors;
    for (const { batch } of this.#twin.originalsIn({ baseIndex: this.#lostUpTo + 1, endIndex: commit })) {
      // A batch of an older format keeps the records of short-lived keys, but their floor applies to every lookup (R153).
      const floorOf = (key: string): Index =>
        Math.max(floors.all.index, key.startsWith('~1~') ? floors.shortLived.index : 0);
      const isLost = (key: string): boolean => batch.baseIndex > floorOf(key) && table.find(key) !== batch.baseIndex;
      const lost = batch.type === 'streams' ? [...keyedWrites(batch).keys()].find(isLost) : undefined;
      if (lost === undefined) continue;
      const where = `at ${table.find(lost)} instead of ${batch.baseIndex}`;
      return this.#invariants.report(
        'I43',
        `node ${id} finds the key "${lost}" ${where}, with the floor ${table.floorFor(lost).index}`,
      );
    }
  }

  #compare(id: NodeId, { bytes, crc, asOf }: Batch): void {
    this.#asOfs.set(id, Math.max(this.asOfAt(id), asOf));
    if (this.#compared.has(crc)) return;
    this.#compared.add(crc);
    const invariants = this.#invariants;
    const batch = decodeBatch(Buffer.from(bytes));
    if (batch === 'malformed')
      return invariants.report('I40', `node ${id} has a compacted batch that no peer would accept`);
    if (batch.baseIndex <= this.#lostUpTo) return;
    const what = `the compacted batch ${batch.baseIndex}..${batch.endIndex} of node ${id}, as of ${asOf},`;
    const originals = originalsOf(invariants.committedLog, batch);
    if (typeof originals === 'string') return invariants.report('I40', `${what} is wrong: ${originals}`);
    const horizon = Math.max(...invariants.configurations.map((each) => each.horizon));
    invariants.check(batch.endIndex < horizon, 'I41', () => `${what} passes the horizon ${horizon}`);
    invariants.check(asOf <= this.#twin.commit, 'I41', () => `${what} was judged by entries that are not committed`);
    const floors = batch.keyFloors as KeyFloors;
    const loss = this.#lossIn(batch, floors);
    if (loss) invariants.report('I42', `${what} ${loss}`);
    const lostKey = this.#lostKeyIn(batch, floors);
    if (lostKey) invariants.report('I43', `${what} ${lostKey}`);
  }

  #lossIn(batch: Batch, floors: KeyFloors): string | undefined {
    const read = readerOf(batch);
    const originals = this.#twin.originalsIn(batch);
    for (const message of originals.flatMap(({ messages }) => messages)) {
      const wrong = this.#judge(message, read(message.stream.id), batch.asOf);
      if (wrong) return `${wrong} the message ${message.offset} of ${message.stream.name}`;
    }
    for (const original of originals)
      for (const { head, at, key, messages } of original.attachments) {
        if (head.kind === 'copy') {
          const isKept = isDeepStrictEqual(read(at), decodeChunks(messages[0] as Buffer));
          if (!isKept && this.#twin.streams.needsPart(at, batch.asOf)) return `lacks the part ${at} of a copy`;
        } else if (key !== undefined && !mayForget(key, original.batch, floors))
          if (!isDeepStrictEqual(read(at)[0]?.messages ?? [], messages)) return `lacks the reply to the key "${key}"`;
      }
    return undefined;
  }
  #judge({ stream, offset, chunk }: TwinMessage, chunks: readonly StreamChunk[], asOf: Index): string | undefined {
    const kept = chunks.find(({ at, messages }) => at < offset && offset <= at + messages.length);
    const isLive = stream.isReadable(offset, Math.max(asOf, stream.createdAt));
    if (kept && isLive) this.counts.messagesKept++;
    if (kept) return isDeepStrictEqual(factsOf(kept, offset), factsOf(chunk, offset)) ? undefined : 'has changed';
    if (isLive) return this.#dropped.has(offset) && this.#invariants.gaps.length > 0 ? undefined : 'lacks';
    this.#dropped.add(offset);
    this.counts.messagesDropped++;
    return undefined;
  }

  #lostKeyIn(batch: Batch, floors: KeyFloors): string | undefined {
    const { all, shortLived } = this.keyFloors;
    if (floors.all.index > all.index) return `raises the floor of keys to ${floors.all.index}, past ${all.index}`;
    if (floors.shortLived.index > shortLived.index) return 'raises the floor of short-lived keys past the agreed one';
    const records = new Map(batch.keyRecords.map(({ baseIndex, writes }) => [baseIndex, writes]));
    for (const original of this.#twin.originalsIn(batch))
      for (const [key, write] of keyedWrites(original.batch)) {
        if (mayForget(key, original.batch, floors)) continue;
        if (!isDeepStrictEqual(records.get(original.baseIndex)?.get(key), write)) return `lacks the key "${key}"`;
        this.counts.keysKept++;
      }
    return undefined;
  }
}
