/**
 * WebSocketLinks: implements the Links port with WebSockets, on a dedicated TCP port that only peers use.
 *
 *   listener: TCP, TLS -> upgrade of /peer -> challenge -> verify the answer -> accept    (peerPort.ts, handshake.ts)
 *   dialler:  peerDial.ts
 *
 * - A connection is reported only after both sides have proved that they know the cluster's secret.
 * - Socket errors never reach the process as uncaught exceptions. An exception in a handler does, because it is a bug.
 */

import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { RawData, WebSocket } from 'ws';
import type { Caller, Connection, ConnectionHandlers, Links } from '../actors/ports.ts';
import type { NodeId } from '../protocol/epoch.ts';
import { encode } from '../protocol/formats/layouts.ts';
import {
  challengeLayout,
  nonceBytes,
  nonceSpeakingTls,
  type ProcessName,
  peerVersion,
  type Self,
  speaksHeader,
  verifyAnswer,
} from './handshake.ts';
import { closeTimeoutMs, PeerConnection, refuse } from './peerConnection.ts';
import { PeerDial } from './peerDial.ts';
import { type Call, PeerPort } from './peerPort.ts';
import { channelOf, type PeerTls, type Secret, secretsIn } from './peerTls.ts';
import { Refusals, type RefusedHandshake } from './refusals.ts';

export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

export interface WebSocketLinksOptions {
  readonly self: NodeId;
  /** The configured peers. The map is read again for each dial and handshake. */
  readonly peers: ReadonlyMap<NodeId, PeerAddress>;
  /** Where to listen; port 0 takes any free one. */
  readonly host: string;
  readonly port: number;
  /** The cluster's shared secret; never empty. During a rotation, two secrets in any order, separated by a space. */
  readonly secret: string;
  /** Whether connections are encrypted. `preferred` uses TLS with every peer that supports it. */
  readonly tls?: PeerTls | undefined;
  readonly handshakeTimeoutMs?: number;
  /** Must fit the largest batch (8 MiB) plus the peer message around it. */
  readonly maxFrameBytes?: number;
  /** The limits on sockets that have not finished the handshake: in total, and per address. */
  readonly maxPendingHandshakes?: number;
  readonly maxPendingHandshakesPerAddress?: number;
  /** Called for refused incoming connections. Rate-limited (refusals.ts). */
  readonly onRefused?: (refused: RefusedHandshake) => void;
  /** The limit on authenticated connections per peer; above it, the oldest is closed. A node normally keeps one. */
  readonly maxConnectionsPerPeer?: number;
}

export interface LinkCounts {
  /** Authenticated connections, and sockets that have not finished the handshake (`waiting`). */
  readonly connections: number;
  readonly waiting: number;
  /** Unauthenticated sockets evicted since startup: at a capacity limit, and at the deadline (`expired`). */
  readonly displaced: number;
  readonly expired: number;
}

const defaults = {
  handshakeTimeoutMs: 2_000,
  maxFrameBytes: 9 * 1024 * 1024,
  maxPendingHandshakes: 64,
  maxPendingHandshakesPerAddress: 32,
  maxConnectionsPerPeer: 8,
  onRefused: (_: RefusedHandshake): void => {},
  tls: 'preferred' as PeerTls,
};

type DialHandlers = ConnectionHandlers & { opened(connection: Connection): void };
type Accept = (connection: Connection) => ConnectionHandlers;

export class WebSocketLinks implements Links {
  readonly #options: Required<WebSocketLinksOptions>;
  readonly #tls: PeerTls;
  readonly #secrets: readonly Secret[];
  readonly #process: ProcessName = { pid: process.pid, life: randomBytes(8).toString('hex') };
  readonly #port: PeerPort;
  readonly #refusals: Refusals;
  readonly #connections = new Set<PeerConnection>();
  readonly #dials = new Set<PeerDial>();
  /** The sockets that this node dialled. */
  readonly #sockets = new Set<Socket>();
  #accept: Accept | undefined;
  #stopped = false;

