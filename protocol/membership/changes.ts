/**
 * Admin requests: the changes that an operator can ask for, and how the leader decides on them (R28, R40). Pure.
 *
 *   {voters: [8001, 8002, {id: 8003, disk: '9f…'}]}   set the voters; the disk defaults to the voting or connected one
 *   {format: 10}                                      agree on a log format, which earlier releases may not know
 *   {first_id: 1200000}                               trim the messages before this id (R32)
 *   {keep: {bytes: 50e9, seconds: 0}}                 set the retention; 0 means no limit (R37)
 *   {next_id: 1200000}                                set the next message's id, so that a restore keeps the backup's ids
 *   {first_offset: 1e12}                              skip the Lamport times below this one, so that a restore reuses no offset
 *   {archive: {seconds: 2592000}}                     set the archive's retention; 0 keeps everything (R68)
 *   {archive: 'off'}                                  forget the archive, so that trims no longer wait for it
 *
 * A dangerous request is refused, with the reason and the next step.
 */

import { type Index, isNodeId, type Lamport, type NodeId } from '../epoch.ts';
import { firstFormat, floorFormat, newestFormat } from '../formats/logFormats.ts';
import { asRecord } from '../unknown.ts';
import {
  Configuration,
  type Incarnation,
  maxRemovedDisks,
  maxVoters,
  minIdGap,
  type RemovedDisk,
  type Voter,
} from './configuration.ts';

export interface VoterChoice {
  readonly id: NodeId;
  readonly disk?: Incarnation;
}
export type Keep = Configuration['keep'];
export type Change =
  | { readonly voters: readonly VoterChoice[] }
  | { readonly format: number }
  | { readonly first_id: number }
  | { readonly next_id: number }
  | { readonly first_offset: Lamport }
  | { readonly keep: Keep }
  | { readonly archive: ArchiveChange };
export type ArchiveChange = 'off' | { readonly seconds: number };
export interface Order {
  /**
   * The revision that the operator saw, so that concurrent changes are detected. Null makes the request unconditional.
   *
   * An unconditional request can arrive twice, because it is retried after a leader change. It describes the desired state, so
   * the repeat normally does nothing. It could only undo another change made during the second in which it is retried.
   */
  readonly revision: Index | null;
  readonly change: Change;
  /** Set if a node asks for its own vote. Such a request cannot undo an operator's removal (R59). */
  readonly isAutomatic?: true;
}

/** A node as its leader sees it. */
export interface Candidate {
  readonly id: NodeId;
  readonly disk: Incarnation;
  /** The address at which its peers reach it, or empty if it does not advertise one. */
  readonly address: string;
  /** The newest log format that it supports. */
  readonly format: number;
  /** Whether it has nearly caught up with the log. */
  readonly isNear: boolean;
  /** Whether it has an `ARCHIVE_URL`. A node knows that only about itself. */
  readonly archives?: boolean;
}

export type Verdict =
  | { readonly kind: 'append'; readonly configuration: (index: Index) => Configuration | null }
  /** Move the start of the log to this message. That takes more than one entry. */
  | { readonly kind: 'trim'; readonly firstId: number }
  /** Make the log reach this Lamport time, unless it has already. */
  | { readonly kind: 'skip'; readonly lamport: Lamport }
  /** The cluster is already in the requested state. */
  | { readonly kind: 'done' }
  | { readonly kind: 'refused'; readonly code: 'CLUSTER_CHANGED' | 'CLUSTER_REFUSED'; readonly reason: string };

const refuse = (reason: string): Verdict => ({ kind: 'refused', code: 'CLUSTER_REFUSED', reason });
const listed = (ids: readonly NodeId[]): string => ids.join(', ');

/**
 * Decides on an admin request. `configuration` must be settled and committed. `lastId` is the id of the newest message, and
 * `nextId` is the next id after the end of the log.
 */
