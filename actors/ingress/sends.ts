/**
 * Tracks the writes in flight to a leader, and determines when a send has definitely failed: it is in no log and never will be.
 * Only then may the write be resent (R10a).
 *
 * - A write has at most one unresolved send, and each send has a unique number `n`.
 * - The bytes in flight to another node are limited by a flow control window that adapts to the link (protocol/window.ts).
 */

import type { Epoch, Index, NodeId } from '../../protocol/epoch.ts';
import type { Greeted } from '../../protocol/formats/frames.ts';
import { SortedNumberMap } from '../../protocol/numbered.ts';
import { Window } from '../../protocol/window.ts';
import type { ConnectionKey } from '../runtime/events.ts';
import { numbersFor, type Pending, type Send } from './pending.ts';
import type { Route } from './writeOrder.ts';

export class Sends {
  readonly #self: NodeId;
  readonly #byN = new SortedNumberMap<Pending>();
  /** The sends that will be proven to have failed once the commit index reaches their `provenAt`. */
  readonly #provable = new Set<Pending>();
  #n = 0;
  #forwardedBytes = 0;
  #window = new Window();

  constructor(self: NodeId) {
    this.#self = self;
  }

  get size(): number {
    return this.#byN.size;
  }
  get all(): readonly Pending[] {
    return this.#byN.all;
  }
  of(n: number): Pending | undefined {
    return this.#byN.get(n);
  }
  /** Returns the unsplit run that has reserved the send number `n` for one of its parts. */
  runAround(n: number): Pending | undefined {
    const pending = this.#byN.upTo(n);
    return pending?.send && n > pending.send.n && n < pending.send.n + numbersFor(pending) ? pending : undefined;
  }

  /** Reserves `count` send numbers and returns the first. */
  nextN(count = 1): number {
    const n = this.#n + 1;
    this.#n += count;
    return n;
  }
  add(pending: Pending, route: Route, n: number, bytes: number): void {
    const { epoch, to, connection } = route;
    this.#add(pending, { epoch, to, connection, n, bytes, provenAt: null, isMissed: false });
  }
  /** Each part of a split run inherits the state of the run's send (R10e). */
  addParts(parts: readonly Pending[], send: Send): void {
    for (const [i, part] of parts.entries()) this.#add(part, { ...send, n: send.n + 1 + i, bytes: part.bytes });
  }
  #add(pending: Pending, send: Send): void {
    pending.send = send;
    pending.order?.sent(send);
    this.#byN.set(send.n, pending);
    if (send.provenAt !== null) this.#provable.add(pending);
    if (send.to !== this.#self) this.#forwardedBytes += send.bytes;
  }
  /** Stops tracking a send, whatever its outcome. */
  remove(pending: Pending): void {
    const { send } = pending;
    if (!send) return;
    this.#byN.delete(send.n);
    if (send.provenAt !== null) this.#provable.delete(pending);
    pending.order?.resolved();
    if (send.to !== this.#self) this.#forwardedBytes -= send.bytes;
    pending.send = null;
  }

  // ---------------------------------------------------------------------------------------------------- flow control

  leaderChanged(): void {
    this.#window = new Window();
  }
  noteRoundTrip(rttMs: number): void {
    this.#window.noteRoundTrip(rttMs);
  }
  hasRoomFor(bytes: number): boolean {
    const isFull = this.#forwardedBytes > 0 && this.#forwardedBytes + bytes > this.#window.bytes;
    if (isFull) this.#window.noteFull();
    return !isFull;
  }

  // ---------------------------------------------------------------------------------------------------- failed sends

  /** Returns the sends from before `epoch`, whose barrier is committed. That leader's log does not hold them, so they failed. */
  before(epoch: Epoch): readonly Pending[] {
    return this.all.filter(({ send }) => !send?.isMissed && (send?.epoch ?? 0) < epoch);
  }

  /**
   * Returns the sends on older connections that the leader's GREETED proves to have failed (R10a). The others may be in its
   * log, and are resolved when the commit index reaches `last`.
   */
  unknownTo(peer: NodeId, key: ConnectionKey, { epoch, appended, last }: Greeted, commit: Index): readonly Pending[] {
    if (epoch === 0) return [];
    const failed: Pending[] = [];
    for (const pending of this.#byN.inOrder()) {
      const { send } = pending;
      if (send?.to !== peer || send.connection >= key || send.epoch !== epoch) continue;
      if (send.n > appended || (commit >= last && !send.isMissed)) failed.push(pending);
      else if (!send.isMissed) {
        send.provenAt = last;
        this.#provable.add(pending);
      }
    }
    return failed;
  }
  /** After this node has missed entries, only the leader can say what happened to the send (R36). */
  noteMissed(pending: Pending): void {
    if (pending.send) pending.send.isMissed = true;
    this.#provable.delete(pending);
  }

  /** Returns the sends that failed because the leader's log is committed up to `provenAt` and they were not in it (R10a). */
  absentAt(commit: Index): readonly Pending[] {
    return [...this.#provable].filter(({ send }) => commit >= (send?.provenAt ?? Number.POSITIVE_INFINITY));
  }
}
