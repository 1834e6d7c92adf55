/** This log's consumer groups, through a minimal HTTP client: its CPU time is taken from the nodes on the same machine. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { textBytes } from '../stage.ts';
import { request } from '../streams/calls.ts';
import { json } from '../streams/ways.ts';
import type { Endpoint } from '../systems.ts';
import { post } from '../wires.ts';

export interface Worker {
  /** Waits for up to `max` messages, calls `got` with the number of each, and acknowledges them. Resolves with their count. */
  take(max: number, got: (n: number) => void): Promise<number>;
  close(): void;
}

/** The inverse of `textOf`, for a text that starts at `from`. */
const numberAt = (bytes: Buffer, from: number): number => Number(bytes.toString('latin1', from + 1, from + 13));

export const groupPath = (name: string): string => `/v1/groups/${name}`;

/** A keep-alive connection with one request in flight. */
export class Connection {
  readonly #socket: Socket;
  #call: { path: string; resolve(body: Buffer): void; reject(error: Error): void } | undefined;
  #received: Buffer | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('error', (error) => this.#call?.reject(error));
    socket.on('close', () => this.#call?.reject(new Error(`the connection closed during POST ${this.#call.path}`)));
  }

  static async open({ host, port }: Endpoint): Promise<Connection> {
    const socket = connect({ host, port, noDelay: true });
    await once(socket, 'connect');
    return new Connection(socket);
  }

  /** Resolves with the response body. Rejects unless the status is 2xx. */
  post(path: string, body: string): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#call = { path, resolve, reject };
      this.#socket.write(post(path, json, body), (error) => error && reject(error));
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(chunk: Buffer): void {
    const bytes = this.#received ? Buffer.concat([this.#received, chunk]) : chunk;
    this.#received = bytes;
    const headEnd = bytes.indexOf('\r\n\r\n');
    if (headEnd < 0) return;
    const head = bytes.toString('latin1', 0, headEnd);
    const body = bytes.subarray(headEnd + 4);
    if (body.length < Number(/\r\ncontent-length: *(\d+)/i.exec(head)?.[1] ?? 0)) return;
    this.#received = undefined;
    if (head.startsWith('HTTP/1.1 2')) this.#call?.resolve(body);
    else this.#call?.reject(new Error(`POST ${this.#call.path} returned ${head.slice(9, 12)}: ${body}`));
  }
}

const valueField = Buffer.from('"value":"');
const receiptField = Buffer.from('"receipt":"');

/** It acknowledges a lease with one call, and waits for the commit before it claims again. */
export async function connectWorker(at: Endpoint, group: string): Promise<Worker> {
  const connection = await Connection.open(at);
  return {
    async take(max, got) {
      const lease = await connection.post(`${groupPath(group)}/claim`, `{"max":${max}}`);
      let count = 0;
      for (let i = lease.indexOf(valueField); i >= 0; i = lease.indexOf(valueField, i + textBytes), count++)
        got(numberAt(lease, i + valueField.length));
      if (count === 0) throw new Error(`a claim in the group ${group} got no message`);
      const from = lease.lastIndexOf(receiptField) + receiptField.length;
      const receipt = lease.toString('latin1', from, lease.indexOf('"', from));
      await connection.post(`${groupPath(group)}/ack`, `{"receipt":"${receipt}"}`);
      return count;
    },
    close: () => connection.close(),
  };
}

/** Throws unless the group has acknowledged every message itself. Otherwise deletes it. */
export async function finishGroup(at: Endpoint, group: string): Promise<void> {
  const status = await request(at, 'GET', groupPath(group));
  const { lag, leased, dead } = JSON.parse(status) as Record<string, number>;
  if (lag !== 0 || leased !== 0 || dead !== 0) throw new Error(`the group has not finished: ${status}`);
  await request(at, 'DELETE', groupPath(group));
}
