/**
 * The part of the stream table that follows from the metadata of jobs. `StreamTable` owns it, and notifies it of every change to that.
 *
 * Invariants, over the rows that this node knows (R49):
 * - `#counts` has the number of jobs in each state, for exactly the queues that have any. Under `withStepsKeyOf`, it has the same for
 *   the open jobs that have stored a step.
 * - `#index` leads to an open job from its unique key, from its copy in a sequence or schedule, and from the letter that is replayed in one.
 *   It also leads to the members of each family, and to a dead job that relays cancellations from its letter (R165).
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import { Overlay } from '../../collections/overlay.ts';
import { PackedMap, type Packing, type PageImage, type Snapshot, type SortedMap } from '../../collections/packedMap.ts';
import { isParked, type Position } from '../../schema/groupRows.ts';
import { isOpen, type JobMetadata, type StoredState, storedStates, withState } from '../../schema/jobMetadata.ts';
import { queueNameOf } from '../../schema/jobNames.ts';
import { compareTextAt, textAt } from '../../schema/packing.ts';
import { type StreamId, type StreamRow, withMetadata } from '../../schema/rows.ts';
import { nextAfter, rangeBelow, type StreamMap } from '../streams/streamMap.ts';
import { RecentEvents } from './recentEvents.ts';
import { QueueStats } from './stats.ts';

/** The state of the open job whose turn it is at this position. */
export function stateAt(position: Position): StoredState {
  const { isDead, lease, isBackingOff, failures, hasCrashed } = position;
  if (isParked(position)) return 'delayed';
  if (isDead) return 'dying';
  if (lease && !lease.isRevoked) return 'running';
  return isBackingOff === true && (failures > 0 || hasCrashed) ? 'retrying' : 'waiting';
}

/** A job that is delivered from its record follows its queue's position there, so its leases need no further operation. */
export function rowAt(row: StreamRow, position: Position, at: Lamport): StreamRow {
  const { job } = row;
  if (!job || !isOpen(job) || job.line !== undefined || job.state === 'delayed') return row;
  const state = stateAt(position);
  return state === job.state ? row : withMetadata(row, withState(job, state, at));
}

export interface IndexEntry {
  readonly key: string;
  readonly record: StreamId;
}
const indexPacking: Packing<string, IndexEntry> = {
  keyOf: ({ key }) => key,
  keyAt: textAt,
  compareAt: compareTextAt,
  write: (out, { key, record }) => void out.text(key).varint(record),
  read: (from) => ({ key: from.text(), record: from.varint() }),
};

const uniqueKeyOf = (queue: string, unique: string): string => `${queue}/${unique}`;
const copyKeyOf = (stream: StreamId, count: number): string => `${stream.toString(36)} ${count.toString(36)}`;
const letterKeyOf = (offset: Lamport): string => offset.toString(36);

/**
 * A *family* is a set of jobs that are cancelled together: the children of a parent that are not detached, or those of one of its calls
 * that fails fast. A member's key is one of the first three signs, then its family, and then its own id. No other key begins with a sign.
 */
const childSign = '~';
const orphanSign = '!';
const failureSign = '*';
const deathSign = '^';
/** A child that has ended is listed under this sign if an `onCancelled` may still wait for it (R176). */
const endedSign = '+';
const familyOf = (parent: StreamId, failGroup?: number): string =>
  `${parent.toString(36)}${failGroup === undefined ? '' : `:${failGroup.toString(36)}`} `;
const familyIn = (key: string): string => key.slice(1, key.indexOf(' ') + 1);

function keysInFamilies(id: StreamId, job: JobMetadata): readonly string[] {
  const { parent, failGroup, relaysCancel, letter, state } = job;
  if (parent === undefined && !relaysCancel) return noKeys;
  const keys = relaysCancel && state === 'dead' && letter ? [deathSign + letterKeyOf(letter.offset)] : [];
  if (parent === undefined) return keys;
  if (!job.detached && (isOpen(job) || relaysCancel)) {
    const member = familyOf(parent) + id.toString(36);
    keys.push(childSign + member);
    if (job.isOrphan) keys.push(orphanSign + member);
  }
  if (job.lastLease && !job.detached) keys.push(endedSign + familyOf(parent) + id.toString(36));
  if (failGroup !== undefined && state !== 'done') {
    const member = familyOf(parent, failGroup) + id.toString(36);
    keys.push((isOpen(job) ? childSign : failureSign) + member);
    if (job.hasFailedSibling) keys.push(orphanSign + member);
  }
  return keys;
}

