/**
 * Creates the client-facing server. With a certificate, its single port speaks HTTPS and `wss`; nothing else changes.
 *
 * A client that speaks plain HTTP to this port gets an error that says so. By then its request, and any token in it, has already
 * crossed the network unencrypted.
 */
import { createServer, type IncomingMessage, type Server, type ServerOptions } from 'node:http';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Validity } from '../../diagnosis/cluster/validity.ts';
import { type Certificate, validityOf } from './certificate.ts';

export class Listener {
  readonly server: Server;
  /** The validity of the certificate in use; null without HTTPS. */
  validity: Validity | null = null;
  readonly #secure: TlsServer | undefined;
  /** The TCP sockets of the connections that have not finished the TLS handshake, by `addressesOf`. */
  readonly #handshaking = new Map<string, Socket>();

  constructor(options: ServerOptions, certificate: Certificate | undefined) {
    if (certificate === undefined) {
      this.server = createServer(options);
      return;
    }
    const secure = createTlsServer({ ...options, ...certificate, handshakeTimeout: options.headersTimeout });
    this.#secure = secure;
    this.validity = validityOf(certificate);
    this.server = secure as unknown as Server; // It has every member of a plain server.
    secure.on('connection', (socket: Socket) => {
      const addresses = addressesOf(socket);
      this.#handshaking.set(addresses, socket);
      socket.on('close', () => {
        if (this.#handshaking.get(addresses) === socket) this.#handshaking.delete(addresses);
      });
    });
  }

  /**
   * Passes each connection to `enter` instead of Node's server, once it is ready for requests. Returns a function that hands a
   * connection to Node's server.
   */
  onEnter(enter: (socket: Socket) => void): (socket: Socket) => void {
    const event = this.#secure ? 'secureConnection' : 'connection';
    const [take] = this.server.listeners(event) as [(socket: Socket) => void];
    this.server.off(event, take);
    this.server.on(event, (socket: Socket) => {
      if (this.#secure) this.#handshaking.delete(addressesOf(socket));
      enter(socket);
    });
    return (socket) => take.call(this.server, socket);
  }

  /** The TCP socket underneath a TLS socket whose handshake has not finished. */
  plainSocketOf(socket: Socket): Socket | undefined {
    return this.#handshaking.get(addressesOf(socket));
  }

  /** Uses this certificate for new connections. Open connections are not affected. */
  use(certificate: Certificate): void {
    if (this.#secure === undefined) return;
    this.#secure.setSecureContext(certificate);
    this.validity = validityOf(certificate);
  }

  /** Closes connections that are still in the TLS handshake, for shutdown. They cannot have sent a request. */
  closeHandshakes(): void {
    for (const socket of this.#handshaking.values()) socket.destroy();
  }
}

/** Identifies a connection to our port. Node offers no other public link between a TLS socket and its TCP socket. */
const addressesOf = ({ localAddress, remoteAddress, remotePort }: Socket): string =>
  `${localAddress} ${remoteAddress} ${remotePort}`;

/** Whether this server itself speaks TLS with the client. */
export const isEncrypted = ({ socket }: IncomingMessage): boolean => (socket as Partial<TLSSocket>).encrypted === true;
