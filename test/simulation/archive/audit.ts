/**
 * Checks the bucket against the committed log, after every change of either (I31 to I33). It sees only objects and commits, and
 * never a node's state.
 *
 * A rescue or restore cuts the committed log, but the bucket keeps what was cut. So each timeline is judged by the log and the last
 * configuration of the cluster that wrote it.
 */

import { chunkAfter, decodeBlock, decodeHead } from '../../../database/reading/archiveObject.ts';
import { basesOf, parseBases } from '../../../protocol/archive/bases.ts';
import { nameOfChunk, parseChunkName, parseDeltaName } from '../../../protocol/archive/names.ts';
import { type ArchiveState, newestTimeline } from '../../../protocol/archive/state.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Configuration } from '../../../protocol/membership/configuration.ts';
import type { Committed, Invariants } from '../../support/invariants.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { isCompacted, originalsOf } from '../../support/twin/originals.ts';

interface Range {
  readonly first: Index;
  readonly last: Index;
}

export interface AuditedTimeline {
  readonly name: string;
  /** The committed batches of its cluster, by first index. */
  readonly log: ReadonlyMap<Index, Committed>;
  /** Where that log started from each of its configurations on. */
  readonly starts: readonly { readonly at: Index; readonly start: Index }[];
  /** The last configuration in which it was the newest timeline. */
  configuration: Configuration;
  /** The log's horizon when the timeline was opened, and the batches before it that were archived in compacted form. */
  readonly firstHorizon: Index;
  readonly compacted: Pick<Batch, 'nextId' | 'asOf'>[];
  readonly chunks: Map<string, Range>;
  readonly deltas: Map<string, Range>;
  /** The parts of bases that are not used yet. Those of a used one count as chunks. */
  readonly parts: Map<string, Range>;
  /** No point before this index can be restored, because a base is used. */
  basesAsOf: Index;
  /** How far its chunks and deltas reach without a gap. */
  end: Index;
}

const inOrder = (objects: ReadonlyMap<string, Range>): Range[] =>
  [...objects.values()].sort((a, b) => a.first - b.first);

/** An archive that was turned on late begins with compacted batches. The twin checks what they hold. */
const isCommitted = ({ log }: AuditedTimeline, batch: Committed): boolean =>
  isCompacted(batch)
    ? typeof originalsOf([...log.values()], batch) !== 'string'
    : log.get(batch.baseIndex)?.crc === batch.crc;