/** The name of a queue has no slash. */
const withStepsKeyOf = (queue: string): string => `${queue}/steps`;
const stateWithSteps = (row: StreamRow | undefined): StoredState | undefined =>
  row?.job?.hasStoredStep && isOpen(row.job) ? row.job.state : undefined;

const noKeys: readonly string[] = [];

function keysOf(queue: string, row: StreamRow | undefined): readonly string[] {
  if (!row?.job) return noKeys;
  const { unique, line, copy, letter } = row.job;
  const asChild = keysInFamilies(row.id, row.job);
  const keys = unique === undefined ? asChild : [...asChild, uniqueKeyOf(queue, unique)];
  if (line && copy) return [...keys, copyKeyOf(line, copy.count)];
  return line && letter ? [...keys, letterKeyOf(letter.offset)] : keys;
}

export interface JobsImage {
  readonly counts: readonly (readonly [queue: string, byState: readonly number[]])[];
  readonly index: readonly PageImage[];
}

export class JobTable {
  readonly #counts = new Map<string, number[]>();
  readonly #index: SortedMap<string, IndexEntry>;
  /** The figures of each queue. A draft shares them with its committed table. */
  readonly stats: Map<string, QueueStats>;
  /** Only the leader's draft has any. */
  readonly recentEvents = new RecentEvents();

