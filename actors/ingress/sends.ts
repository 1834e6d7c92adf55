/**
 * Sends: the writes that are under way to a leader, and when it is certain that a send was in vain: that it is in no log,
 * and never will be. Only then may the write be sent again (R10a).
 *
 * A1. A write has one unresolved send at the most; no n comes twice.
 * A2. What is under way to another node is bounded by a window that follows the link (protocol/window.ts).
 */
import type { ConnectionKey } from '../events.ts';
import type { Epoch, Index, NodeId } from '../protocol/epoch.ts';
import type { Greeted } from '../protocol/frames.ts';
import { gatheredBytes, Window } from '../protocol/window.ts';
import type { Way } from './lane.ts';
import { Numbered } from './numbered.ts';
import { numbersFor, type Pending, type Send } from './pending.ts';

export class Sends {
  readonly #self: NodeId;
  readonly #byN = new Numbered<Pending>();
  /** Of those, the ones that the commit will prove absent. */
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
  /** The run that this send is a part of, while that is not divided here. */
  runAround(n: number): Pending | undefined {
    const pending = this.#byN.upTo(n);
    return pending?.send && n > pending.send.n && n < pending.send.n + numbersFor(pending) ? pending : undefined;
  }

  /** The first of so many. */
  nextN(count = 1): number {
    const n = this.#n + 1;
    this.#n += count;
    return n;
  }
  add(pending: Pending, way: Way, n: number, bytes: number): void {
    const { epoch, to, connection } = way;
    this.#add(pending, { epoch, to, connection, n, bytes, provenAt: null, isMissed: false });
  }
  /** What is known of the send of a run holds for each of its parts (R10e). */
  addParts(parts: readonly Pending[], send: Send): void {
    for (const [i, part] of parts.entries()) this.#add(part, { ...send, n: send.n + 1 + i, bytes: part.bytes });
  }
  #add(pending: Pending, send: Send): void {
    pending.send = send;
    pending.lane?.sent(send);
    this.#byN.set(send.n, pending);
    if (send.provenAt !== null) this.#provable.add(pending);
    if (send.to !== this.#self) this.#forwardedBytes += send.bytes;
  }
  /** Whatever became of it. */
  remove(pending: Pending): void {
    const { send } = pending;
    if (!send) return;
    this.#byN.delete(send.n);
    if (send.provenAt !== null) this.#provable.delete(pending);
    pending.lane?.resolved();
    if (send.to !== this.#self) this.#forwardedBytes -= send.bytes;
    pending.send = null;
  }

  // ------------------------------------------------------------------------------------------------- the window (A2)

  leaderChanged(): void {
    this.#window = new Window();
  }
  noteRoundTrip(rttMs: number): void {
    this.#window.noteRoundTrip(rttMs);
  }
  /** A few are under way to another node, and will be back at once. */
  get areSoonBack(): boolean {
    return this.#forwardedBytes > 0 && this.#forwardedBytes < gatheredBytes && this.#window.isNear;
  }
  hasRoomFor(bytes: number): boolean {
    const isFull = this.#forwardedBytes > 0 && this.#forwardedBytes + bytes > this.#window.bytes;
    if (isFull) this.#window.noteFull();
    return !isFull;
  }

  // ---------------------------------------------------------------------------------------------------- sent in vain

  /** R10a (b): a leader of this epoch built upon a log that does not hold them. */
  before(epoch: Epoch): readonly Pending[] {
    return this.all.filter(({ send }) => !send?.isMissed && (send?.epoch ?? 0) < epoch);
  }

  /** R10a (c): the leader greets on a newer connection, and its log does not hold them. Of others only the commit will tell. */
  unknownTo(peer: NodeId, key: ConnectionKey, { epoch, appended, last }: Greeted, commit: Index): readonly Pending[] {
    if (epoch === 0) return [];
    const inVain: Pending[] = [];
    for (const pending of this.#byN.inOrder()) {
      const { send } = pending;
      if (send?.to !== peer || send.connection >= key || send.epoch !== epoch) continue;
      if (send.n > appended || (commit >= last && !send.isMissed)) inVain.push(pending);
      else if (!send.isMissed) {
        send.provenAt = last;
        this.#provable.add(pending);
      }
    }
    return inVain;
  }
  /** R36: only the leader can say what became of it. */
  noteMissed(pending: Pending): void {
    if (pending.send) pending.send.isMissed = true;
    this.#provable.delete(pending);
  }

  /** R10a (c): the commit has reached where that log ended, and they were not found on the way. */
  absentAt(commit: Index): readonly Pending[] {
    return [...this.#provable].filter(({ send }) => commit >= (send?.provenAt ?? Number.POSITIVE_INFINITY));
  }
}