  constructor(options: WebSocketLinksOptions) {
    this.#options = { ...defaults, ...options };
    this.#tls = options.tls ?? defaults.tls;
    this.#secrets = secretsIn(options.secret);
    if (this.#secrets.length === 0) throw new Error('the cluster secret is empty: set the same secret on all nodes');
    this.#refusals = new Refusals(() => performance.now(), this.#options.onRefused);
    this.#port = new PeerPort({
      host: options.host,
      port: options.port,
      secrets: this.#secrets,
      speaksTls: this.#tls !== 'off',
      capacity: this.#options.maxPendingHandshakes,
      capacityPerAddress: this.#options.maxPendingHandshakesPerAddress,
      deadlineMs: this.#options.handshakeTimeoutMs,
      webSocket: this.#webSocketOptions(),
      called: (call) => this.#handshake(call),
      refused: (socket, id, refusal) => this.#refused(socket, this.#isPeer(id) ? id : null, refusal),
    });
  }

  /** Binds the port. Connections are accepted once `listen` has been called. An error says what failed and what to do. */
  async start(): Promise<PeerAddress> {
    return { host: this.#options.host, port: await this.#port.start() };
  }

  /** Closes the port and all connections; takes about `closeTimeoutMs` at most. Dials do nothing afterwards. */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const connection of this.#connections) connection.close('the node is stopping');
    for (const dial of this.#dials) dial.stop();
    const gone = [...this.#sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    await Promise.all([this.#port.stop(), ...gone]);
  }

  /** For metrics and tests. */
  get counts(): LinkCounts {
    const { size: waiting, displaced, expired } = this.#port.waiting;
    return { connections: this.#connections.size, waiting, displaced, expired };
  }

  /** Peers that recently seemed to have a different secret. This is only a hint, because the callers were not authenticated. */
  get wrongSecretWith(): readonly NodeId[] {
    return this.#refusals.wrongSecretWith;
  }

  listen(accept: Accept): void {
    this.#accept = accept;
  }

  /** Where a dial goes: the address in PEERS wins over the one that the cluster has `announced`. Empty if neither has one. */
  addressOf(peer: NodeId, announced: string): string {
    const known = this.#options.peers.get(peer);
    return known ? `${hostIn(known.host)}:${known.port}` : announced;
  }

  dial(peer: NodeId, handlers: DialHandlers, announced = ''): void {
    if (this.#stopped) return;
    const address = this.addressOf(peer, announced);
    if (address === '') {
      const reason = `the address of node ${peer} is unknown: add it to PEERS, unless another member provides it`;
      process.nextTick(() => handlers.closed({ byThisSide: true, reason }));
      return;
    }
    const { self, handshakeTimeoutMs: deadlineMs } = this.#options;
    const [webSocket, secrets, tls] = [this.#dialOptions(), this.#secrets, this.#tls];
    const dial = new PeerDial(
      { self, process: this.#process, peer, address, secrets, tls, deadlineMs, webSocket },
      {
        socket: (socket) => {
          this.#sockets.add(socket);
          socket.once('close', () => this.#sockets.delete(socket));
        },
        opened: ({ webSocket, socket }) => {
          this.#dials.delete(dial);
          const connection = this.#connect(webSocket, socket, { peer, dialled: true, caller: null, address });
          connection.attach(handlers);
          handlers.opened(connection);
        },
        closed: (reason) => {
          this.#dials.delete(dial);
          this.#refusals.dialled(peer, reason.reason);
          handlers.closed(reason);
        },
      },
    );
    this.#dials.add(dial);
  }

  /** Runs the listener's side of the handshake. The waiting room enforces the deadline. */
  #handshake({ webSocket, socket, admit }: Call): void {
    const random = randomBytes(nonceBytes);
    const self: Self = {
      id: this.#options.self,
      secret: this.#secrets[0]?.text ?? '',
      otherSecret: this.#secrets[1]?.text,
      nonce: this.#tls === 'off' ? random : nonceSpeakingTls(random),
      ...(socket instanceof TLSSocket && { channel: channelOf(socket) }),
    };
    webSocket.on('error', ignore);
    webSocket.send(encode(challengeLayout, { version: peerVersion, listener: self.id, nonce: self.nonce }));
    webSocket.once('message', (answer: RawData) => {
      const verdict = verifyAnswer(self, (id) => this.#isPeer(id), answer as Buffer);
      if (!verdict.ok) {
        const { refusal, claimed = null } = verdict;
        this.#refused(socket, claimed, refusal);
        return refuse(webSocket, refusal);
      }
      const { dialler: peer } = verdict;
      if (this.#tls === 'required' && !self.channel) {
        const refusal = `node ${self.id} only accepts TLS connections (PEER_TLS=required)`;
        this.#refused(socket, peer, refusal);
        return refuse(webSocket, refusal);
      }
      if (!this.#accept || this.#stopped) return refuse(webSocket, `node ${self.id} is not accepting connections`);
      admit();
      webSocket.send(verdict.welcome);
      const caller = callerOf(socket, verdict.process);
      const connection = this.#connect(webSocket, socket, { peer, dialled: false, caller });
      connection.attach(this.#accept(connection));
    });
  }

  #isPeer(id: NodeId): boolean {
    return this.#options.peers.has(id);
  }
  #refused({ remoteAddress: address = 'unknown' }: Socket, claimed: NodeId | null, refusal: string): void {
    this.#refusals.called({ address, claimed, refusal });
  }

  #connect(
    webSocket: WebSocket,
    socket: Socket,
    authenticated: Pick<PeerConnection, 'peer' | 'dialled' | 'caller' | 'address'>,
  ): PeerConnection {
    const { maxFrameBytes, maxConnectionsPerPeer } = this.#options;
    const { peer } = authenticated;
    const ofPeer = [...this.#connections].filter((connection) => connection.peer === peer);
    if (ofPeer.length >= maxConnectionsPerPeer)
      ofPeer[0]?.close(`more than ${maxConnectionsPerPeer} connections with one peer`);
    const onClosed = (closed: PeerConnection): void => void this.#connections.delete(closed);
    const connection = new PeerConnection({ ...authenticated, webSocket, socket, maxFrameBytes, onClosed });
    this.#connections.add(connection);
    this.#refusals.accepted(peer);
    return connection;
  }

  /**
   * A host name may resolve to several addresses, which are tried in turn. A handshake takes three round trips, so an address
   * that has not connected within a quarter of the deadline is too slow. Node's default of 250 ms is too short across an ocean.
   */
  #dialOptions() {
    return {
      ...this.#webSocketOptions(),
      headers: { [speaksHeader]: String(peerVersion) },
      autoSelectFamilyAttemptTimeout: this.#options.handshakeTimeoutMs / 4,
    };
  }

  #webSocketOptions() {
    return {
      perMessageDeflate: false,
      maxPayload: this.#options.maxFrameBytes,
      maxFragments: 1, // Nodes send whole frames. Tiny fragments would cost a hundred times their size.
      closeTimeout: closeTimeoutMs,
      autoPong: false, // Nodes have their own ping frames. WebSocket pings are read and dropped, even in a flood.
      followRedirects: false,
      generateMask: noMask,
    };
  }
}

const ignore = (): void => {};

/**
 * An all-zero mask, which ws skips. That saves each side a pass over the bytes, and the dialler a copy. Masking stops web pages
 * from poisoning proxy caches (RFC 6455 §10.3), but peers are not browsers and use no proxies.
 */
const noMask = (mask: Buffer): void => void mask.fill(0);

function callerOf({ remoteAddress = '' }: Socket, name: ProcessName | null): Caller | null {
  if (name === null) return null;
  const address = remoteAddress.replace(/^::ffff:/, '');
  const place = `${address || 'unknown'}, process ${name.pid}`;
  return { process: name.life, place, ...(address !== '' && { host: hostIn(address) }) };
}

const hostIn = (host: string): string => (host.includes(':') ? `[${host}]` : host);
