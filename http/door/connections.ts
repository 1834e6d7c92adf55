/**
 * The connections of clients, and how they are let go while the node behind them still works.
 *
 *   open --leave--> leaving --answered once more, with `Connection: close`, or silent for `quietMs`--> closed
 *
 * L1. All that was read of a connection is answered, and its last answer says `Connection: close`: its client sends
 *     nothing more into it. What had come behind that answer is not begun (RFC 9112 §9.6).
 * L2. Nobody is cut off who was heard of just now: the next request may be on its way.
 * L3. Behind the last answer a connection is read on until its client ends it: to close it with something unread would
 *     take back what is still on the way there.
 */
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { isWrite } from './access.ts';
import { ClientRequest, isDeclinedUpgrade } from './upgrades.ts';

/** What others note of one. */
export interface Heard {
  heardAt: number;
  /** By whoever answers it without node's response. */
  isAnswering: boolean;
}

class Connection implements Heard {
  readonly #socket: Socket;
  /** How many were read. */
  requests = 0;
  heardAt = performance.now();
  isAnswering = false;
  #heardBytes = 0;
  isLeaving = false;
  /** Its last answer has begun. */
  isOver = false;
  /** Who opened a WebSocket ends it. */
  handshake: ClientRequest | undefined;
  /** The answer to the latest write, until it has been sent. */
  pendingWrite: ServerResponse | undefined;
  /** A request that offered an upgrade and is served without it, until its answer begins. */
  declinedUpgrade: IncomingMessage | undefined;
  /** How many bytes had been read when the previous answer began. */
  #answeredBytes = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  noteWrite(res: ServerResponse): void {
    this.pendingWrite = res;
    res.on('finish', () => {
      if (this.pendingWrite === res) this.pendingWrite = undefined;
    });
  }

  /**
   * Notes that the answer to `req` begins, and returns whether the connection must end after it.
   *
   * Node's parser discards what arrives together with an upgrade request, even if the upgrade is declined. So unless that
   * request accounts for every byte since the previous answer, others may have been lost, and `Connection: close` tells the
   * client to send them again. Clients that offer h2c with every request but do not pipeline keep their connection.
   */
  beginAnswer(req: IncomingMessage, place: number): boolean {
    const { bytesRead } = this.#socket;
    const newBytes = bytesRead - this.#answeredBytes;
    this.#answeredBytes = bytesRead;
    if (req === this.declinedUpgrade) {
      this.declinedUpgrade = undefined;
      if (newBytes !== usualBytesOf(req) || this.requests !== place) return true;
    }
    return this.isLeaving && this.requests === place;
  }

  leave(): void {
    this.isLeaving = true;
    this.#heardBytes = this.#socket.bytesRead;
  }

  endBehindAnswer(): void {
    this.isOver = true;
    this.#socket.destroySoon = () => void this.#socket.end(); // L3.
  }

  /** L2. */
  closeIfQuiet(now: number, quietMs: number): void {
    const { bytesRead, writableFinished } = this.#socket;
    const isDue = this.isOver ? !writableFinished : this.isAnswering || answerDue(this.#socket) !== undefined;
    if (this.handshake || isDue || bytesRead !== this.#heardBytes) {
      this.heardAt = now;
      this.#heardBytes = bytesRead;
    } else if (now - this.heardAt >= quietMs) this.#socket.destroy();
  }
}

/** The size of a request on the wire, if it has the usual spacing and its body is not chunked. */
function usualBytesOf({ method, url, rawHeaders, headers }: IncomingMessage): number {
  // Two bytes follow each name (a colon and a space) and each value (CRLF).
  const headerBytes = rawHeaders.reduce((sum, text) => sum + text.length + 2, 0);
  return `${method} ${url} HTTP/1.1\r\n\r\n`.length + headerBytes + Number(headers['content-length'] ?? 0);
}

