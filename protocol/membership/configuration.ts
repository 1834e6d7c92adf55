/**
 * The cluster configuration: which disks vote, and what counts as a majority (R26, R27). It is stored in the log, in `config`
 * entries. Before the first such entry, the roster that the cluster was formed with applies. Changes use joint consensus:
 *
 *   settled: now = before --a change--> both sets decide --the new one is committed--> settled
 *
 * - A vote belongs to a disk, not to an id (R31). The new set may hold a different disk under the id of a lost one.
 * - `reached` is the only place that counts a majority.
 *
 *   format u16 | revision f64 | voters varint | then each: id u16, disk text, sets u8 (1 now, 2 before), address text
 *   | in format 8, the removed disks follow the voters and are counted with them, with sets 0 and no address
 *   | in format 11: first offset varint
 *   | in format 3, unless all of these have their default: time f64 | start: index f64, first id f64 | keys from f64
 *   | keep: bytes f64, seconds f64 | gap: first id f64, next id f64, wall time f64
 *   | in format 5, once the log has streams or an archive: table from f64 | Lamport time of the start f64
 *   | in format 10, the state of compaction (compactionState.ts) | the archive, if there is one (archive/state.ts)
 */

import { type ArchiveState, archiveLayout, type IdGap, type Start } from '../archive/state.ts';
import type { LogPlace } from '../dedup/keyedWrites.ts';
import { type Index, isNodeId, type Lamport, type NodeId, reachedByMajority } from '../epoch.ts';
import { ByteReader, ByteWriter } from '../formats/bytes.ts';
import { compactionVersion, firstOffsetVersion, removedDisksVersion } from '../formats/encodingVersions.ts';
import { firstFormat } from '../formats/logFormats.ts';
import {
  beforeCompaction,
  type CheckpointSizes,
  type CompactionState,
  type HorizonHold,
  readCompactionState,
  writeCompactionState,
} from './compactionState.ts';

/** Identifies a node on one particular disk. 16 hexadecimal digits, chosen at random when the disk was empty. */
export type Incarnation = string;
export type Roster = ReadonlyMap<NodeId, Incarnation>;

/** The maximum number of voters in a cluster. */
export const maxVoters = 7;
/** The PEERS of a joining node lists all voters plus the node itself. */
export const maxMembers = maxVoters + 1;
export const maxAddressBytes = 300;
/** Every configuration repeats that list, so it keeps only the newest ones. */
export const maxRemovedDisks = 16;

/** What is decided once, when a cluster forms (R25). Every node stores it in its identity file. */
export interface Founding {
  readonly clusterId: string;
  readonly roster: Roster;
  /** The newest log format that all founders knew (R40). Absent in some clusters whose founders knew less than the floor. */
  readonly foundersFormat?: number | undefined;
}

export interface Voter {
  readonly id: NodeId;
  readonly disk: Incarnation;
  /** The `host:port` at which its peers reach it, or empty if they know it only from their PEERS. */
  readonly address: string;
  readonly isNow: boolean;
  readonly isBefore: boolean;
}

export type RemovedDisk = Pick<Voter, 'id' | 'disk'>;

/** The minimum width of an id gap, except before the first message, so that lines missing from a backup never pass for a gap. */
export const minIdGap = 1_000_000;

/** The fields that require log format 3. */
interface Extent {
  /** The total time for which the cluster has had a leader up to this entry, in seconds. */
  readonly time: number;
  /** The agreed start of the log. `firstId` may be in the middle of the batch that starts at `index`. */
  readonly start: { readonly index: Index; readonly firstId: number };
  /** The index of the key checkpoint that covers the trimmed messages, or 0 if nothing was ever trimmed. */
  readonly keysFrom: Index;
  /** The retention: at least this much of the log is kept. 0 means no limit. */
  readonly keep: { readonly bytes: number; readonly seconds: number };
  /** The newest id gap. Both ids are 0 if there is none. */
  readonly gap: IdGap;
}
export interface ConfigurationFields extends Partial<Extent>, Partial<CompactionState> {
  readonly format: number;
  /** The index of the last entry that an admin request produced, or 0 if there was none. */
  readonly revision: Index;
  /** Sorted by id. */
  readonly voters: readonly Voter[];
  /** The disks whose votes an operator has taken away, oldest first. Only an operator can give them back (R59). */
  readonly removed?: readonly RemovedDisk[];
  /** The first entry of the newest checkpoint of the stream table, or 0 if the log has never had a stream (R49). */
  readonly tableFrom?: Index;
  /** Stream messages before this Lamport time have been trimmed (R50). */
  readonly startLamport?: Lamport;
  readonly archive?: ArchiveState | null;
  /** In a log that was restored from a backup, no stream has an offset below this. Otherwise it is 0. */
  readonly firstOffset?: Lamport;
}