export function judgeAdminRequest(
  { revision, change, isAutomatic }: Order,
  configuration: Configuration,
  connected: readonly Candidate[],
  lastId = 0,
  nextId = lastId + 1,
  minRetainedBytes = minRetention.bytes,
): Verdict {
  const verdict =
    'next_id' in change
      ? judgeNextId(change.next_id, configuration, nextId)
      : judgeChange(change, configuration, connected, lastId, minRetainedBytes, isAutomatic);
  const isOutdated = revision !== null && revision !== configuration.revision;
  if (verdict.kind === 'done' || !isOutdated) return verdict;
  const reason = `the cluster has changed in the meantime: the voters are now ${listed(configuration.ids)}. Check its status and try again`;
  return { kind: 'refused', code: 'CLUSTER_CHANGED', reason };
}

function judgeChange(
  change: Exclude<Change, { readonly next_id: number }>,
  configuration: Configuration,
  connected: readonly Candidate[],
  lastId: number,
  minRetainedBytes: number,
  isAutomatic = false,
): Verdict {
  if ('format' in change) return judgeFormat(change.format, configuration, connected);
  if ('first_id' in change) return judgeStart(change.first_id, configuration, lastId);
  if ('first_offset' in change) return { kind: 'skip', lamport: change.first_offset };
  if ('keep' in change) return judgeRetention(change.keep, configuration, minRetainedBytes);
  if ('archive' in change) return judgeArchive(change.archive, configuration, connected);
  return judgeVoters(change.voters, configuration, connected, isAutomatic);
}

function judgeStart(firstId: number, { start }: Configuration, lastId: number): Verdict {
  if (firstId <= start.firstId) return { kind: 'done' };
  if (firstId > lastId)
    return refuse(
      lastId === 0 ? 'there are no messages yet' : `the newest message is ${lastId}, and it cannot be removed`,
    );
  return { kind: 'trim', firstId };
}

/** The minimum retention. With less, entries would be trimmed while a learner is still copying them. */
export const minRetention: Keep = { bytes: 256 * 1024 * 1024, seconds: 10 };
/** A small disk needs a lower limit, but the log always has the segment that it is writing. */
export const minRetainedBytesOf = (segmentBytes: number): number => Math.min(minRetention.bytes, 2 * segmentBytes);

function judgeRetention({ bytes, seconds }: Keep, configuration: Configuration, minBytes: number): Verdict {
  const { keep } = configuration;
  if (bytes === keep.bytes && seconds === keep.seconds) return { kind: 'done' };
  if (bytes > 0 && bytes < minBytes) return refuse(`the retention limit must be at least ${minBytes} bytes`);
  if (seconds > 0 && seconds < minRetention.seconds)
    return refuse(`the retention limit must be at least ${minRetention.seconds} seconds`);
  return {
    kind: 'append',
    configuration: (index) => new Configuration({ ...configuration, keep: { bytes, seconds }, revision: index }),
  };
}

function judgeArchive(change: ArchiveChange, configuration: Configuration, connected: readonly Candidate[]): Verdict {
  const { archive } = configuration;
  const becomes = (next: Configuration['archive']): Verdict => ({
    kind: 'append',
    configuration: (revision) => new Configuration({ ...configuration, archive: next, revision }),
  });
  if (change === 'off') {
    if (connected.some(({ archives }) => archives))
      return refuse('the leader would open the archive again: first restart all nodes without ARCHIVE_URL');
    return archive ? becomes(null) : { kind: 'done' };
  }
  const { seconds } = change;
  if (!archive) return refuse('this cluster has no archive: start all nodes with ARCHIVE_URL');
  if (seconds > 0 && seconds < minRetention.seconds)
    return refuse(`the retention limit must be at least ${minRetention.seconds} seconds`);
  return seconds === archive.seconds ? { kind: 'done' } : becomes({ ...archive, seconds });
}

export function judgeFormat(format: number, configuration: Configuration, connected: readonly Candidate[]): Verdict {
  if (format <= configuration.format) return { kind: 'done' };
  if (format > newestFormat) return refuse(`this release supports formats up to ${newestFormat}`);
  const { voters } = configuration;
  const there = connected.filter(({ id, disk }) => voters.some((voter) => voter.id === id && voter.disk === disk));
  const old = there.filter((one) => one.format < format);
  if (old.length > 0)
    return refuse(
      `${listed(old.map(({ id }) => id))} run an older release that does not support this format: upgrade them first`,
    );
  // Do not wait for voters that are down, because they may be lost for good. If one comes back with an older release, it is refused (R39).
  if (there.length * 2 <= voters.length) return refuse('a majority of the voters must be connected: start them first');
  // The first format has no configurations. An empty entry introduces them, so leaving that format takes two entries.
  if (configuration.format === firstFormat) return { kind: 'append', configuration: () => null };
  return {
    kind: 'append',
    configuration: (index) => new Configuration({ ...configuration, format, revision: index }),
  };
}

