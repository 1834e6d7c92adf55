/**
 * Measures how fast 8 workers consume a backlog in 1,000 streams, in alternating turns with a pull consumer of NATS JetStream on
 * 1,000 subjects. Both sides have three replicas, the same messages and warm-up, and minimal clients that run in this process and
 * connect to the leader. When a group has consumed the backlog, it is checked and replaced by a new one, outside the measured time.
 *
 * The two sides do not give the same guarantees:
 * - Our worker acknowledges a batch with one call, and waits until a majority has that on disk. The claim is committed too.
 * - A NATS worker acknowledges each message, but does not ask for a confirmation, which is the default of the client libraries. It
 *   fetches again at once, and never learns if an acknowledgement was lost. NATS also keeps no order among workers, and does not
 *   wait for its disks. So NATS waits for less than we do, but handles a hundred acknowledgements where we handle one.
 *
 * A lease holds messages of one stream, so it matters to us whether they lie together in the log. Both cases are measured. NATS
 * delivers in the order of its log, whatever the subjects.
 */
import { type Cluster, type Contest, record } from '../comparison/compare.ts';
import { inTurns, times, words } from '../stage.ts';
import { natsQueue } from './natsQueue.ts';
import { ourQueue } from './ourQueue.ts';
import type { Backlog, Group, Queue, Worker } from './queue.ts';

const scenario = 'group-throughput';
const workerCount = 8;

interface Case extends Omit<Backlog, 'streams'> {
  readonly words: string;
  readonly batch: number;
}
const cases: readonly Case[] = [
  { name: 'single', words: 'batches of 1', batch: 1, perStream: 4, perAppend: 1 },
  { name: 'together', words: 'batches of 100, written together', batch: 100, perStream: 200, perAppend: 100 },
  { name: 'apart', words: 'batches of 100, written one by one', batch: 100, perStream: 100, perAppend: 1 },
];

/** One group's way through the backlog. */
interface Pass {
  readonly group: Group;
  readonly workers: readonly Worker[];
  readonly isDelivered: Uint8Array;
  /** The messages that no worker has asked for yet. */
  left: number;
}

/** One system's workers, which consume the same backlog again and again. */
class Pool {
  readonly queue: Queue;
  readonly #backlog: Backlog & Case;
  #pass: Pass | undefined;
  #groups = 0;
  /** The messages of all finished groups. Each was delivered once and acknowledged. */
  verified = 0;

  constructor(queue: Queue, backlog: Backlog & Case) {
    this.queue = queue;
    this.#backlog = backlog;
  }

  /** Works for at least `ms`, and returns the messages per second. */
  async turn(ms: number): Promise<number> {
    let [messages, spentMs] = [0, 0];
    while (spentMs < ms) {
      const done = await this.#work(ms - spentMs);
      messages += done.messages;
      spentMs += done.ms;
    }
    return (messages * 1000) / spentMs;
  }

  /** Consumes the rest of the backlog, so that the last group is checked too. */
  async drain(): Promise<void> {
    if (this.#pass) await this.#work(Number.POSITIVE_INFINITY);
  }

  close(): void {
    for (const worker of this.#pass?.workers ?? []) worker.close();
    this.#pass = undefined;
  }

  async #begin(): Promise<Pass> {
    const { name, streams, perStream } = this.#backlog;
    const group = await this.queue.createGroup(`${name}-${++this.#groups}`, this.#backlog);
    const workers = await Promise.all(times(workerCount).map(group.connect));
    return { group, workers, isDelivered: new Uint8Array(streams * perStream), left: streams * perStream };
  }

  /** Works until the time is up or the backlog is consumed. */
  async #work(ms: number): Promise<{ messages: number; ms: number }> {
    this.#pass ??= await this.#begin();
    const pass = this.#pass;
    const { isDelivered } = pass;
    const { batch, streams } = this.#backlog;
    const got = (n: number): void => {
      if (isDelivered[n] !== 0) throw new Error(`${this.queue.name}: message ${n} is unknown or was delivered twice`);
      if (this.queue.isOrdered && n >= streams && isDelivered[n - streams] === 0)
        throw new Error(`${this.queue.name}: message ${n} was delivered out of order`);
      isDelivered[n] = 1;
    };
    const [before, beganAt] = [pass.left, performance.now()];
    const loop = async (worker: Worker): Promise<void> => {
      while (pass.left > 0 && performance.now() - beganAt < ms) {
        const max = Math.min(batch, pass.left);
        pass.left -= max;
        const count = await worker.take(max, got);
        pass.left += max - count;
      }
    };
    await Promise.all(pass.workers.map(loop));
    const done = { messages: before - pass.left, ms: performance.now() - beganAt };
    await pass.group.settle();
    if (pass.left > 0) return done;
    await pass.group.finish();
    this.verified += isDelivered.length;
    this.close();
    return done;
  }
}

async function queueOf({ name, running }: Cluster): Promise<Queue> {
  const { leader, others } = await running.endpoints();
  return name === 'nats' ? natsQueue([leader, ...others]) : ourQueue(leader);
}

export const workerContests = cases.map((each): Contest => {
  const row = { id: `${scenario} ${each.name}`, scenario, words: `${workerCount} workers, ${each.words}` };
  return {
    words: row.words,
    run: async (bench, clusters) => {
      const { streams = 1_000, runs, seconds, warmMs } = bench.wanted;
      const backlog = { ...each, streams };
      const pools = (await Promise.all(clusters.map(queueOf))).map((queue) => new Pool(queue, backlog));
      try {
        for (const { queue } of pools) await queue.fill(backlog);
        for (const pool of pools) await pool.turn(warmMs);
        const rates = await inTurns(pools, runs, (pool) => pool.turn(seconds * 1000));
        for (const pool of pools) {
          await pool.drain();
          bench.say(`    ${pool.queue.name}: ${words(pool.verified)} messages delivered once and acknowledged`);
        }
        record(bench, { ...row, unit: 'messages/s', best: 'high' }, clusters, rates);
      } finally {
        for (const pool of pools) pool.close();
      }
    },
  };
});
