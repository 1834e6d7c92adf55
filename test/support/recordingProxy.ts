/** A proxy between two test nodes that records all traffic, and can modify it or reply by itself. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { PeerAddress } from '../../transport/webSocketLinks.ts';

export class RecordingProxy {
  readonly #heard: Buffer[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((near) => this.#pass(near));
  #target: PeerAddress = { host: '127.0.0.1', port: 0 };
  /** Transforms data from the dialler. Returns the bytes to forward, or null if the proxy has replied itself. */
  up: (chunk: Buffer, dialler: Socket) => Buffer | null = (chunk) => chunk;
  /** Transforms data from the listener. */
  down: (chunk: Buffer) => Buffer = (chunk) => chunk;
  connections = 0;

  async open(target: PeerAddress): Promise<PeerAddress> {
    this.#target = target;
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    return { host: '127.0.0.1', port: (this.#server.address() as AddressInfo).port };
  }
  get heard(): Buffer {
    return Buffer.concat(this.#heard);
  }
  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(near: Socket): void {
    this.connections++;
    const far = connect(this.#target);
    for (const [from, to, change] of [
      [near, far, (chunk: Buffer) => this.up(chunk, near)],
      [far, near, (chunk: Buffer) => this.down(chunk)],
    ] as const) {
      this.#sockets.add(from);
      from.on('error', () => {});
      from.on('data', (chunk: Buffer) => {
        this.#heard.push(chunk);
        const changed = change(chunk);
        if (changed) to.write(changed);
      });
      from.on('close', () => to.destroySoon());
    }
  }
}