export const answerDue = (socket: Socket): ServerResponse | undefined =>
  (socket as { _httpMessage?: ServerResponse | null })._httpMessage ?? undefined;

export class ClientResponse<Request extends IncomingMessage = IncomingMessage> extends ServerResponse<Request> {
  client: Connection | undefined;
  /** Its request was the connection's first, second, … */
  place = 0;

  /** L1. Node calls it for every answer, at the latest with the first piece of its body. */
  override writeHead(...head: readonly unknown[]): this {
    const { client } = this;
    const isLast = client?.beginAnswer(this.req, this.place) === true;
    if (isLast) this.shouldKeepAlive = false;
    super.writeHead(...(head as Parameters<ServerResponse['writeHead']>));
    // One with a Connection header of its own may have left it open.
    if (isLast && !this.shouldKeepAlive) client.endBehindAnswer();
    return this;
  }
}

export class Connections {
  readonly #all = new Map<Socket, Connection>();
  isLeaving = false;

  get size(): number {
    return this.#all.size;
  }

  enter(socket: Socket): Heard {
    socket.allowHalfOpen = true; // This is already so without TLS.
    const connection = new Connection(socket);
    if (this.isLeaving) connection.leave();
    this.#all.set(socket, connection);
    socket.on('close', () => this.#all.delete(socket));
    return connection;
  }

  /**
   * Gives a socket to Node's server by `takeOver`. That server ends a connection as soon as the client has closed its sending
   * side, so a write would be done but not answered. We therefore wrap its listener, and end such a connection after the answer.
   */
  handOver(socket: Socket, takeOver: (socket: Socket) => void): void {
    const connection = this.#all.get(socket);
    const before = socket.listeners('end');
    takeOver(socket);
    if (!connection) return;
    for (const listener of socket.listeners('end') as (() => void)[]) {
      if (before.includes(listener)) continue;
      socket.off('end', listener).once('end', () => {
        const { handshake, pendingWrite } = connection;
        if (handshake) return; // The server has given up this socket.
        if (pendingWrite?.req.complete) pendingWrite.once('finish', () => socket.end());
        else listener.call(socket);
      });
    }
  }

  /** Notes a request that was read. Returns false if it follows the connection's last answer or an unanswered upgrade offer. */
  hear(req: IncomingMessage, res: ServerResponse): boolean {
    const connection = this.#all.get(req.socket);
    if (!connection) return true;
    connection.requests++;
    if (connection.isOver || connection.declinedUpgrade) {
      req.resume(); // L3.
      return false;
    }
    connection.heardAt = performance.now();
    if (res instanceof ClientResponse) {
      res.client = connection;
      res.place = connection.requests;
      if (isDeclinedUpgrade(req)) connection.declinedUpgrade = req;
      if (isWrite(req)) connection.noteWrite(res);
    } else if (req instanceof ClientRequest && req.upgrade) connection.handshake = req;
    return true;
  }

  leave(): void {
    this.isLeaving = true;
    for (const connection of this.#all.values()) connection.leave();
  }
  /** To be repeated while they leave (L2). */
  closeQuiet(quietMs: number): void {
    const now = performance.now();
    for (const connection of this.#all.values()) connection.closeIfQuiet(now, quietMs);
  }

  /** Those that are being answered, or are a WebSocket, by what was asked. Returns how many. */
  closeWhere(isOver: (req: ClientRequest) => boolean): number {
    let count = 0;
    for (const [socket, { handshake }] of this.#all) {
      const req = handshake ?? answerDue(socket)?.req;
      if (!(req instanceof ClientRequest) || !isOver(req)) continue;
      socket.destroy();
      count++;
    }
    return count;
  }

  /** Those on which nothing ever came. */
  closeSilent(): void {
    for (const socket of this.#all.keys()) if (socket.bytesRead === 0) socket.destroy();
  }
  closeAll(): void {
    for (const socket of this.#all.keys()) socket.destroy();
  }
}
