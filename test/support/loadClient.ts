/**
 * Clients that write continuously over keep-alive connections and record the outcomes.
 *
 *   const load = startLoad({ targets, connections: 64 });  …  const operations = await load.stop();
 */
import { Agent } from 'node:http';
import { ClosedLoop, type LoopClient } from '../../command/shared/closedLoop.ts';
import type { Append, Outcome } from '../history/history.ts';
import { call, failureOf, type HttpAnswer, type HttpCall } from './httpCall.ts';
import { pause } from './waiting.ts';

export interface Target {
  readonly id: number;
  readonly port: number;
}

/** How long a client waits before it tries its home node again. */
const awayMs = 300;
const refusedPauseMs = 5;

let clients = 0;
/** Returns a client number that is unique in this process, across all loads and readers. */
export const newClient = (): number => ++clients;

export const now = (): number => performance.now();

export function outcomeOf({ status, json }: HttpAnswer): Outcome {
  if (status === 200)
    return { kind: 'done', firstId: json.id as number, firstLamport: json.lamport_timestamp as number };
  return { kind: json.outcome === 'not_done' ? 'not_done' : 'unknown', code: `${status} ${json.code}` };
}

/** Sends a client's writes to its home node or, while that is down, to the other nodes in turn. */
class Route {
  readonly agent = new Agent({ keepAlive: true });
  readonly #targets: readonly Target[];
  readonly #home: number;
  #at: number;
  #homeFailedAt = Number.NEGATIVE_INFINITY;

  constructor(targets: readonly Target[], home: number) {
    this.#targets = targets;
    this.#home = home;
    this.#at = home;
  }

  /** Returns undefined if the node cannot be reached. Nothing has been sent in that case. */
  async send(path: string, request: HttpCall): Promise<{ node: number; outcome: Outcome } | undefined> {
    if (this.#at !== this.#home && now() - this.#homeFailedAt > awayMs) this.#moveTo(this.#home);
    const { id: node, port } = this.#targets[this.#at] as Target;
    try {
      const answer = await call(port, path, { ...request, agent: this.agent });
      if (answer.headers.connection === 'close') this.#leave();
      return { node, outcome: outcomeOf(answer) };
    } catch (error) {
      this.#leave();
      const { code, isUnsent } = failureOf(error);
      return isUnsent ? undefined : { node, outcome: { kind: 'unknown', code } };
    }
  }

  #leave(): void {
    if (this.#at === this.#home) this.#homeFailedAt = now();
    this.#moveTo((this.#at + 1) % this.#targets.length);
  }

  #moveTo(index: number): void {
    this.agent.destroy(); // If we kept the connection, the node might close it as idle just when we return.
    this.#at = index;
  }
}

export interface LoadOptions {
  /** Connections get a home node from this list, round-robin. They fail over to the other nodes until their home is back. */
  readonly targets: readonly Target[];
  readonly connections: number;
  /** A prefix for every message, so that different loads in one test write different texts. */
  readonly name?: string;
  /** Pads each message to this length. A message is never shorter than its unique part. */
  readonly bytes?: number;
  /** The `timeout` that is passed to the node, in milliseconds. */
  readonly timeoutMs?: number;
  /** How long a client waits for a response before it closes the connection. */
  readonly patienceMs?: number;
  /**
   * The pause after each operation in milliseconds, or 0 for none. The default limits all clients together to 400 writes per
   * second, so that a test that is waiting for something else leaves CPU time for other tests.
   */
  readonly thinkMs?: number;
  /** Each client waits for this before it begins an operation. */
  readonly mayGoOn?: (() => Promise<void>) | undefined;
  /** Sends an Idempotency-Key, and retries with the same key until the write succeeds or the load stops. */
  readonly retryByKey?: boolean;
  /** Set to false in long runs to count operations without storing them. */
  readonly keep?: boolean;
}

export interface Load {
  /** The operations that have finished so far. */
  readonly operations: readonly Append[];
  /** Highest id acknowledged so far. */
  readonly newestId: number;
  readonly doneCount: number;
  /** Whether the load was stopped or its test has failed. */
  readonly isOver: boolean;
  /** The number of writes with each outcome. */
  readonly counts: Readonly<Record<string, number>>;
  /** Resolves when `more` further writes have been acknowledged; rejects after `withinMs`. */
  progress(more: number, withinMs?: number): Promise<void>;
  /** Stops the clients and waits for the writes in flight. */
  stop(): Promise<readonly Append[]>;
}

