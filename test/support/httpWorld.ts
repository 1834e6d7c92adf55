/** A real HTTP server on loopback in front of an in-memory facade, plus clients that can send valid or invalid requests. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { LogFields } from '../../actors/ports.ts';
import { createHttpServer, type HttpOptions, type HttpServer } from '../../http/server.ts';
import { MemoryFacade } from './memoryFacade.ts';

export interface LoggedLine {
  readonly level: string;
  readonly event: string;
  readonly message: string;
  readonly fields: LogFields;
}

export interface HttpWorld {
  readonly node: MemoryFacade;
  readonly http: HttpServer;
  readonly url: string;
  readonly port: number;
  readonly lines: LoggedLine[];
  stop(): Promise<void>;
}

export async function anHttpWorld(options: Omit<Partial<HttpOptions>, 'node'> = {}): Promise<HttpWorld> {
  const node = new MemoryFacade();
  const lines: LoggedLine[] = [];
  const log: HttpOptions['log'] = {
    write: (level, event, message, fields = {}) => lines.push({ level, event, message, fields }),
  };
  const http = createHttpServer({ log, port: 0, ...options, node });
  const { port } = await http.listen();
  return { node, http, port, lines, url: `http://127.0.0.1:${port}`, stop: () => http.stop() };
}

/** Runs `body` against its own server, which is always stopped afterwards. */
export const inWorld =
  (
    body: (world: HttpWorld) => Promise<void>,
    options: Omit<Partial<HttpOptions>, 'node'> = {},
  ): (() => Promise<void>) =>
  async () => {
    const world = await anHttpWorld(options);
    try {
      await body(world);
    } finally {
      await world.stop();
    }
  };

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
export type Json = Record<string, unknown>;
export const jsonOf = async (answer: Response): Promise<Json> => (await answer.json()) as Json;
/** Fields that are the same in every message from the in-memory facade. */
export const common = { node_id: 8001, physical_timestamp: 1_700_000_000.25 };
