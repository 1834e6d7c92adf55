/**
 * The load engine, which runs in the load generator's process. Its clients either keep their window full (closed loop), or send
 * at a fixed rate regardless of responses (open loop, `rate`).
 *
 * - A client never has more than `window` requests in flight. What an open loop cannot send for that reason is counted as held
 *   back, and is never sent later.
 * - A client moves to the next endpoint if its connection closes or it gets no response for `patienceMs`.
 * - The statistics cover only what has happened since the last `mark`.
 */

import type { Client, Endpoint, Load, Shape, WritePath } from '../systems/systems.ts';
import { Histogram, type Percentiles } from './histogram.ts';

export interface EngineJob extends Load {
  /** Clients are assigned their first endpoint from this list, round-robin. */
  readonly at: readonly Endpoint[];
  readonly bytes: number;
  /** Messages per second across all clients. If omitted, clients send as fast as responses arrive. */
  readonly rate?: number;
  /** Stops after this many messages. */
  readonly messages?: number;
  readonly numbered?: boolean;
  /** How long a client waits for a response before it tries another endpoint. Default: 2 s. */
  readonly patienceMs?: number;
}

/** The statistics since the last mark. */
export interface LoadStats {
  readonly ms: number;
  /** The number of acknowledged messages. */
  readonly acknowledged: number;
  /** The number of messages acknowledged since the start, regardless of marks. */
  readonly totalAcknowledged: number;
  /** The number of refused requests for each reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** Requests that never got a response. */
  readonly lost: number;
  /** Messages that an open loop did not send. */
  readonly heldBack: number;
  /** The longest time without an acknowledgement. */
  readonly longestGapMs: number;
  /** The time from sending a request to receiving its response. */
  readonly latencyMs: Percentiles;
}

const defaultPatienceMs = 2_000;
const againMs = 5;
const connectedMs = 30_000;
const tickMs = 2;

const now = (): number => performance.now();

export class Engine {
  readonly #job: EngineJob;
  readonly #way: WritePath;
  readonly #slots: Slot[];
  readonly latency = new Histogram();
  #watch: NodeJS.Timeout | undefined;
  #markedAt = now();
  #lastAckAt = now();
  #longestGapMs = 0;
  #acknowledged = 0;
  #refused: Record<string, number> = {};
  #lost = 0;
  #heldBack = 0;
  #next = 0;
  #openSince = 0;
  #openSent = 0;
  #total = 0;
  #stopped = false;
  #finish: () => void = () => undefined;
  /** Resolves when `messages` have been acknowledged. It never resolves if `messages` is not set. */
  readonly finished: Promise<void>;

  constructor(way: WritePath, job: EngineJob) {
    this.#way = way;
    this.#job = job;
    this.#slots = Array.from({ length: job.clients }, (_, i) => new Slot(this, job, i));
    this.finished = new Promise((resolve) => {
      this.#finish = resolve;
    });
  }