const whole: Extent = {
  time: 0,
  start: { index: 1, firstId: 1 },
  keysFrom: 0,
  keep: { bytes: 0, seconds: 0 },
  gap: { firstId: 0, nextId: 0, wallTime: 0 },
};
const numbersOf = ({ time, start, keysFrom, keep, gap }: Extent): readonly number[] => [
  time,
  start.index,
  start.firstId,
  keysFrom,
  keep.bytes,
  keep.seconds,
  gap.firstId,
  gap.nextId,
  gap.wallTime,
];
const numbersOfWhole = numbersOf(whole);

export class Configuration implements ConfigurationFields, Extent, CompactionState {
  readonly format: number;
  readonly revision: Index;
  readonly voters: readonly Voter[];
  readonly removed: readonly RemovedDisk[];
  readonly time: number;
  readonly start: Extent['start'];
  readonly keysFrom: Index;
  readonly keep: Extent['keep'];
  readonly gap: Extent['gap'];
  readonly tableFrom: Index;
  readonly startLamport: Lamport;
  readonly archive: ArchiveState | null;
  readonly firstOffset: Lamport;
  readonly horizon: Index;
  readonly shortKeyFloor: LogPlace;
  readonly horizonHold: HorizonHold | null;
  readonly checkpointSizes: CheckpointSizes | null;
  readonly #now: readonly Voter[];
  readonly #before: readonly Voter[];
  /** True unless a membership change (joint consensus) is in progress. */
  readonly isSettled: boolean;

  constructor(fields: ConfigurationFields) {
    const { format, revision, voters } = fields;
    this.format = format;
    this.revision = revision;
    this.voters = voters;
    this.removed = fields.removed ?? [];
    this.time = fields.time ?? whole.time;
    this.start = fields.start ?? whole.start;
    this.keysFrom = fields.keysFrom ?? whole.keysFrom;
    this.keep = fields.keep ?? whole.keep;
    this.gap = fields.gap ?? whole.gap;
    this.tableFrom = fields.tableFrom ?? 0;
    this.startLamport = fields.startLamport ?? 0;
    this.archive = fields.archive ?? null;
    this.firstOffset = fields.firstOffset ?? 0;
    this.horizon = fields.horizon ?? beforeCompaction.horizon;
    this.shortKeyFloor = fields.shortKeyFloor ?? beforeCompaction.shortKeyFloor;
    this.horizonHold = fields.horizonHold ?? null;
    this.checkpointSizes = fields.checkpointSizes ?? null;
    this.isSettled = voters.every(({ isNow, isBefore }) => isNow === isBefore);
    this.#now = voters.filter(({ isNow }) => isNow);
    this.#before = this.isSettled ? this.#now : voters.filter(({ isBefore }) => isBefore);
  }

