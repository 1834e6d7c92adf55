/** Follows the leases of all groups through the committed log. */

import type { PositionOperation } from '../../../database/schema/groupOperations.ts';
import type { Position } from '../../../database/schema/groupRows.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { WriteTag } from '../../../protocol/formats/write.ts';
import { batchKindOf } from './batches.ts';

/** The number of crashes after which a job is a suspect, and after which it runs alone in its process (R70). */
export const crashesOfSuspect = 2;
export const crashesBeforeAlone = 4;

export interface Lease {
  readonly group: string;
  readonly stream: string;
  /** The name of the worker's process. */
  readonly worker: string;
  readonly grantedAt: number;
  /** How many leases have run out on the stream's next message before this one. We count them ourselves. */
  readonly crashes: number;
  /** The position as it was last logged with this lease, and when that was. */
  position: Position;
  renewedAt: number;
  end?: LeaseEnd;
}
export interface LeaseEnd {
  readonly at: number;
  /** A lease is `withdrawn` if its stream is finished or deleted. It is `revoked` if it runs out after its worker has given it up. */
  readonly how: 'settled' | 'ranOut' | 'withdrawn' | 'revoked';
  /** The position afterwards. A withdrawn lease leaves none, and neither does one that a batch has settled. */
  readonly position?: Position;
}
export type EndedLease = Lease & { readonly end: LeaseEnd };

/** Whether the leader has made a write because its time had come. Its writes that follow from a request have another number. */
export const isByDeadline = ({ origin, n }: WriteTag): boolean => origin === 0 && n === 0;

export const ranAlone = ({ position }: Lease): boolean => position.lease?.sharing === 'alone';
export const isRevoked = ({ position }: Lease): boolean => position.lease?.isRevoked === true;

/** How many tries the end of a lease has used. */
export function triesUsedBy({ position: before, end: { position: after } }: EndedLease): number {
  if (!after) return 0;
  return Math.max(0, after.failures - (after.count === before.count ? before.failures : 0));
}

export interface LeaseWatch {
  granted(lease: Lease): void;
  leaseEnded(lease: EndedLease): void;
}

/** What we know about one group in one stream. */
interface Track {
  count: number;
  crashes: number;
  lease: Lease | undefined;
}

export class Leases {
  readonly #now: () => number;
  readonly #watch: LeaseWatch;
  /** The names of streams and groups, by id. */
  readonly #streams = new Map<number, string>();
  readonly #groups = new Map<number, string>();
  /** By the stream's id, and then by the group's. */
  readonly #tracks = new Map<number, Map<number, Track>>();
  readonly #byWorker = new Map<string, Lease[]>();

  constructor(now: () => number, watch: LeaseWatch) {
    this.#now = now;
    this.#watch = watch;
  }

  /** All leases that a process has ever got, oldest first. */
  of(worker: string): readonly Lease[] {
    return this.#byWorker.get(worker) ?? [];
  }
  crashesIn(group: number, stream: number): number {
    return this.#tracks.get(stream)?.get(group)?.crashes ?? 0;
  }

  /** Call it for each committed write. */
  wrote(steps: readonly Step<Operation>[], isDeadline: boolean): void {
    for (const { head } of steps) {
      if (head.kind === 'append') this.#streams.set(head.id, head.name);
      else if (head.kind === 'group') this.#groups.set(head.row.id, head.row.name);
      else if (head.kind === 'position') this.#placed(head, isDeadline);
    }
    const how = batchKindOf(steps) === 'completions' ? 'settled' : 'withdrawn';
    for (const { head } of steps)
      if (head.kind === 'delete' || (head.kind === 'append' && head.finish)) this.#endAll(head.id, how);
  }

  #endAll(stream: number, how: LeaseEnd['how']): void {
    for (const track of this.#tracks.get(stream)?.values() ?? []) this.#end(track, { how });
    this.#tracks.delete(stream);
  }

  #placed({ position, finished }: PositionOperation, isDeadline: boolean): void {
    const track = this.#trackOf(position);
    const { lease } = track;
    if (finished || position.count !== track.count) track.crashes = 0;
    track.count = position.count;
    if (lease && position.lease) {
      lease.position = position;
      lease.renewedAt = this.#now();
    } else if (lease) {
      const how = !isDeadline ? 'settled' : isRevoked(lease) ? 'revoked' : 'ranOut';
      if (how === 'ranOut') track.crashes++;
      this.#end(track, { how, position });
    } else if (position.lease && !position.lease.isRevoked) this.#grant(track, position, position.lease.worker);
  }

  #trackOf({ group, stream, count }: Position): Track {
    const tracks = this.#tracks.get(stream) ?? new Map<number, Track>();
    const track = tracks.get(group) ?? { count, crashes: 0, lease: undefined };
    this.#tracks.set(stream, tracks.set(group, track));
    return track;
  }

  #grant(track: Track, position: Position, worker: string): void {
    const now = this.#now();
    const group = this.#groups.get(position.group) ?? '';
    const stream = this.#streams.get(position.stream) ?? '';
    const lease = { group, stream, worker, position, grantedAt: now, renewedAt: now, crashes: track.crashes };
    track.lease = lease;
    if (!this.#byWorker.has(worker)) this.#byWorker.set(worker, []);
    this.#byWorker.get(worker)?.push(lease);
    this.#watch.granted(lease);
  }

  #end(track: Track, end: Omit<LeaseEnd, 'at'>): void {
    const { lease } = track;
    track.lease = undefined;
    if (lease) this.#watch.leaseEnded(Object.assign(lease, { end: { ...end, at: this.#now() } }));
  }
}
