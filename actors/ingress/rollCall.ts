/**
 * Roll call: clients that write again as soon as they are answered go into one batch. Left alone they fall into groups, each of which
 * waits for the others' commits. So behind an answer the next writes wait a moment, until as many are here as there were.
 *
 *   answered --> who is expected --all are here, or the moment is over--> sent --answered--> was it in vain?
 *
 * A1. A call is in vain when they do not come; when that takes longer than two commits: such clients had better work while others' writes
 *     are under way; or when more have come by the next answer: those write at their own pace, and waiting only delays them.
 *     Where more than one in five is in vain, calls rest, twice as long each time.
 * A2. Of a crowd only a part is waited for: the node has the others to read while that is on its way.
 * A3. It decides when writes are sent, never which.
 */
import { gatheredBytes } from '../protocol/window.ts';

/** Writes that were answered together. */
export interface Answered {
  readonly count: number;
  readonly bytes: number;
  /** Since they were sent. */
  readonly tookMs: number;
}

interface Call {
  readonly expected: number;
  readonly isForAll: boolean;
  /** If nobody has come by then, it is forgotten. */
  readonly openUntil: number;
  firstAt: number | null;
  /** From the first that comes: how long it lasts at most, and how long it pays. */
  readonly waitMs: number;
  readonly paysMs: number;
}

/** Where a commit takes longer, several batches are under way at a time, and none waits for another. */
const farMs = 10;
/** So many come back in a millisecond, at the least. */
const writesInMs = 16;
/** A2. */
const crowd = 128;
const partOfCrowd = 2 / 3;
/** A1: a call that pays earns 1. */
const vainCosts = 4;
const creditAtFirst = 2 * vainCosts;
const creditMost = 8 * vainCosts;
/** In answers. */
const restLeast = 16;
const restMost = 1024;

export class RollCall {
  #call: Call | null = null;
  /** So many were sent as all there are; the next answer shows whether they were. */
  #sentAsAll: number | null = null;
  #credit = creditAtFirst;
  #rest = restLeast;
  #nextRest = restLeast;

  /** Beside them so many are `underWay`, and so many `held`. */
  answered({ count, bytes, tookMs }: Answered, underWay: number, held: number, now: number): void {
    if (this.#callAt(now)) return;
    const present = count + underWay + held;
    if (this.#sentAsAll !== null) this.#judge(present <= this.#sentAsAll);
    this.#sentAsAll = null;
    if (this.#rest > 0) {
      this.#rest--;
      return;
    }
    const most = Math.min(crowd, (gatheredBytes * count) / bytes);
    const isForAll = present <= most;
    const expected = isForAll ? present : Math.min(most, present * partOfCrowd);
    if (expected < 2 || tookMs > farMs) return;
    const waitMs = 1 + expected / writesInMs + (count + held < expected ? tookMs : 0);
    this.#call = { expected, isForAll, openUntil: now + 2 * waitMs, firstAt: null, waitMs, paysMs: 2 * tookMs };
  }

  /** When so many that are held are to be sent. */
  sendAt(held: number, now: number): number {
    const call = this.#callAt(now);
    if (!call) return now;
    call.firstAt ??= now;
    return held < call.expected ? call.firstAt + call.waitMs : now;
  }

  sent(count: number, now: number): void {
    const call = this.#call;
    this.#call = null;
    if (!call) return;
    const haveCome = count >= call.expected;
    if (!call.isForAll) this.#judge(haveCome);
    else if (haveCome && now - (call.firstAt ?? now) <= call.paysMs) this.#sentAsAll = call.expected;
    else this.#judge(false);
  }

  #callAt(now: number): Call | null {
    if (this.#call?.firstAt === null && now > this.#call.openUntil) this.#call = null;
    return this.#call;
  }

  /** A1. */
  #judge(hasPaid: boolean): void {
    this.#credit = Math.min(creditMost, this.#credit + (hasPaid ? 1 : -vainCosts));
    if (this.#credit === creditMost) this.#nextRest = restLeast;
    if (this.#credit >= 0) return;
    this.#credit = creditAtFirst;
    this.#rest = this.#nextRest;
    this.#nextRest = Math.min(restMost, 2 * this.#nextRest);
  }
}
