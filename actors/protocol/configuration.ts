/**
 * Configuration: which disks vote, and what decides (R26, R27). It stands in the log, in `config` entries; before the first
 * of them the roster counts that the cluster was formed with.
 *
 *   settled: now = before --a change--> both sets decide --the new one is committed--> settled
 *
 * A1. A disk votes, not an id (R31): under the id of a lost one another disk may stand in the new set.
 * A2. There is one place that counts a majority: `reached`.
 *
 *   format u16 | revision f64 | voters varint | then each: id u16, disk text, sets u8 (1 now, 2 before), address text
 *   | in format 3, where one of these is not 0 (the start: not 1): time f64 | start: index f64, first id f64 | keys from f64
 *   | keep: bytes f64, seconds f64 | gap: first id f64, next id f64, wall time f64
 */
import { ByteReader, ByteWriter } from './bytes.ts';
import { type Index, isNodeId, type NodeId, reachedByMajority } from './epoch.ts';

/** A node's life on one disk: drawn when the disk was empty. 16 hexadecimal digits. */
export type Incarnation = string;
export type Roster = ReadonlyMap<NodeId, Incarnation>;

/** Voters in a cluster, at most. */
export const maxVoters = 7;
/** PEERS of a node that joins names them, and itself. */
export const maxMembers = maxVoters + 1;
export const maxAddressBytes = 300;
/** What may be written to logs and folders (R40): 2 has configurations in the log, 3 logs that begin anywhere and have a gap, 4 runs. */
export const newestFormat = 4;

export interface Voter {
  readonly id: NodeId;
  readonly disk: Incarnation;
  /** Where its peers reach it, `host:port`; empty where only their PEERS say it. */
  readonly address: string;
  readonly isNow: boolean;
  readonly isBefore: boolean;
}

/** A gap is at least so wide, unless it is before the first message: nobody takes a line that a back-up has lost for one. */
export const leastGap = 1_000_000;

/** What only format 3 can say. */
interface Extent {
  /** Seconds that the cluster has been led, up to this entry. */
  readonly time: number;
  /** The agreed beginning of the log. The first id may lie within the batch that begins at `index`. */
  readonly start: { readonly index: Index; readonly firstId: number };
  /** Where the idempotency keys of earlier messages are told again; 0: nothing was ever trimmed. */
  readonly keysFrom: Index;
  /** How much of the log is kept at least; 0: no limit. */
  readonly keep: { readonly bytes: number; readonly seconds: number };
  /**
   * Ids from `firstId` up to `nextId` have no message, and never will; 0: none. `wallTime`: of the rescue, in seconds; 0 where a
   * restore went on with the ids that messages had.
   */
  readonly gap: { readonly firstId: number; readonly nextId: number; readonly wallTime: number };
}
export interface ConfigurationFields extends Partial<Extent> {
  readonly format: number;
  /** The entry that a person asked for; 0 before the first. */
  readonly revision: Index;
  /** By id, ascending. */
  readonly voters: readonly Voter[];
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

export class Configuration implements ConfigurationFields, Extent {
  readonly format: number;
  readonly revision: Index;
  readonly voters: readonly Voter[];
  readonly time: number;
  readonly start: Extent['start'];
  readonly keysFrom: Index;
  readonly keep: Extent['keep'];
  readonly gap: Extent['gap'];
  readonly #now: readonly Voter[];
  readonly #before: readonly Voter[];
  /** No change is under way. */
  readonly isSettled: boolean;

  constructor(fields: ConfigurationFields) {
    const { format, revision, voters } = fields;
    this.format = format;
    this.revision = revision;
    this.voters = voters;
    this.time = fields.time ?? whole.time;
    this.start = fields.start ?? whole.start;
    this.keysFrom = fields.keysFrom ?? whole.keysFrom;
    this.keep = fields.keep ?? whole.keep;
    this.gap = fields.gap ?? whole.gap;
    this.isSettled = voters.every(({ isNow, isBefore }) => isNow === isBefore);
    this.#now = voters.filter(({ isNow }) => isNow);
    this.#before = this.isSettled ? this.#now : voters.filter(({ isBefore }) => isBefore);
  }

  /** The greatest value that a majority of both sets has reached; 0 where nobody votes. */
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
  /** In the set that decides in the end. */
  isNow(id: NodeId, disk: Incarnation | undefined): boolean {
    return this.#now.some((voter) => voter.id === id && voter.disk === disk);
  }
  /** The id of the next message behind this entry, which would be `nextId` without it (R42). */
  nextIdFrom(nextId: number): number {
    return nextId === this.gap.firstId ? this.gap.nextId : nextId;
  }
  /** It says something that only format 3 can say. */
  get hasExtent(): boolean {
    return numbersOf(this).some((value, i) => value !== numbersOfWhole[i]);
  }
  get ids(): readonly NodeId[] {
    return [...new Set(this.voters.map(({ id }) => id))];
  }
}

export const nobodyVotes = new Configuration({ format: 1, revision: 0, voters: [] });

/** What a cluster was formed with. */
export const formedWith = (roster: Roster): Configuration =>
  new Configuration({
    format: 1,
    revision: 0,
    voters: [...roster]
      .sort(([a], [b]) => a - b)
      .map(([id, disk]) => ({ id, disk, address: '', isNow: true, isBefore: true })),
  });

export function encodeConfiguration(configuration: Configuration): Buffer {
  const { format, revision, voters } = configuration;
  const out = new ByteWriter(256);
  out.u16(format).f64(revision).varint(voters.length);
  for (const { id, disk, address, isNow, isBefore } of voters)
    out
      .u16(id)
      .text(disk)
      .u8((isNow ? 1 : 0) | (isBefore ? 2 : 0))
      .text(address);
  if (configuration.hasExtent) for (const value of numbersOf(configuration)) out.f64(value);
  return out.finish();
}

/** The last thing in its reader. Faults show in `reader.ok`. */
export function readConfiguration(reader: ByteReader): Configuration {
  const format = reader.u16();
  const revision = reader.integer();
  const count = reader.varint();
  if (format < 1 || count < 1 || count > 2 * maxVoters) reader.fail();
  const voters: Voter[] = [];
  for (let i = 0; i < count && reader.ok; i++) {
    const [id, disk, sets, address] = [reader.u16(), reader.text(64), reader.u8(), reader.text(maxAddressBytes)];
    if (!isNodeId(id) || disk === '' || sets < 1 || sets > 3) reader.fail();
    voters.push({ id, disk, address, isNow: (sets & 1) !== 0, isBefore: (sets & 2) !== 0 });
  }
  const extent = reader.left > 0 ? readExtent(reader) : whole;
  const configuration = new Configuration({ format, revision, voters, ...extent });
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