  /** The greatest value reached by a majority of the old set and a majority of the new set, or 0 if there are no voters. */
  reached(valueAt: (voter: Voter) => number): number {
    const now = reachedByMajority(this.#now.map(valueAt));
    return this.isSettled ? now : Math.min(now, reachedByMajority(this.#before.map(valueAt)));
  }
  decides(has: (voter: Voter) => boolean): boolean {
    return this.reached((voter) => (has(voter) ? 1 : 0)) > 0;
  }
  hasVoter(id: NodeId, disk: Incarnation | undefined): boolean {
    return this.voters.some((voter) => voter.id === id && voter.disk === disk);
  }
  /** Whether the node is in the new set, which remains after the change. */
  isNow(id: NodeId, disk: Incarnation | undefined): boolean {
    return this.#now.some((voter) => voter.id === id && voter.disk === disk);
  }
  wasRemoved(id: NodeId, disk: Incarnation): boolean {
    return this.removed.some((one) => one.id === id && one.disk === disk);
  }
  /** The id of the first message after this entry: `nextId`, unless the gap starts there (R42). */
  nextIdFrom(nextId: number): number {
    return nextId === this.gap.firstId ? this.gap.nextId : nextId;
  }
  /** Whether any field that requires format 3 differs from its default. */
  get hasExtent(): boolean {
    return this.hasTableOrArchive || numbersOf(this).some((value, i) => value !== numbersOfWhole[i]);
  }
  get hasTableOrArchive(): boolean {
    return this.tableFrom > 0 || this.archive !== null;
  }
  get ids(): readonly NodeId[] {
    return [...new Set(this.voters.map(({ id }) => id))];
  }
}

export const startOf = ({ start, startLamport }: Configuration): Start => ({
  index: start.index,
  firstId: start.firstId,
  lamport: startLamport,
});

export const emptyConfiguration = new Configuration({ format: firstFormat, revision: 0, voters: [] });

/** The initial configuration of a cluster that was formed with this roster. */
export const formedWith = (roster: Roster): Configuration =>
  new Configuration({
    format: firstFormat,
    revision: 0,
    voters: [...roster]
      .sort(([a], [b]) => a - b)
      .map(([id, disk]) => ({ id, disk, address: '', isNow: true, isBefore: true })),
  });

export function encodeConfiguration(configuration: Configuration): Buffer {
  const { format, revision, voters, removed } = configuration;
  const out = new ByteWriter(256);
  out
    .u16(format)
    .f64(revision)
    .varint(voters.length + removed.length);
  for (const { id, disk, address, isNow, isBefore } of voters)
    out
      .u16(id)
      .text(disk)
      .u8((isNow ? 1 : 0) | (isBefore ? 2 : 0))
      .text(address);
  for (const { id, disk } of removed) out.u16(id).text(disk).u8(0).text('');
  if (format >= firstOffsetVersion) out.varint(configuration.firstOffset);
  if (configuration.hasExtent) for (const value of numbersOf(configuration)) out.f64(value);
  if (configuration.hasTableOrArchive) out.f64(configuration.tableFrom).f64(configuration.startLamport);
  if (configuration.tableFrom > 0) writeCompactionState(out, configuration);
  if (configuration.archive) archiveLayout.write(out, configuration.archive);
  return out.finish();
}

/** Reads a configuration, which must be the last thing in the reader. Check `reader.ok` for errors. */
export function readConfiguration(reader: ByteReader): Configuration {
  const format = reader.u16();
  const revision = reader.integer();
  const count = reader.varint();
  if (format < firstFormat || count < 1 || count > 2 * maxVoters + maxRemovedDisks) reader.fail();
  const voters: Voter[] = [];
  const removed: RemovedDisk[] = [];
  for (let i = 0; i < count && reader.ok; i++) {
    const [id, disk, sets, address] = [reader.u16(), reader.text(64), reader.u8(), reader.text(maxAddressBytes)];
    if (!isNodeId(id) || disk === '' || sets > 3) reader.fail();
    if (sets === 0 && address === '' && format >= removedDisksVersion) removed.push({ id, disk });
    else if (sets === 0 || removed.length > 0) reader.fail();
    else voters.push({ id, disk, address, isNow: (sets & 1) !== 0, isBefore: (sets & 2) !== 0 });
  }
  const firstOffset = format >= firstOffsetVersion ? reader.varint() : 0;
  const extent = reader.left > 0 ? readExtent(reader) : whole;
  const streams = reader.left > 0 ? { tableFrom: reader.integer(), startLamport: reader.integer() } : null;
  const compaction = streams?.tableFrom && format >= compactionVersion ? readCompactionState(reader) : null;
  const archive = reader.left > 0 ? archiveLayout.read(reader) : null;
  if (streams?.tableFrom === 0 && !archive) reader.fail();
  const configuration = new Configuration({
    format,
    revision,
    voters,
    removed,
    firstOffset,
    ...extent,
    ...streams,
    ...compaction,
    archive,
  });
  const sets = [voters.filter(({ isNow }) => isNow), voters.filter(({ isBefore }) => isBefore)];
  if (!sets.every(isElectorate) || configuration.hasExtent !== (extent !== whole)) reader.fail();
  return configuration;
}
function readExtent(reader: ByteReader): Extent {
  const next = (): number => reader.integer();
  const extent: Extent = {
    time: next(),
    start: { index: next(), firstId: next() },
    keysFrom: next(),
    keep: { bytes: next(), seconds: next() },
    gap: { firstId: next(), nextId: next(), wallTime: next() },
  };
  const { start, gap } = extent;
  const isGap = gap.firstId === 0 ? gap.nextId === 0 : gap.firstId < gap.nextId;
  if (start.index < 1 || start.firstId < 1 || !isGap) reader.fail();
  return extent;
}
const isElectorate = (voters: readonly Voter[]): boolean =>
  voters.length % 2 === 1 && voters.length <= maxVoters && new Set(voters.map(({ id }) => id)).size === voters.length;

export function decodeConfiguration(bytes: Buffer): Configuration | 'malformed' {
  const reader = new ByteReader(bytes);
  const configuration = readConfiguration(reader);
  return reader.done ? configuration : 'malformed';
}