  /** With `base`, this is a draft of that table. */
  constructor(base?: JobTable) {
    this.#index = base ? new Overlay(base.#index, indexPacking) : new PackedMap(indexPacking);
    this.stats = base?.stats ?? new Map();
    for (const [queue, counts] of base ? base.#counts : []) this.#counts.set(queue, [...counts]);
  }
  begin(at: Lamport, appliedTo: Lamport): void {
    if (this.#index instanceof Overlay) this.#index.begin(at, appliedTo);
  }

  /** Only a committed table has an image, or loads one. */
  image(): Snapshot<JobsImage> {
    const index = (this.#index as PackedMap<string, IndexEntry>).snapshot();
    const counts = Array.from(this.#counts, ([queue, byState]) => [queue, [...byState]] as const);
    return { image: { counts, index: index.pages }, release: () => index.release() };
  }
  load({ counts, index }: JobsImage): void {
    for (const [queue, byState] of counts) this.#counts.set(queue, [...byState]);
    (this.#index as PackedMap<string, IndexEntry>).load(index);
  }

  check(streams: StreamMap): void {
    const entries = [...this.#index.from('')];
    if (entries.length === 0) return;
    const rows = new Map(Array.from(streams.within(rangeBelow('')), ({ row }) => [row.id, row]));
    for (const { key, record } of entries) {
      const row = rows.get(record);
      const keys =
        row?.job && (isOpen(row.job) ? keysOf(queueNameOf(row.name) ?? '', row) : keysInFamilies(record, row.job));
      invariant(!!keys?.includes(key), 'R89', 'an entry of the job index does not lead to a job with that key');
    }
  }

  get isEmpty(): boolean {
    return this.#counts.size === 0;
  }
  countOf(queue: string, state: StoredState): number {
    return this.#counts.get(queue)?.[storedStates.indexOf(state)] ?? 0;
  }

  /** These three are about the open jobs that have stored a step. */
  hasAnyWithSteps(queue: string): boolean {
    return this.#counts.has(withStepsKeyOf(queue));
  }
  countWithSteps(queue: string): number {
    return this.#counts.get(withStepsKeyOf(queue))?.reduce((sum, count) => sum + count) ?? 0;
  }
  countParked(queue: string): number {
    return this.countOf(withStepsKeyOf(queue), 'delayed');
  }

  statsOf(queue: string): QueueStats {
    const known = this.stats.get(queue);
    const stats = known ?? new QueueStats();
    if (!known) this.stats.set(queue, stats);
    return stats;
  }

  /** These three return the id of an open job's record. */
  withKey(queue: string, unique: string): StreamId | undefined {
    return this.#index.get(uniqueKeyOf(queue, unique))?.record;
  }
  withCopy(stream: StreamId, count: number): StreamId | undefined {
    return this.#index.get(copyKeyOf(stream, count))?.record;
  }
  withLetter(offset: Lamport): StreamId | undefined {
    return this.#index.get(letterKeyOf(offset))?.record;
  }

  /** The dead job with this letter, if it relays cancellations. */
  withDeath(offset: Lamport): StreamId | undefined {
    return this.#index.get(deathSign + letterKeyOf(offset))?.record;
  }
  /** A member of this family that is open or relays cancellations. */
  firstChildOf(parent: StreamId, failGroup?: number): StreamId | undefined {
    const [first] = this.#entriesWith(childSign + familyOf(parent, failGroup));
    return first?.record;
  }
  childrenOf(parent: StreamId, max: number): StreamId[] {
    const children: StreamId[] = [];
    for (const { record } of this.#entriesWith(childSign + familyOf(parent))) if (children.push(record) === max) break;
    return children;
  }
  endedChildrenOf(parent: StreamId): StreamId[] {
    return Array.from(this.#entriesWith(endedSign + familyOf(parent)), ({ record }) => record);
  }
  hasFailureIn(parent: StreamId, failGroup: number): boolean {
    const [first] = this.#entriesWith(failureSign + familyOf(parent, failGroup));
    return first !== undefined;
  }
  has({ key }: IndexEntry): boolean {
    return this.#index.get(key) !== undefined;
  }
  get hasChildren(): boolean {
    const [first] = this.#entriesWith(childSign);
    return first !== undefined;
  }
  get hasOrphans(): boolean {
    const [first] = this.#entriesWith(orphanSign);
    return first !== undefined;
  }
  /** A page of the children that have a flagged sibling, or are flagged themselves (R165). `last` ends the previous page. */
  orphansAfter(last: IndexEntry | undefined, max: number): IndexEntry[] {
    const page: IndexEntry[] = [];
    let after = last?.key ?? '';
    for (const flagged of this.#entriesWith(orphanSign, orphanSign + familyIn(after)))
      for (const child of this.#entriesWith(childSign + familyIn(flagged.key), nextAfter(after))) {
        if (page.push(child) === max) return page;
        after = child.key;
      }
    return page;
  }
  /** The entries whose keys have this prefix, from the key `from` on. */
  *#entriesWith(prefix: string, from = prefix): Iterable<IndexEntry> {
    const index = this.#index;
    const low = from > prefix ? from : prefix;
    const { high } = rangeBelow(prefix);
    for (const entry of index instanceof Overlay ? index.from(low, high) : index.from(low)) {
      if (entry.key >= high) return;
      yield entry;
    }
  }

  changed(before: StreamRow | undefined, after: StreamRow | undefined): void {
    const { id, name } = after ?? (before as StreamRow);
    const queue = queueNameOf(name) ?? '';
    this.moved(queue, before?.job?.state, after?.job?.state);
    if (before?.job?.hasStoredStep || after?.job?.hasStoredStep)
      this.moved(withStepsKeyOf(queue), stateWithSteps(before), stateWithSteps(after));
    const oldKeys = keysOf(queue, before);
    const newKeys = keysOf(queue, after);
    // A job that replaces another takes its unique key just before that one is cancelled.
    for (const key of oldKeys)
      if (!newKeys.includes(key) && this.#index.get(key)?.record === id) this.#index.delete(key);
    for (const key of newKeys) if (!oldKeys.includes(key)) this.#index.set({ key, record: id });
  }
  /** This is all that `changed` does for a job without keys. */
  moved(queue: string, from: StoredState | undefined, to: StoredState | undefined): void {
    if (to) this.#count(queue, to, 1);
    if (from) this.#count(queue, from, -1);
  }
  #count(queue: string, state: StoredState, sign: 1 | -1): void {
    const known = this.#counts.get(queue);
    const counts = known ?? storedStates.map(() => 0);
    const i = storedStates.indexOf(state);
    const count = (counts[i] as number) + sign;
    invariant(count >= 0, 'R89', 'a queue has lost a job that it did not have');
    counts[i] = count;
    if (!known) this.#counts.set(queue, counts);
    else if (count === 0 && counts.every((each) => each === 0)) this.#counts.delete(queue);
  }
}
