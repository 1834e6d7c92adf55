/**
 * Linger (adaptive batching): collects clients that write again as soon as they are answered into one batch.
 *
 * Without it, such clients split into groups, and each group waits for the others' commits. So after answering, we hold the
 * next writes briefly, until as many have arrived as there were before.
 *
 *   answered --> linger --all clients are back, or timeout--> sent --answered--> did it pay off?
 *
 * - A linger is wasted if the clients do not return. It is also wasted if they take longer than two commits, because such
 *   clients are better off working while other writes are in flight. And it is wasted if more clients have appeared by the next
 *   answer, because those write at their own pace and waiting only delays them.
 * - If more than one linger in five is wasted, lingering is suspended, for twice as long each time.
 * - With very many clients we wait for only some, so that the node can read the other requests while that batch is in flight.
 * - Lingering changes when writes are sent, never which writes are sent.
 *
 * A linger lasts for at most 9 ms.
 */

/** Writes that were answered together. */
export interface Answered {
  readonly count: number;
  readonly bytes: number;
  /** The time since they were sent. */
  readonly tookMs: number;
}

interface LingerRound {
  readonly expected: number;
  readonly isForAll: boolean;
  /** The linger is cancelled if no write has arrived by this time. */
  readonly openUntil: number;
  firstAt: number | null;
  /** Both count from the first write's arrival: the longest wait, and the longest wait that still pays off. */
  readonly waitMs: number;
  readonly paysMs: number;
}

/** If a commit takes longer than this, we do not linger: several batches are in flight at once and none waits for another. */
const maxCommitMs = 10;
/** The lowest rate at which we expect clients to write again, in writes per millisecond. */
const minWritesPerMs = 16;
/** With more clients than this, waiting for all of them leaves the node idle. */
const maxAwaitedClients = 128;
const awaitedShare = 2 / 3;
/** A batch of this size is already efficient, so we do not wait for more. */
const maxAwaitedBytes = 16 * 1024;
/** A wasted linger costs this much credit, and one that pays off earns 1. */
const wastedLingerCost = 4;
const initialCredit = 2 * wastedLingerCost;
const maxCredit = 8 * wastedLingerCost;
/** The shortest and longest suspension, counted in answers. */
const minSuspension = 16;
const maxSuspension = 1024;

export class Linger {
  #round: LingerRound | null = null;
  /** How many writes we sent in the belief that they were all the clients. The next answer shows whether that was right. */
  #sentAsAll: number | null = null;
  #credit = initialCredit;
  #suspendedFor = minSuspension;
  #nextSuspension = minSuspension;

  /** Starts a linger if one is likely to pay off. `inFlight` and `held` count the other writes, in flight and unsent. */
  answered({ count, bytes, tookMs }: Answered, inFlight: number, held: number, now: number): void {
    if (this.#roundAt(now)) return;
    const present = count + inFlight + held;
    if (this.#sentAsAll !== null) this.#judge(present <= this.#sentAsAll);
    this.#sentAsAll = null;
    if (this.#suspendedFor > 0) {
      this.#suspendedFor--;
      return;
    }
    const most = Math.min(maxAwaitedClients, (maxAwaitedBytes * count) / bytes);
    const isForAll = present <= most;
    const expected = isForAll ? present : Math.min(most, present * awaitedShare);
    if (expected < 2 || tookMs > maxCommitMs) return;
    const waitMs = 1 + expected / minWritesPerMs + (count + held < expected ? tookMs : 0);
    this.#round = { expected, isForAll, openUntil: now + 2 * waitMs, firstAt: null, waitMs, paysMs: 2 * tookMs };
  }

  /** Returns the time at which to send, given the number of writes that are being held. */
  sendAt(held: number, now: number): number {
    const round = this.#roundAt(now);
    if (!round) return now;
    round.firstAt ??= now;
    return held < round.expected ? round.firstAt + round.waitMs : now;
  }

  sent(count: number, now: number): void {
    const round = this.#round;
    this.#round = null;
    if (!round) return;
    const haveReturned = count >= round.expected;
    if (!round.isForAll) this.#judge(haveReturned);
    else if (haveReturned && now - (round.firstAt ?? now) <= round.paysMs) this.#sentAsAll = round.expected;
    else this.#judge(false);
  }

  #roundAt(now: number): LingerRound | null {
    if (this.#round?.firstAt === null && now > this.#round.openUntil) this.#round = null;
    return this.#round;
  }

  /** Updates the credit, and suspends lingering when it runs out. */
  #judge(hasPaid: boolean): void {
    this.#credit = Math.min(maxCredit, this.#credit + (hasPaid ? 1 : -wastedLingerCost));
    if (this.#credit === maxCredit) this.#nextSuspension = minSuspension;
    if (this.#credit >= 0) return;
    this.#credit = initialCredit;
    this.#suspendedFor = this.#nextSuspension;
    this.#nextSuspension = Math.min(maxSuspension, 2 * this.#nextSuspension);
  }
}
