/**
 * The experiments' workload. Each client writes one message at a time and records the response.
 *
 *   const load = new Load(cluster, now, { homes: [8001, 8002], … }).start();  …  const writes = await load.stop();
 *
 * - Each message has one Idempotency-Key, so retrying it at another node never duplicates it. A client that fails over retries
 *   until the write is acknowledged, or until long after it was asked to stop. Other clients go on to their next message.
 * - Every attempt is a sample, so a later success does not hide a refusal or an unknown outcome.
 */

import type { NodeClient } from '../../command/localCluster/nodeClient.ts';
import { pause } from '../../command/localCluster/waiting.ts';
import { ClosedLoop, type LoopClient } from '../../command/shared/closedLoop.ts';
import { type Cluster, nodeOf } from './cluster.ts';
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

export class Load extends ClosedLoop<WriteSample> {
  readonly #cluster: Cluster;
  readonly #options: LoadOptions;
  readonly #now: () => number;
  #givesUpAt = Number.POSITIVE_INFINITY;

  constructor(cluster: Cluster, now: () => number, options: LoadOptions) {
    super();
    this.#cluster = cluster;
    this.#now = now;
    this.#options = options;
  }

  override start(): this {
    return super.start(this.#options.homes.map((home, i) => this.#writer(i + 1, home)));
  }

  /** Stops the clients and waits for their writes in flight. Retries end after `patienceMs`. */
  override stop(patienceMs = lastTriesMs): Promise<readonly WriteSample[]> {
    this.#givesUpAt = this.#now() + patienceMs;
    return super.stop();
  }

  #writer(client: number, home: number): LoopClient {
    const { name, moves, thinkMs, textsOf } = this.#options;
    const nodes = this.#cluster.nodes.map((node) => node.clone());
    let at = this.#cluster.nodes.indexOf(nodeOf(this.#cluster, home));
    return {
      call: async (n) => {
        for (let tries = 1; ; tries++) {
          const { outcome } = await this.#attempt(client, nodes[at] as NodeClient, `${name} ${client}.${n + 1}`);
          if (outcome === 'acknowledged' || this.#now() >= this.#givesUpAt) return;
          if (!moves || tries % nodes.length === 0) await pause(againMs);
          if (!moves) return;
          at = (at + 1) % nodes.length; // Safe, because the key deduplicates the retry.
        }
      },
      isDone: (n) => textsOf !== undefined && n >= textsOf(client),
      pauseMs: () => thinkMs,
      close: () => {
        for (const node of nodes) node.close();
      },
    };
  }

  async #attempt(client: number, node: NodeClient, message: string): Promise<WriteSample> {
    const { timeoutMs, onWrite } = this.#options;
    const atMs = this.#now();
    const { seen: _, ...written } = await node.write(message, { timeoutMs, key: message.replaceAll(' ', '-') });
    const sample = { client, node: node.id, message, atMs: ms(atMs), ms: ms(this.#now() - atMs), ...written };
    this.record(sample);
    onWrite?.(sample);
    return sample;
  }
}

/** Assigns the clients to the nodes round-robin. */
export const spread = (clients: number, ids: readonly number[]): readonly number[] =>
  Array.from({ length: clients }, (_, i) => ids[i % ids.length] ?? 0);