const running = new Set<ClosedLoop<Append>>();
/** Stops all loads after a failed test. Otherwise their clients would keep the process alive forever. */
export function abandonLoads(): void {
  for (const loop of running) loop.isStopping = true;
  running.clear();
}

export function startLoad(options: LoadOptions): Load {
  const { targets, connections, name = 'load', bytes = 0, timeoutMs = 10_000, keep = true } = options;
  const { thinkMs = connections * 2.5, retryByKey = false } = options;
  const patienceMs = options.patienceMs ?? timeoutMs + 2_000;
  const path = timeoutMs === 10_000 ? '/' : `/?timeout=${timeoutMs}`;
  const loop = new ClosedLoop<Append>();
  const counts: Record<string, number> = {};
  const waiters = new Set<() => void>();
  let newestId = 0;
  let doneCount = 0;

  const count = (label: string): void => {
    counts[label] = (counts[label] ?? 0) + 1;
  };
  const note = (operation: Append): void => {
    const { outcome } = operation;
    if (keep) loop.record(operation);
    count(outcome.kind === 'done' ? 'done' : `${outcome.kind} ${outcome.code}`);
    if (outcome.kind !== 'done') return;
    doneCount++;
    if (outcome.firstId > newestId) newestId = outcome.firstId;
    for (const waiter of waiters) waiter();
  };

  /** Performs one write, including retries, and records it unless it was never sent. */
  const writeOne = async (client: number, route: Route, text: string): Promise<void> => {
    if (options.mayGoOn) await options.mayGoOn();
    const headers = retryByKey ? { 'Idempotency-Key': text } : {};
    const request = { body: `{"message":"${text}"}`, headers, withinMs: patienceMs };
    let operation: Append | undefined;
    while (!loop.isStopping && (operation === undefined || (retryByKey && operation.outcome.kind !== 'done'))) {
      const beganAt = operation?.beganAt ?? now();
      const sent = await route.send(path, request);
      if (sent === undefined) {
        await pause(refusedPauseMs);
        continue;
      }
      const { node, outcome: last } = sent;
      // An earlier attempt with an unknown outcome may still be committed, so a later refusal does not settle the write.
      const outcome = last.kind === 'not_done' && operation?.outcome.kind === 'unknown' ? operation.outcome : last;
      const key = retryByKey && { key: text };
      operation = { kind: 'append', client, node, beganAt, endedAt: now(), texts: [text], ...key, outcome };
      if (retryByKey && last.kind !== 'done') {
        count(`again ${last.code}`);
        await pause(refusedPauseMs);
      }
    }
    if (operation === undefined) return;
    note(operation);
    // Without a leader, writes are refused immediately. Back off so that clients do not spin.
    if (operation.outcome.kind === 'not_done') await pause(refusedPauseMs);
  };

  const writer = (number: number): LoopClient => {
    const route = new Route(targets, number % targets.length);
    const id = newClient();
    return {
      call: (n) => writeOne(id, route, `${name}-${number}-${n}`.padEnd(bytes, '.')),
      pauseMs: () => thinkMs,
      close: () => route.agent.destroy(),
    };
  };
  running.add(loop.start(Array.from({ length: connections }, (_, number) => writer(number))));

  return {
    operations: loop.records,
    get newestId() {
      return newestId;
    },
    get doneCount() {
      return doneCount;
    },
    get isOver() {
      return loop.isStopping;
    },
    counts,
    progress: (more, withinMs = 60_000) =>
      new Promise((resolve, reject) => {
        const goal = doneCount + more;
        const finish = (): void => {
          waiters.delete(look);
          clearTimeout(timer);
        };
        const look = (): void => {
          if (doneCount < goal) return;
          finish();
          resolve();
        };
        const timer = setTimeout(() => {
          finish();
          const found = doneCount - (goal - more);
          reject(new Error(`${found} of ${more} writes in ${withinMs} ms; ${JSON.stringify(counts)}`));
        }, withinMs);
        waiters.add(look);
      }),
    stop: () => {
      running.delete(loop);
      return loop.stop();
    },
  };
}