function judgeNextId(wanted: number, configuration: Configuration, nextId: number): Verdict {
  if (wanted === nextId) return { kind: 'done' };
  // A configuration holds only one gap, and the record of a rescue must not be overwritten.
  if (configuration.gap.wallTime > 0)
    return refuse('this log was rescued and already has an id gap: restore into a new cluster');
  const least = nextId === 1 ? 2 : nextId + minIdGap;
  if (wanted < least)
    return refuse(`the next id is ${nextId}; ids can continue from there, or from ${least} or higher`);
  const gap = { firstId: nextId, nextId: wanted, wallTime: 0 };
  return { kind: 'append', configuration: (revision) => new Configuration({ ...configuration, revision, gap }) };
}

/**
 * The format on which a new cluster agrees by itself, before its first message (R40). That is the newest one that all its founders knew,
 * so that its nodes can still go back to their release. `foundersFormat` stands in for the voters that are not connected.
 */
export function initialFormat({ voters }: Configuration, connected: readonly Candidate[], foundersFormat = 0): number {
  const knownTo = ({ id, disk }: Voter): number =>
    connected.find((one) => one.id === id && one.disk === disk)?.format ?? foundersFormat;
  return Math.max(floorFormat, Math.min(foundersFormat, ...voters.map(knownTo)));
}

function judgeVoters(
  wanted: readonly VoterChoice[],
  configuration: Configuration,
  connected: readonly Candidate[],
  isAutomatic: boolean,
): Verdict {
  const voters = configuration.voters.map((voter) => located(voter, connected));
  const ids = wanted.map(({ id }) => id);
  if (ids.length % 2 === 0 || ids.length > maxVoters || new Set(ids).size < ids.length)
    return refuse(`a cluster needs 1, 3, 5 or 7 distinct voters, but got ${listed(ids)}`);
  const chosen: Voter[] = [];
  for (const { id, disk } of wanted) {
    const present = voters.find((voter) => voter.id === id);
    const joining = connected.find((one) => one.id === id);
    if (present && (disk === undefined || disk === present.disk)) chosen.push({ ...present, isBefore: false });
    else if (!joining || (disk !== undefined && joining.disk !== disk))
      return refuse(
        `node ${id} is not connected${disk === undefined ? '' : ' on that disk'}: start it and let it copy the log`,
      );
    else if (isAutomatic && configuration.wasRemoved(id, joining.disk))
      return refuse(
        `an operator has removed node ${id}: add it with "distributed-log voters", or give it an empty data folder`,
      );
    else if (!joining.isNear) return refuse(`node ${id} is still copying the log: wait until it has caught up`);
    else chosen.push({ id, disk: joining.disk, address: joining.address, isNow: true, isBefore: false });
  }
  const has = (those: readonly Voter[], { id, disk }: RemovedDisk): boolean =>
    those.some((one) => one.id === id && one.disk === disk);
  if (chosen.length === voters.length && chosen.every((voter) => has(voters, voter))) return { kind: 'done' };
  const there = (those: readonly Voter[]): number =>
    those.filter(({ id, disk }) => connected.some((one) => one.id === id && one.disk === disk && one.isNear)).length;
  for (const [set, name] of [
    [voters, 'current'],
    [chosen, 'new'],
  ] as const)
    if (there(set) * 2 <= set.length)
      return refuse(`no majority of the ${name} voters is connected and up to date, so the change could not complete`);
  const both = [
    ...voters.map((voter) => ({ ...voter, isNow: has(chosen, voter), isBefore: true })),
    ...chosen.filter((voter) => !has(voters, voter)),
  ].sort((a, b) => a.id - b.id);
  const removed = [...configuration.removed, ...(isAutomatic ? [] : voters)]
    .filter((one) => !has(chosen, one))
    .map(({ id, disk }) => ({ id, disk }))
    .slice(-maxRemovedDisks);
  return {
    kind: 'append',
    configuration: (index) => new Configuration({ ...configuration, revision: index, voters: both, removed }),
  };
}

