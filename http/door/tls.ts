/**
 * Clients by HTTPS and `wss`, on the one port that there is. All else is as on plain connections.
 *
 * A client that speaks plain HTTP to this port gets an error that says so. By then its request, and any token in it, has already
 * crossed the network unencrypted.
 */
import { createServer, type IncomingMessage, type Server, type ServerOptions } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { type Certificate, type Validity, validityOf } from './certificate.ts';

export class Door {
  readonly server: Server;
  /** The validity of the certificate in use; null without HTTPS. */
  validity: Validity | null = null;
  readonly #secure: TlsServer | undefined;
  /** Connections that cannot say anything yet. */
  readonly #greeting = new Set<Socket>();

  constructor(options: ServerOptions, certificate: Certificate | undefined) {
    if (certificate === undefined) {
      this.server = createServer(options);
      return;
    }
    const secure = createTlsServer({ ...options, ...certificate, handshakeTimeout: options.headersTimeout });
    this.#secure = secure;
    this.validity = validityOf(certificate);
    this.server = secure as unknown as Server; // It has all that a plain one has.
    secure.on('connection', (socket: Socket) => {
      this.#greeting.add(socket);
      socket.on('close', () => this.#greeting.delete(socket));
    });
  }

  /** Each connection, once it can bring a request, in place of node's server. Returns what gives one to that. */
  onEnter(enter: (socket: Socket) => void): (socket: Socket) => void {
    const event = this.#secure ? 'secureConnection' : 'connection';
    const [take] = this.server.listeners(event) as [(socket: Socket) => void];
    this.server.off(event, take);
    this.server.on(event, (socket: Socket) => {
      const plain = plainSocketOf(socket);
      if (plain) this.#greeting.delete(plain);
      enter(socket);
    });
    return (socket) => take.call(this.server, socket);
  }

  /** For new connections; those that are open stay as they are. */
  use(certificate: Certificate): void {
    if (this.#secure === undefined) return;
    this.#secure.setSecureContext(certificate);
    this.validity = validityOf(certificate);
  }

  /** For the end of the server: nothing was asked on these. */
  endGreetings(): void {
    for (const socket of this.#greeting) socket.destroy();
  }
}

/** What a TLS connection runs on. */
export const plainSocketOf = (socket: Socket): Socket | undefined =>
  (socket as { _parent?: Socket })._parent ?? undefined;

/** Whether this server itself speaks TLS with the client. */
export const isEncrypted = ({ socket }: IncomingMessage): boolean => (socket as Partial<TLSSocket>).encrypted === true;
