/** Sends one request again and again without waiting for responses, and keeps the errors that come back. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { WebSocket } from 'ws';
import { separator } from '../../../http/socket/frames.ts';
import type { Request, Transport } from './requests.ts';

export interface Failure {
  readonly status: number;
  readonly body: string;
}

const callsPerSocket = 1_000;
/** A socket whose responses are not read stops starting calls, so it takes many sockets to fill a node. */
const callsPerUnreadSocket = 4;
const waveBytes = 16 * 1024 * 1024;
const maxWaveCalls = 250;

export class Crowd {
  sent = 0;
  readonly failures: Failure[] = [];
  /** Whether a call has received a response that is not an error. An event stream that is still open does not count. */
  hasSucceeded = false;
  readonly #port: number;
  readonly #request: Request;
  readonly #transport: Transport;
  readonly #connections: Socket[] = [];
  readonly #sockets: WebSocket[] = [];
  #isReading = true;

  constructor(port: number, transport: Transport, request: Request) {
    this.#port = port;
    this.#transport = transport;
    this.#request = request;
  }

  /** Resolves when some more calls have left this process. */
  async sendWave(): Promise<void> {
    const count = Math.min(maxWaveCalls, Math.ceil(waveBytes / (this.#request.body.length + 1)));
    if (this.#transport === 'HTTP') await Promise.all(Array.from({ length: count }, () => this.#sendOverHttp()));
    else for (let i = 0; i < count; i++) await this.#sendOnSocket();
  }

  /** Sends calls whose responses are never read. */
  async sendWithoutReading(count: number): Promise<void> {
    this.#isReading = false;
    for (let i = 0; i < count; i++) {
      if (this.#transport === 'HTTP') await this.#sendOverHttp();
      else await this.#sendOnSocket(callsPerUnreadSocket);
    }
  }

  /** It resets the connections, because a write whose client has only closed its side goes on waiting for its response. */
  hangUp(): void {
    for (const connection of this.#connections) connection.resetAndDestroy();
    for (const socket of this.#sockets) socket.terminate();
  }

  #note(status: number, body: string): void {
    if (status >= 400) this.failures.push({ status, body });
    else this.hasSucceeded = true;
  }

  #sendOverHttp(): Promise<unknown> {
    const { method, path, headers, body } = this.#request;
    const lines = Object.entries({ Host: '127.0.0.1', ...headers, 'Content-Length': body.length });
    const connection = connect({ port: this.#port, host: '127.0.0.1' });
    this.#connections.push(connection);
    this.sent++;
    connection.on('error', () => {}); // The node may reset a connection that it has refused.
    connection.once('data', (data) => {
      const [head = '', text = ''] = data.toString().split('\r\n\r\n');
      if (!head.includes('text/event-stream')) this.#note(Number(head.split(' ')[1]), text);
    });
    if (!this.#isReading) connection.pause();
    connection.write(`${method} ${path} HTTP/1.1\r\n${lines.map((line) => `${line.join(': ')}\r\n`).join('')}\r\n`);
    return new Promise((resolve) => connection.write(body, resolve));
  }

  async #sendOnSocket(callsOnEach = callsPerSocket): Promise<unknown> {
    if (this.sent % callsOnEach === 0) await this.#openSocket();
    const { body, ...head } = this.#request;
    const frame = Buffer.concat([Buffer.from(`${JSON.stringify({ id: this.sent++, ...head })}\n`), body]);
    return new Promise((resolve) => this.#sockets.at(-1)?.send(frame, resolve));
  }

  async #openSocket(): Promise<void> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.#port}/v1/socket`);
    this.#sockets.push(socket);
    socket.on('error', () => {});
    socket.on('message', (frame) => {
      for (const record of frame.toString().split(separator)) {
        const [head = '', text = ''] = record.split('\n');
        this.#note(JSON.parse(head).status, text);
      }
    });
    await once(socket, 'open');
    if (!this.#isReading) socket.pause();
  }
}