/** Fills in a voter's address. Founders are otherwise known only through PEERS, and a new node's PEERS may not list them. */
function located(voter: Voter, connected: readonly Candidate[]): Voter {
  const found = connected.find(({ id, disk }) => id === voter.id && disk === voter.disk);
  return voter.address !== '' || !found ? voter : { ...voter, address: found.address };
}

/** The second entry of a joint consensus change, in which only the new set of voters remains (R28). */
export const settled = (configuration: Configuration): Configuration =>
  new Configuration({
    ...configuration,
    voters: configuration.voters.filter(({ isNow }) => isNow).map((voter) => ({ ...voter, isBefore: true })),
  });

/** Keeps a mistyped id from using up the safe integers. */
export const maxId = 2 ** 52;
/** Leaves most of the Lamport times that peers accept. */
export const maxFirstOffset = 2 ** 50;

/** Validates an admin request from untrusted input. Returns null if it is invalid. */
export function orderIn(value: unknown): Order | null {
  if (typeof value !== 'object' || value === null) return null;
  const { revision = null, change, isAutomatic } = value as Partial<Record<keyof Order, unknown>>;
  const read = changeIn(change) ?? skipIn(change);
  const isRevision = revision === null || (Number.isSafeInteger(revision) && (revision as number) >= 0);
  if (!read || !isRevision) return null;
  return { revision: revision as Index | null, change: read, ...(isAutomatic === true && { isAutomatic }) };
}
export function changeIn(value: unknown): Change | null {
  if (typeof value !== 'object' || value === null || Object.keys(value).length !== 1) return null;
  const { voters, format, first_id, next_id, keep, archive } = value as Readonly<Record<string, unknown>>;
  if (format !== undefined) return isCount(format, 1) ? { format } : null;
  if (first_id !== undefined) return isCount(first_id, 1) ? { first_id } : null;
  if (next_id !== undefined) return isCount(next_id, 1) && next_id <= maxId ? { next_id } : null;
  if (keep !== undefined) return keepIn(keep);
  if (archive !== undefined) return archiveIn(archive);
  if (!Array.isArray(voters) || voters.length === 0 || voters.length > 2 * maxVoters) return null;
  const read = voters.map(voterIn);
  return read.every((voter) => voter !== null) ? { voters: read as VoterChoice[] } : null;
}
const isCount = (value: unknown, least: number): value is number =>
  Number.isSafeInteger(value) && (value as number) >= least;
/** Only `POST /v1/restore` makes this request. */
function skipIn(value: unknown): Change | null {
  const { first_offset } = asRecord(value);
  return isCount(first_offset, 1) && first_offset <= maxFirstOffset ? { first_offset } : null;
}
function keepIn(value: unknown): Change | null {
  if (typeof value !== 'object' || value === null) return null;
  const { bytes, seconds, ...rest } = value as Readonly<Record<string, unknown>>;
  if (Object.keys(rest).length > 0 || !isCount(bytes, 0) || !isCount(seconds, 0)) return null;
  return { keep: { bytes, seconds } };
}
function archiveIn(value: unknown): Change | null {
  if (value === 'off') return { archive: value };
  if (typeof value !== 'object' || value === null) return null;
  const { seconds, ...rest } = value as Readonly<Record<string, unknown>>;
  return Object.keys(rest).length === 0 && isCount(seconds, 0) ? { archive: { seconds } } : null;
}
function voterIn(value: unknown): VoterChoice | null {
  if (isNodeId(value)) return { id: value };
  if (typeof value !== 'object' || value === null) return null;
  const { id, disk, ...rest } = value as { readonly id?: unknown; readonly disk?: unknown };
  if (!isNodeId(id) || Object.keys(rest).length > 0) return null;
  if (disk === undefined) return { id };
  return typeof disk === 'string' && disk.length > 0 && disk.length <= 64 ? { id, disk } : null;
}