export class ArchiveAudit {
  readonly timelines = new Map<string, AuditedTimeline>();
  /** The idempotency keys in each archived batch, by its checksum. */
  readonly keys = new Map<number, readonly string[]>();
  readonly counts = { timelines: 0, chunks: 0, deltas: 0, expiredChunks: 0, parts: 0, usedBases: 0 };
  readonly #cluster: SimulatedCluster;
  readonly #invariants: Invariants;
  #log = new Map<Index, Committed>();
  #starts: AuditedTimeline['starts'][number][] = [];
  #rescues = 0;
  /** When each configuration was committed. */
  readonly #committedAt: number[] = [];
  /** When each batch of each log was committed, by its last index. */
  readonly #seenAt = new Map<AuditedTimeline['log'], Map<Index, number>>();
  readonly #replaced = new Set<string>();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
    this.#invariants = cluster.invariants;
    cluster.bucket.watch = {
      created: (name, bytes, replaced) => this.#created(name, bytes, replaced),
      removed: (name) => this.#removed(name),
    };
  }

  /** The timeline that the cluster writes now, or wrote last. */
  get current(): AuditedTimeline | undefined {
    const archive = this.#invariants.configurations.at(-1)?.archive;
    return archive ? this.timelines.get(newestTimeline(archive).name) : undefined;
  }

  /** Call this after every commit. */
  committed(): void {
    const { committedLog, configurations, gaps } = this.#invariants;
    if (gaps.length > this.#rescues) [this.#log, this.#starts, this.#rescues] = [new Map(), [], gaps.length];
    for (const batch of committedLog.slice(this.#log.size)) {
      this.#log.set(batch.baseIndex, batch);
      this.#seenAt.getOrInsertComputed(this.#log, () => new Map()).set(batch.endIndex, this.#cluster.clock.now());
      if (batch.configuration) this.#starts.push({ at: batch.baseIndex, start: batch.configuration.start.index });
    }
    for (let i = this.#committedAt.length; i < configurations.length; i++) {
      this.#committedAt.push(this.#cluster.clock.now());
      this.#configured(configurations[i] as Configuration, configurations[i - 1]);
    }
  }

  #configured(configuration: Configuration, before: Configuration | undefined): void {
    const { archive } = configuration;
    if (!archive) return;
    const { name, start } = newestTimeline(archive);
    const objects = { chunks: new Map(), deltas: new Map(), parts: new Map(), basesAsOf: 0, end: start.index - 1 };
    const timeline = this.timelines.get(name) ?? {
      name,
      log: this.#log,
      starts: this.#starts,
      configuration,
      firstHorizon: configuration.horizon,
      compacted: [],
      ...objects,
    };
    this.counts.timelines = this.timelines.set(name, timeline).size;
    if (timeline.log !== this.#log) return;
    if (before?.archive && archive.start.index > before.archive.start.index) this.#checkAge(archive);
    timeline.configuration = configuration;
    this.#check(timeline);
  }

  /** The margin is that of I25. An earlier cluster may also have expired more of its timeline than this one knew. */
  #checkAge({ start, seconds }: ArchiveState): void {
    const wasExpired = [...this.timelines.values()].some(
      ({ log, configuration }) => log !== this.#log && (configuration.archive?.start.index ?? 0) >= start.index,
    );
    const trim = this.#invariants.configurations.findIndex((one) => one.start.index >= start.index);
    const ageMs = this.#cluster.clock.now() - (this.#committedAt[trim] ?? Number.POSITIVE_INFINITY);
    this.#invariants.check(
      wasExpired || (seconds > 0 && ageMs >= seconds * 900 - 1000),
      'I32',
      () =>
        `the archive starts at ${start.index} only ${ageMs} ms after the log did, but its retention is ${seconds} s`,
    );
  }

  #timelineOf(name: string): AuditedTimeline | undefined {
    const timeline = this.timelines.get(name.slice(0, name.indexOf('/')));
    this.#invariants.check(timeline !== undefined, 'I31', () => `${name} is in no timeline that the log has opened`);
    return timeline;
  }

  #created(name: string, bytes: Buffer, replaced: Buffer | undefined): void {
    const timeline = this.#timelineOf(name);
    if (!timeline || /\/(probe|sealed-\d+)$/.test(name)) return;
    if (name.endsWith('/used')) return this.#used(timeline, name);
    const [base] = parseBases(timeline.name, [name]);
    const wrong = (words: string): void => this.#invariants.report('I31', `${name} ${words}`);
    if (replaced) wrong('was overwritten');
    const head = decodeHead(bytes);
    if (typeof head === 'string') return wrong(`is ${head}`);
    for (const [at, { offset, bytes: length }] of head.blocks.entries()) {
      const batches = decodeBlock(head, at, bytes.subarray(offset, offset + length));
      if (batches === 'malformed') return wrong('has a malformed block');
      const alien = batches.find((batch) => !isCommitted(timeline, batch));
      if (alien) return wrong(`holds a batch at ${alien.baseIndex} that is not committed`);
      if (base && timeline.log === this.#log)
        for (const batch of batches.filter(isCompacted)) this.#cluster.compaction.archived(batch);
      for (const { endIndex, nextId, asOf } of batches.filter(isCompacted))
        if (endIndex < timeline.firstHorizon) timeline.compacted.push({ nextId, asOf });
      for (const batch of batches.filter(({ hasKeys, type }) => hasKeys && type === 'data'))
        this.keys.set(
          batch.crc,
          [...batch.writes()].flatMap(({ write }) => write.key?.key ?? []),
        );
    }
    const range = { first: head.before.index + 1, last: head.end.index };
    const kind = base ? 'parts' : parseChunkName(timeline.name, name) ? 'chunks' : 'deltas';
    const delta = parseDeltaName(timeline.name, name);
    const isNamed = delta
      ? delta.firstIndex === range.first && delta.lastIndex === range.last
      : name === nameOfChunk({ ...chunkAfter(timeline.name, head.before), ...(base && { base }) });
    if (!isNamed) return wrong(`holds the entries ${range.first}..${range.last}`);
    // A deposed leader may create a chunk again that a base has replaced.
    if (kind === 'chunks' && this.#replaced.has(name)) return;
    timeline[kind].set(name, range);
    this.counts[kind]++;
    this.#check(timeline);
  }

  /** From now on, the parts of this base stand in for the chunks that they cover (R152). */
  #used(timeline: AuditedTimeline, name: string): void {
    const bases = parseBases(timeline.name, this.#cluster.bucket.names(basesOf(timeline.name)).toSorted());
    const base = bases.find(({ folder }) => name.startsWith(folder));
    if (!base || base.asOf === null) return;
    for (const [chunk, { first }] of timeline.chunks) {
      if (first < base.firstIndex || first > base.lastIndex) continue;
      timeline.chunks.delete(chunk);
      this.#replaced.add(chunk);
    }
    for (const [part, range] of timeline.parts) if (part.startsWith(base.folder)) timeline.chunks.set(part, range);
    timeline.basesAsOf = Math.max(timeline.basesAsOf, base.asOf);
    this.counts.usedBases++;
    const ageMs =
      this.#cluster.clock.now() - (this.#seenAt.get(timeline.log)?.get(base.asOf) ?? Number.POSITIVE_INFINITY);
    // An operator may lift the limit while the mark is on its way.
    const seconds = this.#invariants.configurations.findLast(({ archive }) => archive?.seconds)?.archive?.seconds;
    this.#invariants.check(
      base.asOf === 0 || (seconds !== undefined && ageMs >= seconds * 900 - 1000),
      'I32',
      () => `${base.folder} is used ${ageMs} ms after its asOf, but the archive's retention is ${seconds} s`,
    );
    this.#check(timeline);
  }

  #removed(name: string): void {
    const timeline = this.#timelineOf(name);
    if (!timeline) return;
    if (timeline.chunks.delete(name)) this.counts.expiredChunks++;
    timeline.deltas.delete(name);
    timeline.parts.delete(name);
    this.#check(timeline);
  }

  #check(timeline: AuditedTimeline): void {
    const invariants = this.#invariants;
    const { name, configuration } = timeline;
    const archive = configuration.archive as ArchiveState;
    const from = Math.max(archive.start.index, newestTimeline(archive).start.index);
    // Chunks before the archive's start are being deleted, or are strays that a deposed leader created after that.
    const chunks = inOrder(timeline.chunks).filter((_, i, all) => (all[i + 1]?.first ?? from + 1) > from);
    let end = from - 1;
    for (const [i, { first, last }] of chunks.entries()) {
      if (i > 0 && first <= end) return invariants.report('I31', `in ${name}, the chunk at ${first} overlaps another`);
      if (first > end + 1)
        return invariants.report('I32', `in ${name}, no chunk has the entries ${end + 1}..${first - 1}`);
      end = last;
    }
    invariants.check(
      end + 1 >= configuration.start.index,
      'I32',
      () => `the log starts at ${configuration.start.index}, but the chunks of ${name} end at ${end}`,
    );
    for (const { first, last } of inOrder(timeline.deltas)) if (first <= end + 1) end = Math.max(end, last);
    invariants.check(end >= timeline.end, 'I33', () => `the end of ${name} moves back from ${timeline.end} to ${end}`);
    timeline.end = end;
  }
}
