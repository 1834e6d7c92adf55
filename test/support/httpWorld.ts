/** A real node in this process whose facade takes injected faults, plus clients that can send valid or invalid requests. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { LogFields } from '../../actors/ports.ts';
import type { HttpOptions, HttpServer } from '../../http/server.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import { TestCluster } from '../../testing/cluster.ts';
import { type FaultyFacade, injectFaults } from './faultyFacade.ts';
import { worldSuite } from './worldSuite.ts';

export interface LoggedLine {
  readonly level: string;
  readonly event: string;
  readonly message: string;
  readonly fields: LogFields;
}

export interface HttpWorld {
  readonly cluster: TestCluster;
  /** The facade and the server of node 1. In a cluster of three, that is a follower. */
  readonly node: FaultyFacade & {
    /** Commits these messages at the leader as one write, before it returns. */
    fill(contents: readonly (string | Buffer)[]): void;
    /** Makes an admin request, which must succeed. */
    change(change: Change): Promise<void>;
  };
  readonly http: HttpServer;
  readonly url: string;
  readonly port: number;
  /** What the HTTP layer has logged. */
  readonly lines: LoggedLine[];
  /** The Lamport time of a message in a cluster of one, which has logged a few entries of its own first. */
  timeOf(id: number): number;
  /** Lets retention remove every message. */
  expireAll(): Promise<void>;
  /** Stops the server gracefully, and then the cluster. */
  stop(): Promise<void>;
}
export interface WorldOptions extends Omit<Partial<HttpOptions>, 'node'> {
  /** The size of the cluster. Default: 1. */
  readonly nodes?: number;
  /** Whether 1 MiB or more may be written at once. Otherwise the segments are small, which makes a node much cheaper. */
  readonly hasLargeWrites?: boolean;
}

/** The fields that are the same in every message, because the nodes' wall clock stands still. */
export const common = { node_id: 1, physical_timestamp: 1_700_000_000.25 };

export async function anHttpWorld({
  nodes = 1,
  hasLargeWrites = false,
  ...options
}: WorldOptions = {}): Promise<HttpWorld> {
  const lines: LoggedLine[] = [];
  const log: HttpOptions['log'] = {
    write: (level, event, message, fields = {}) => lines.push({ level, event, message, fields }),
  };
  const wallClock = { now: () => 1000 * common.physical_timestamp };
  const segmentBytes = (hasLargeWrites ? 16 : 1) * 1024 * 1024;
  const cluster = await TestCluster.start({
    nodes,
    node: { segmentBytes },
    ports: { wallClock },
    http: { log, ...options },
  });
  const { parts, port, url } = cluster.node(1);
  const { facade, http } = parts;
  const { append, order, status } = cluster.leader.parts.facade;
  const startedAt = status().lamportTime;
  const fill = (texts: readonly (string | Buffer)[]): void => {
    const lastId = facade.idsAfter(status().lastId).first - 1 + texts.length;
    void append({ contents: texts.map((text) => Buffer.from(text)), timeoutMs: 1000 });
    // The nodes run on the cluster's clock alone, and a short advance of it has taken place by the time the call returns.
    for (let ms = 0; status().lastId < lastId; ms++) {
      if (ms === 1000) throw new Error(`message ${lastId} was not committed`);
      void cluster.advance(1);
    }
  };
  const change = async (change: Change): Promise<void> => {
    const outcome = await order({ revision: null, change });
    if (outcome.kind !== 'done') throw new Error(JSON.stringify(outcome));
  };
  const expireAll = async (): Promise<void> => {
    await change({ keep: { bytes: 0, seconds: 10 } });
    for (let seconds = 0; facade.idsAfter(0).first <= status().lastId; seconds++) {
      if (seconds === 600) throw new Error('retention has not removed the messages');
      await cluster.advance(1000);
    }
  };
  const stop = (): Promise<void> => http.stop().then(() => discard(cluster));
  const node = Object.assign(injectFaults(facade), { fill, change });
  return { cluster, node, http, port, url, lines, timeOf: (id) => startedAt + id, expireAll, stop };
}

/** A killed node would copy its files, in case it is started again. */
function discard(cluster: TestCluster): Promise<void> {
  for (const { files } of cluster.nodes) files.clear();
  return cluster.close();
}

/** Runs `body` against its own cluster, which is always closed afterwards. */
export const inWorld =
  (body: (world: HttpWorld) => Promise<void>, options: WorldOptions = {}): (() => Promise<void>) =>
  async () => {
    const world = await anHttpWorld(options);
    try {
      await body(world);
    } finally {
      await discard(world.cluster);
    }
  };

/** A suite in which each test gets a world of its own. */
export const httpSuite = worldSuite(inWorld);

/** This timeout only detects hangs. It is generous because the machine may be busy. */
const patienceMs = 30_000;

/** A client that sends and receives raw bytes. */
export class RawClient {
  readonly socket: Socket;
  received = '';
  closed = false;
  #wake: (() => void) | undefined;

  constructor(port: number) {
    this.socket = connect({ port, host: '127.0.0.1' });
    this.socket.setEncoding('utf8');
    this.socket.on('data', (text: string) => {
      this.received += text;
      this.#wake?.();
    });
    this.socket.on('error', () => {}); // A reset shows as `closed`.
    this.socket.on('close', () => {
      this.closed = true;
      this.#wake?.();
    });
  }
  async opened(): Promise<this> {
    if (this.socket.connecting) await once(this.socket, 'connect');
    return this;
  }
  say(text: string | Buffer): this {
    this.socket.write(text);
    return this;
  }
  /** Waits until the received text matches. If the connection closes first, throws an error that includes the text. */
  async hears(pattern: RegExp): Promise<string> {
    while (!pattern.test(this.received)) {
      if (this.closed) throw new Error(`closed before ${pattern}: ${this.received.slice(0, 500)}`);
      await this.#change(`hears ${pattern}`);
    }
    return this.received;
  }
  async ends(): Promise<string> {
    while (!this.closed) await this.#change('ends');
    return this.received;
  }
  #change(wanted: string): Promise<void> {
    return new Promise((resolve, reject) => {
      const late = (): void =>
        reject(new Error(`${patienceMs} ms in vain: ${wanted}, came ${this.received.slice(0, 500)}`));
      const deadline = setTimeout(late, patienceMs);
      this.#wake = () => {
        clearTimeout(deadline);
        resolve();
      };
    });
  }
  hangUp(): void {
    this.socket.destroy();
  }
}

/** Waits until `condition` holds. Checks it on each of the first 100 event loop turns, then every millisecond. */
export async function until(condition: () => boolean, what: string, withinMs = patienceMs): Promise<void> {
  const begun = performance.now();
  for (let turn = 0; !condition(); turn++) {
    if (performance.now() - begun > withinMs) throw new Error(`waited ${withinMs} ms in vain: ${what}`);
    await new Promise((resolve) => (turn < 100 ? setImmediate(resolve) : setTimeout(resolve, 1)));
  }
}

export const asJson = (value: unknown, headers: Record<string, string> = {}): RequestInit => ({
  method: 'POST',
  body: JSON.stringify(value),
  headers: { 'content-type': 'application/json', ...headers },
});
/** The metrics in the Prometheus text format. */
export const metricsAt = async (url: string): Promise<string> =>
  (await fetch(`${url}/metrics`, { headers: { accept: 'text/plain' } })).text();
export type Json = Record<string, unknown>;
export const jsonOf = async (answer: Response): Promise<Json> => (await answer.json()) as Json;
