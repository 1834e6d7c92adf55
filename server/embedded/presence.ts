/**
 * How the embedded instances of a folder know that the others are alive. Each listens on a port of 127.0.0.1, which is part of its id.
 * The kernel closes that port however the thread or its process ends, and keeps it open while the process is stopped.
 *
 *   the node's instance  --watches-->  each guest           which replies with the leases that it holds
 *   each guest           --watches-->  the node's instance  which replies with a heartbeat now and then
 *
 * An instance is *gone* if a connection to it ends before it has said anything. That also covers another program that has got its port.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** The first line of a watcher. The id has a random part, so only those who can read the folder know it. */
interface Hello {
  readonly to: string;
  readonly from: string;
  /** A copy of the folder has leases with the same ids, but the instance is no part of that. */
  readonly folder: string;
  readonly as: 'node' | 'guest';
}

export interface Watcher {
  hear(line: string): void;
  /** It is called at most once, and nothing follows it. */
  gone(): void;
}

export interface PresenceListener {
  /** Returns what to send to a node that begins to watch. */
  report(): string;
  guestArrived(id: string): void;
}

export const beatMs = 2_000;
const maxHelloLength = 512;
/** That is enough for the leases of half a million handlers. */
const maxLineLength = 16 * 1024 * 1024;
/** Beyond this many connections without a hello, the oldest is closed. A timeout would close good ones after a pause of this process. */
const maxStrangers = 1_000;
const redialMs = 100;
/** Any other error, such as a lack of file descriptors, says nothing about the other side. */
const codesOfAbsence = ['ECONNREFUSED', 'ECONNRESET', 'EPIPE'];

export class Presence {
  readonly id: string;
  readonly #folder: string;
  readonly #listener: PresenceListener;
  readonly #strangers = new Set<Socket>();
  readonly #watchers = { node: new Set<Socket>(), guest: new Set<Socket>() };
  #beating: NodeJS.Timeout | undefined;

  private constructor(server: Server, folder: string, listener: PresenceListener) {
    const { port } = server.address() as AddressInfo;
    this.id = `${port}-${randomBytes(6).toString('base64url')}`;
    this.#folder = folder;
    this.#listener = listener;
    server.on('connection', (socket) => this.#accept(socket)).on('error', () => {});
  }

  /** It lasts as long as the thread. `folder` is the folder's id. */
  static async open(folder: string, listener: PresenceListener): Promise<Presence> {
    const server = createServer({ noDelay: true }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new Presence(server, folder, listener);
  }

  /** Sends the listener's report. */
  tellNode(): void {
    for (const socket of this.#watchers.node) this.#say(socket, this.#listener.report());
  }

  /** Returns the function that stops watching. */
  watch(id: string, as: Hello['as'], watcher: Watcher): () => void {
    const hello: Hello = { to: id, from: this.id, folder: this.#folder, as };
    const port = Number.parseInt(id, 10);
    let isOver = false;
    let socket: Socket | undefined;
    const dial = (): void => {
      if (isOver) return;
      if (!(port > 0 && port < 65_536)) return watcher.gone();
      let hasSpoken = false;
      let isOwnFault = false;
      const dialed = connect(port, '127.0.0.1');
      socket = dialed;
      dialed.write(`${JSON.stringify(hello)}\n`);
      readLines(dialed, maxLineLength, (line) => {
        if (!line.startsWith(`${id} `)) return void dialed.destroy();
        hasSpoken = true;
        watcher.hear(line.slice(id.length + 1));
      });
      dialed.on('error', ({ code = '' }: NodeJS.ErrnoException) => (isOwnFault = !codesOfAbsence.includes(code)));
      dialed.on('close', () => {
        if (isOwnFault) setTimeout(dial, redialMs);
        else if (hasSpoken) dial();
        else if (!isOver) watcher.gone();
      });
    };
    queueMicrotask(dial);
    return () => {
      isOver = true;
      socket?.destroy();
    };
  }

  #accept(socket: Socket): void {
    const strangers = this.#strangers.add(socket);
    if (strangers.size > maxStrangers) strangers.values().next().value?.destroy();
    socket.on('error', () => {});
    socket.on('close', () => {
      for (const sockets of [strangers, this.#watchers.node, this.#watchers.guest]) sockets.delete(socket);
      this.#keepBeating();
    });
    readLines(socket, maxHelloLength, (line) => {
      const hello = strangers.delete(socket) ? helloIn(line) : undefined;
      if (hello?.to !== this.id || hello.folder !== this.#folder) return void socket.destroy();
      this.#watchers[hello.as].add(socket);
      if (hello.as === 'node') {
        const report = (): void => this.#say(socket, this.#listener.report());
        socket.on('drain', report);
        return report();
      }
      this.#say(socket, '');
      this.#keepBeating();
      this.#listener.guestArrived(hello.from);
    });
  }

  /** A watcher that does not read is stopped or hangs. If it is the node, it gets the newest report when it reads again. */
  #say(socket: Socket, text: string): void {
    if (!socket.writableNeedDrain) socket.write(`${this.id} ${text}\n`);
  }

  #keepBeating(): void {
    const guests = this.#watchers.guest;
    if (guests.size > 0) {
      this.#beating ??= setInterval(() => {
        for (const guest of guests) this.#say(guest, '');
      }, beatMs);
      return;
    }
    clearInterval(this.#beating);
    this.#beating = undefined;
  }
}

function helloIn(line: string): Hello | undefined {
  try {
    const hello = JSON.parse(line);
    return typeof hello.from === 'string' && (hello.as === 'node' || hello.as === 'guest') ? hello : undefined;
  } catch {
    return undefined;
  }
}

function readLines(socket: Socket, maxLength: number, take: (line: string) => void): void {
  let rest = '';
  socket.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() as string;
    for (const line of lines) if (!socket.destroyed) take(line);
    if (rest.length > maxLength) socket.destroy();
  });
}