  #late: (error: Error) => void = () => undefined;
  readonly #tooLate = new Promise<never>((_, reject) => {
    this.#late = reject;
  });
  /** Resolves when all clients are connected and have started to send. */
  async start(): Promise<void> {
    const shape: Shape = { bytes: this.#job.bytes, batch: this.#job.batch, numbered: this.#job.numbered === true };
    const late = setTimeout(() => {
      const why = this.#slots.map(({ trouble }) => trouble).find((each) => each !== undefined);
      this.#late(new Error(`some clients could not connect within ${connectedMs} ms: ${why ?? 'no answer'}`));
    }, connectedMs);
    await Promise.race([Promise.all(this.#slots.map((slot) => slot.open(this.#way, shape))), this.#tooLate]);
    clearTimeout(late);
    this.mark();
    this.#openSince = now();
    for (const slot of this.#slots) slot.go();
    const { patienceMs = defaultPatienceMs } = this.#job;
    let ticks = 0;
    this.#watch = setInterval(() => {
      if (this.#job.rate !== undefined) this.#sendDue(this.#job.rate);
      if (++ticks % 50 === 0) for (const slot of this.#slots) slot.look(patienceMs);
    }, tickMs);
  }

  mark(): void {
    this.#markedAt = now();
    this.#lastAckAt = this.#markedAt;
    this.#longestGapMs = 0;
    this.#acknowledged = 0;
    this.#refused = {};
    this.#lost = 0;
    this.#heldBack = 0;
    this.latency.clear();
  }

  look(): LoadStats {
    const at = now();
    return {
      ms: at - this.#markedAt,
      acknowledged: this.#acknowledged,
      totalAcknowledged: this.#total,
      refused: this.#refused,
      lost: this.#lost,
      heldBack: this.#heldBack,
      longestGapMs: Math.max(this.#longestGapMs, at - this.#lastAckAt),
      latencyMs: this.latency.percentiles(),
    };
  }

  stop(): void {
    this.#stopped = true;
    clearInterval(this.#watch);
    for (const slot of this.#slots) slot.close();
  }

  /** Returns the number of the next request, or undefined if no more should be sent. */
  take(): number | undefined {
    if (this.#stopped) return undefined;
    const { messages, batch } = this.#job;
    if (messages !== undefined && this.#next * batch >= messages) return undefined;
    return this.#next++;
  }

  acknowledged(requests: number, at: number): void {
    const messages = requests * this.#job.batch;
    this.#acknowledged += messages;
    this.#total += messages;
    this.#longestGapMs = Math.max(this.#longestGapMs, at - this.#lastAckAt);
    this.#lastAckAt = at;
    if (this.#job.messages !== undefined && this.#total >= this.#job.messages) this.#finish();
  }
  refused(requests: number, why: string): void {
    this.#refused[why] = (this.#refused[why] ?? 0) + requests;
  }
  lost(requests: number): void {
    this.#lost += requests;
  }
  /** Allows new requests to be sent in place of ones that will never be acknowledged. */
  giveBack(requests: number): void {
    if (this.#job.messages !== undefined) this.#next -= requests;
  }

  #sendDue(rate: number): void {
    const { batch } = this.#job;
    const due = Math.floor(((now() - this.#openSince) / 1000) * (rate / batch)) - this.#openSent;
    this.#openSent += due;
    let sent = 0;
    for (let tried = 0; sent < due && tried < this.#slots.length;) {
      // Send round-robin, and skip clients whose window is full.
      const slot = this.#slots[this.#turn++ % this.#slots.length]!;
      if (slot.sendOne()) {
        sent++;
        tried = 0;
      } else tried++;
    }
    this.#heldBack += (due - sent) * batch;
  }
  #turn = 0;
}

/** One client's state: its connection, and the send times of its requests in flight, oldest first. */
class Slot {
  readonly #engine: Engine;
  readonly #job: EngineJob;
  readonly #sentAt: Float64Array;
  #oldest = 0;
  #unanswered = 0;
  #endpoint: number;
  #client: Client | undefined;
  /** Why its last connection ended. */
  trouble: string | undefined;
  #isReady = false;
  #isClosed = false;
  #triedAt = 0;
  #way: WritePath | undefined;
  #shape: Shape | undefined;

  constructor(engine: Engine, job: EngineJob, number: number) {
    this.#engine = engine;
    this.#job = job;
    this.#endpoint = number;
    this.#sentAt = new Float64Array(job.window);
  }

  open(way: WritePath, shape: Shape): Promise<void> {
    this.#way = way;
    this.#shape = shape;
    return new Promise((resolve) => this.#connect(resolve));
  }

  #isGoing = false;
  /** Starts sending. In a closed loop, this fills the window. */
  go(): void {
    this.#isGoing = true;
    this.#fill();
  }

  #fill(): void {
    if (this.#job.rate !== undefined || !this.#isGoing) return;
    while (this.sendOne());
  }

  /** Sends one request, or returns false if that is not possible now. */
  sendOne(): boolean {
    if (!this.#isReady || this.#unanswered >= this.#job.window) return false;
    const n = this.#engine.take();
    if (n === undefined) return false;
    this.#sentAt[(this.#oldest + this.#unanswered) % this.#job.window] = now();
    this.#unanswered++;
    this.#client?.send(n);
    return true;
  }

  /** Moves to the next endpoint if the connection attempt or the oldest request has taken longer than `patience`. */
  look(patience: number): void {
    const since = this.#isReady ? this.#sentAt[this.#oldest]! : this.#triedAt;
    if (this.#isClosed || (this.#isReady && this.#unanswered === 0) || now() - since < patience) return;
    this.#client?.close();
    this.#leave(() => undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.close();
  }

  #connect(whenReady: () => void): void {
    if (this.#isClosed) return;
    this.#triedAt = now();
    const at = this.#job.at[this.#endpoint % this.#job.at.length]!;
    const client = this.#way!.connect(at, this.#shape!, {
      ready: () => {
        this.#isReady = true;
        whenReady();
        this.#fill();
      },
      done: (requests) => this.#answered(requests, null),
      refused: (requests, why, isLast) => {
        this.#answered(isLast ? this.#unanswered : requests, why);
        if (!isLast) return;
        this.#client?.close(); // Otherwise we would send requests that the server ignores.
        this.#leave(whenReady);
      },
      closed: (why) => {
        this.trouble = why;
        if (this.#client === client) this.#leave(whenReady);
      },
    });
    this.#client = client;
  }

  #answered(requests: number, refusal: string | null): void {
    const at = now();
    for (let i = 0; i < requests; i++) {
      if (refusal === null) this.#engine.latency.add(at - this.#sentAt[this.#oldest]!);
      this.#oldest = (this.#oldest + 1) % this.#job.window;
    }
    this.#unanswered -= requests;
    if (refusal === null) this.#engine.acknowledged(requests, at);
    else {
      this.#engine.refused(requests, refusal);
      this.#engine.giveBack(requests);
      // Back off before retrying, because a refusal costs the node as much as a write.
      setTimeout(() => this.#fill(), againMs);
      return;
    }
    this.#fill();
  }

  #leave(whenReady: () => void): void {
    this.#client = undefined;
    this.#isReady = false;
    this.#engine.lost(this.#unanswered);
    this.#engine.giveBack(this.#unanswered);
    this.#unanswered = 0;
    this.#endpoint++;
    setTimeout(() => this.#connect(whenReady), againMs);
  }
}
