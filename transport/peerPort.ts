/**
 * PeerPort: the listening port for peers. TLS and plain connections share the port and are told apart by their first byte.
 *
 *   TCP -> waiting room -> check ClientHello -> TLS -> upgrade of /peer -> `called`     anything else: closed, with a reason
 *                      `-> plain HTTP ----------------/
 *
 * - An unauthenticated caller can use only a bounded number of sockets, each for a bounded time and a few bytes. The TLS
 *   handshake starts only if the caller names a key that this node knows (peerTls.ts).
 * - Socket errors never reach the process as uncaught exceptions.
 */
import { createServer as createHttpServer, type Server as HttpServer, type IncomingMessage } from 'node:http';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, TLSSocket, type Server as TlsServer } from 'node:tls';
import { type ServerOptions, type WebSocket, WebSocketServer } from 'ws';
import type { NodeId } from '../protocol/epoch.ts';
import { wrongSecret } from './handshake.ts';
import { clientHelloIn, identified, isTls, type Secret, tlsOptions, unknownKey } from './peerTls.ts';
import { WaitingRoom, type WaitingRoomOptions } from './waitingRoom.ts';

export const peerPath = '/peer';
/** The most bytes accepted during the peer handshake, with or without TLS. Its frames total less than 200 bytes. */
const handshakeBytesMax = 1_024;

/** A caller that has opened a WebSocket but is not authenticated yet. */
export interface Call {
  readonly webSocket: WebSocket;
  readonly socket: Socket;
  /** Marks the caller as authenticated, which lifts the limits on time and bytes. */
  admit(): void;
}

export interface PeerPortOptions extends WaitingRoomOptions {
  readonly host: string;
  readonly port: number;
  readonly secrets: readonly Secret[];
  readonly speaksTls: boolean;
  readonly webSocket: ServerOptions;
  readonly called: (call: Call) => void;
  /** Called when a TLS caller that claims to be node `claimed` has the wrong secret. */
  readonly refused: (socket: Socket, claimed: NodeId, refusal: string) => void;
}

export class PeerPort {
  readonly waiting: WaitingRoom;
  readonly #options: PeerPortOptions;
  readonly #server: Server;
  readonly #tls: TlsServer | undefined;
  readonly #http: HttpServer;
  readonly #upgrades: WebSocketServer;
  readonly #sockets = new Set<Socket>();
  /** The TCP sockets underneath the TLS sockets, keyed by their endpoints. */
  readonly #below = new Map<string, Socket>();

