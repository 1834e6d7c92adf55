/**
 * The load generator that records every call. Each client makes one call at a time, and the workload decides what a call is:
 * `distributed-log bench`, the experiments, the tests, torture and the Kubernetes run each bring their own. For peak throughput,
 * `npm run bench` has a generator that pipelines requests and keeps only totals (tools/bench/engine/engine.ts).
 *
 *   const loop = new ClosedLoop<Sample>();
 *   loop.start([{ call: async (n) => loop.record(await write(n)) }]);  …  const samples = await loop.stop();
 */
export interface LoopClient {
  /** Makes the client's call number `n`, counted from 0. */
  call(n: number): Promise<void>;
  /** Whether the client ends instead of making call number `n`. By default it runs until the loop is stopped. */
  isDone?(n: number): boolean;
  /** How long the client waits after a call. */
  pauseMs?(): number;
  close?(): void;
}

export async function runClient(client: LoopClient, isStopping = (): boolean => false): Promise<void> {
  try {
    for (let n = 0; !isStopping() && !client.isDone?.(n); n++) {
      await client.call(n);
      const ms = client.pauseMs?.() ?? 0;
      if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
    }
  } finally {
    client.close?.();
  }
}

export class ClosedLoop<Entry> {
  readonly records: Entry[] = [];
  isStopping = false;
  #running: Promise<void>[] = [];

  record(entry: Entry): void {
    this.records.push(entry);
  }

  start(clients: readonly LoopClient[]): this {
    this.#running = clients.map((client) => runClient(client, () => this.isStopping));
    return this;
  }

  /** Resolves when every client has ended, and rejects as soon as a call throws. */
  async finished(): Promise<readonly Entry[]> {
    await Promise.all(this.#running);
    return this.records;
  }

  /** Stops the clients and waits for their calls in flight. */
  stop(): Promise<readonly Entry[]> {
    this.isStopping = true;
    return this.finished();
  }
}
