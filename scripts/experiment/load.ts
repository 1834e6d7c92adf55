/**
 * A closed-loop load generator. Each client writes one message at a time and records the response.
 *
 *   const load = new Load(cluster, now, { homes: [8001, 8002], … }).start();  …  const writes = await load.stop();
 *
 * - Each message has one Idempotency-Key, so retrying it at another node never duplicates it. A client that fails over retries
 *   until the write is acknowledged, or until long after it was asked to stop. Other clients go on to their next message.
 * - Every attempt is a sample, so a later success does not hide a refusal or an unknown outcome.
 */
import { type Cluster, nodeOf, pause } from './cluster.ts';
import { Connections } from './node.ts';
import type { WriteSample } from './results.ts';
import { ms } from './statistics.ts';

export interface LoadOptions {
  /** The prefix of every message, so that no two loads write the same text. */
  readonly name: string;
  /** The node that each client asks first. */
  readonly homes: readonly number[];
  /** Whether a client fails over to the next node when a write is not acknowledged. */
  readonly moves: boolean;
  readonly timeoutMs: number;
  /** The pause between two writes of a client. */
  readonly thinkMs: number;
  /** How many messages a client writes. By default it writes until it is stopped. Clients are numbered from 1. */
  readonly textsOf?: (client: number) => number;
  readonly onWrite?: (sample: WriteSample) => void;
}

/** The pause before a client retries after no node accepted its write. */
const againMs = 25;
/** How long clients keep retrying after `stop`. A cluster that accepts no write for this long is considered dead. */
const lastTriesMs = 60_000;

export class Load {
  readonly #cluster: Cluster;
  readonly #options: LoadOptions;
  readonly #now: () => number;
  readonly #writes: WriteSample[] = [];
  #clients: Promise<void>[] = [];
  #stopping = false;
  #givesUpAt = Number.POSITIVE_INFINITY;

  constructor(cluster: Cluster, now: () => number, options: LoadOptions) {
    this.#cluster = cluster;
    this.#now = now;
    this.#options = options;
  }

  get writes(): readonly WriteSample[] {
    return this.#writes;
  }

  start(): this {
    this.#clients = this.#options.homes.map((home, client) => this.#write(client + 1, home));
    return this;
  }

  /** Resolves when every client has written all of its messages. */
  async finished(): Promise<readonly WriteSample[]> {
    await Promise.all(this.#clients);
    return this.#writes;
  }

  /** Stops the clients and waits for their writes in flight. Retries end after `patienceMs`. */
  stop(patienceMs = lastTriesMs): Promise<readonly WriteSample[]> {
    this.#stopping = true;
    this.#givesUpAt = this.#now() + patienceMs;
    return this.finished();
  }

  async #write(client: number, home: number): Promise<void> {
    const { name, thinkMs, textsOf } = this.#options;
    const textsMax = textsOf?.(client) ?? Number.POSITIVE_INFINITY;
    const connections = new Connections();
    let at = home;
    for (let text = 1; text <= textsMax && !this.#stopping; text++) {
      at = await this.#writeOne(client, at, `${name} ${client}.${text}`, connections);
      if (thinkMs > 0) await pause(thinkMs);
    }
    connections.close();
  }

  /** Writes one message, and returns the node that the client uses next. */
  async #writeOne(client: number, home: number, message: string, connections: Connections): Promise<number> {
    const { moves, timeoutMs, onWrite } = this.#options;
    const key = message.replaceAll(' ', '-');
    for (let [node, tries] = [home, 1]; ; tries++) {
      const atMs = this.#now();
      const written = await nodeOf(this.#cluster, node).write(message, { timeoutMs, key }, connections);
      const { outcome, id, lamport, code } = written;
      const sample: WriteSample = {
        client,
        node,
        message,
        atMs: ms(atMs),
        ms: ms(this.#now() - atMs),
        outcome,
        ...(id !== undefined && { id }),
        ...(lamport !== undefined && { lamport }),
        ...(code !== undefined && { code }),
      };
      this.#writes.push(sample);
      onWrite?.(sample);
      if (outcome === 'acknowledged' || this.#now() >= this.#givesUpAt) return node;
      if (!moves || tries % this.#cluster.nodes.length === 0) await pause(againMs);
      if (!moves) return node;
      node = this.#after(node); // Safe, because the key deduplicates the retry.
    }
  }

  #after(node: number): number {
    const ids = this.#cluster.nodes.map(({ id }) => id);
    return ids[(ids.indexOf(node) + 1) % ids.length] ?? node;
  }
}

/** Assigns the clients to the nodes round-robin. */
export const spread = (clients: number, ids: readonly number[]): readonly number[] =>
  Array.from({ length: clients }, (_, i) => ids[i % ids.length] ?? 0);