  constructor(options: PeerPortOptions) {
    this.#options = options;
    this.waiting = new WaitingRoom(options);
    this.#upgrades = new WebSocketServer({ noServer: true, clientTracking: false, ...options.webSocket });
    this.#http = createHttpServer({ keepAliveTimeout: 1, maxHeaderSize: 4_096 }, (request, response) => {
      const status = pathOf(request) === peerPath ? 426 : 404;
      const text = status === 426 ? 'this port only accepts WebSocket connections from peers\n' : 'not found\n';
      response.writeHead(status, { 'content-type': 'text/plain', connection: 'close' }).end(text);
    });
    this.#http.on('upgrade', (request, socket, head) => this.#upgrade(request, socket as Socket, head));
    if (options.speaksTls) this.#tls = this.#newTls();
    this.#server = createServer({ noDelay: true }, (socket) => {
      socket.on('error', ignore); // The `close` event follows, and is handled.
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      this.waiting.enter(socket);
      this.#hear(socket);
    });
  }

  /** Binds the port. On failure, the error says what failed, why, and what to do. */
  start(): Promise<number> {
    const { host, port } = this.#options;
    return new Promise((resolve, reject) => {
      const fail = (cause: NodeJS.ErrnoException): void =>
        reject(new Error(explainListenError(cause, host, port), { cause }));
      this.#server.once('error', fail);
      this.#server.listen({ host, port }, () => {
        this.#server.off('error', fail);
        this.#server.on('error', ignore); // For example EMFILE on accept: lose that socket, not the node.
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** Disconnects unauthenticated callers, and resolves when all sockets have closed. */
  stop(): Promise<unknown> {
    this.waiting.clear();
    const gone = [...this.#sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    return Promise.all([new Promise((resolve) => this.#server.close(resolve)), ...gone]);
  }

  /** Reads until the protocol is known, then hands the socket to the TLS or the HTTP server. */
  #hear(socket: Socket): void {
    let heard = Buffer.alloc(0);
    const listen = (): void => {
      for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) heard = Buffer.concat([heard, chunk]);
      if (heard.length === 0) return;
      const tls = isTls(heard) ? this.#tls : undefined;
      const clientHello = tls ? clientHelloIn(heard) : '';
      if (clientHello === null) return;
      socket.off('readable', listen);
      if (tls && !this.#knows(socket, clientHello)) {
        socket.end(unknownKey);
        socket.destroySoon();
        return;
      }
      socket.unshift(heard);
      (tls ?? this.#http).emit('connection', socket);
    };
    socket.on('readable', listen);
  }

  /** Whether the ClientHello names a known key. Checking this first spares us TLS handshakes with unknown callers. */
  #knows(socket: Socket, clientHello: string): boolean {
    const caller = identified(clientHello, this.#options.secrets);
    if (caller?.secret) return true;
    if (caller && !caller.hasOther) {
      this.#options.refused(socket, caller.id, wrongSecret);
    }
    return false;
  }

  #newTls(): TlsServer {
    const { secrets, deadlineMs } = this.#options;
    const server = createTlsServer({
      ...tlsOptions,
      handshakeTimeout: deadlineMs,
      pskCallback: (_, identity) => identified(identity, secrets)?.secret?.encrypting ?? null,
    });
    server.on('connection', (socket) => {
      const ends = endsOf(socket);
      this.#below.set(ends, socket);
      socket.once('close', () => this.#below.get(ends) === socket && this.#below.delete(ends));
    });
    server.on('secureConnection', (socket) => {
      socket.on('error', ignore);
      this.#http.emit('connection', socket);
    });
    server.on('tlsClientError', (_, socket) => socket.destroy());
    return server;
  }

  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    if (pathOf(request) !== peerPath) refuseUpgrade(socket);
    else if (head.length > handshakeBytesMax) socket.destroy();
    else
      this.#upgrades.handleUpgrade(request, socket, head, (webSocket) => {
        const releaseLimit = limitBytes(socket);
        const below = socket instanceof TLSSocket ? this.#below.get(endsOf(socket)) : socket;
        const admit = (): void => {
          if (below) this.waiting.leave(below);
          releaseLimit();
        };
        this.#options.called({ webSocket, socket, admit });
      });
  }
}

const ignore = (): void => {};

const endsOf = ({ remoteAddress, remotePort, localAddress }: Socket): string =>
  `${remoteAddress} ${remotePort} ${localAddress}`;
const pathOf = (request: IncomingMessage): string => (request.url ?? '').split('?', 1)[0] ?? '';

/**
 * Destroys the socket if it receives more bytes than a handshake needs, and returns a function that lifts the limit. Call it only
 * after ws has added its own listener: an earlier one would start the stream and consume the bytes that came with the upgrade.
 */
export function limitBytes(socket: Socket): () => void {
  let bytes = 0;
  let lifted = false;
  const count = (chunk: Buffer): void => {
    bytes += chunk.length;
    if (bytes > handshakeBytesMax && !lifted) socket.destroy();
  };
  socket.on('data', count);
  return () => {
    lifted = true; // The chunk that ended the handshake may hold more data, and has yet to reach this listener.
    socket.off('data', count);
  };
}

function refuseUpgrade(socket: Socket): void {
  socket.end('HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
  socket.destroySoon();
}

function explainListenError(error: NodeJS.ErrnoException, host: string, port: number): string {
  const what = `cannot listen for peers on ${host}:${port}`;
  switch (error.code) {
    case 'EADDRINUSE':
      return `${what}: another process is using this port; stop it, or choose another port for peers`;
    case 'EADDRNOTAVAIL':
      return `${what}: this machine has no such address; choose one of its own, or 0.0.0.0 for all`;
    case 'EACCES':
      return `${what}: not permitted; choose a port above 1023`;
    default:
      return `${what}: ${error.message}`;
  }
}
