/**
 * PeerDial: one outgoing connection attempt, from the address to the end of the handshake.
 *
 *   TCP, TLS -> upgrade -> answer the challenge -> verify the welcome -> opened    (handshake.ts)
 *
 * A dial may take several tries: first with TLS, then without if the other side does not support it (peerTls.ts), and with each
 * secret during a secret rotation.
 *
 * - It ends in `opened` or `closed` within `deadlineMs`. `closed` carries a human-readable reason. `byThisSide` is false only
 *   if the other side or the network closed the connection, never on a timeout: only a real close counts at once (R19).
 * - Neither handler is called before the constructor has returned.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type ClientOptions, type RawData, WebSocket } from 'ws';
import type { CloseReason } from '../actors/ports.ts';
import type { NodeId } from '../protocol/epoch.ts';
import {
  answerChallenge,
  nonceBytes,
  nonceOf,
  type ProcessName,
  type Self,
  verifyWelcome,
  wrongSecret,
} from './handshake.ts';
import { describeClose, describeError, refuse } from './peerConnection.ts';
import { limitBytes, peerPath } from './peerPort.ts';
import { channelOf, dialByTls, type PeerTls, type Secret, tlsFailureOf } from './peerTls.ts';

export interface PeerDialOptions {
  readonly self: NodeId;
  readonly process: ProcessName;
  readonly peer: NodeId;
  /** `host:port` */
  readonly address: string;
  readonly secrets: readonly Secret[];
  readonly tls: PeerTls;
  readonly deadlineMs: number;
  readonly webSocket: ClientOptions;
}
export interface PeerDialled {
  readonly webSocket: WebSocket;
  readonly socket: Socket;
}
export interface PeerDialHandlers {
  /** Called for each socket that the dial has upgraded to a WebSocket. */
  socket(socket: Socket): void;
  opened(dialled: PeerDialled): void;
  closed(reason: CloseReason): void;
}

interface DialAttempt {
  readonly isEncrypted: boolean;
  /** The index of the secret to try. */
  readonly n: number;
}

export class PeerDial {
  readonly #options: PeerDialOptions;
  readonly #handlers: PeerDialHandlers;
  readonly #deadline: NodeJS.Timeout;
  #webSocket: WebSocket | undefined;
  #isStopped = false;
  #hasEnded = false;

  constructor(options: PeerDialOptions, handlers: PeerDialHandlers) {
    const { deadlineMs, tls } = options;
    this.#options = options;
    this.#handlers = handlers;
    this.#deadline = setTimeout(() => this.#giveUp(`no answer within ${deadlineMs} ms`), deadlineMs);
    this.#try({ isEncrypted: tls !== 'off', n: 0 });
  }

  stop(): void {
    this.#isStopped = true;
    this.#webSocket?.terminate();
  }

  #try(trial: DialAttempt): void {
    const { self, address, secrets, webSocket: options } = this.#options;
    const inTurn = [...secrets.slice(trial.n), ...secrets.slice(0, trial.n)];
    const url = `${trial.isEncrypted ? 'wss' : 'ws'}://${address}${peerPath}`;
    let webSocket: WebSocket;
    try {
      webSocket = new WebSocket(url, { ...options, ...(trial.isEncrypted && dialByTls(self, inTurn)) });
    } catch (error) {
      process.nextTick(() => this.#giveUp(`${url} is not a valid address: ${describeError(error as Error)}`));
      return;
    }
    this.#webSocket = webSocket;
    let socket: Socket | undefined;
    let error: Error | undefined;
    webSocket.on('error', (cause) => {
      error = cause;
    });
    webSocket.on('close', (code, reason) => {
      if (!this.#hasEnded) this.#failed(trial, describeClose(code, reason, error), error);
    });
    webSocket.once('upgrade', (response) => {
      socket = response.socket;
      this.#handlers.socket(socket);
    });
    webSocket.once('open', () => socket && this.#handshake(webSocket, socket, inTurn[0]?.text ?? ''));
  }

  #handshake(webSocket: WebSocket, socket: Socket, secret: string): void {
    const { self: id, process: name, peer, tls } = this.#options;
    const releaseLimit = limitBytes(socket);
    const self: Self = {
      id,
      secret,
      nonce: nonceOf(name, randomBytes(nonceBytes)),
      wantsTls: tls !== 'off',
      ...(socket instanceof TLSSocket && { channel: channelOf(socket) }),
    };
    webSocket.once('message', (challenge: RawData) => {
      const answered = answerChallenge(self, peer, challenge as Buffer);
      if (!answered.ok) return this.#giveUp(answered.refusal);
      webSocket.send(answered.answer);
      webSocket.once('message', (welcome: RawData) => {
        const verdict = verifyWelcome(self, answered.transcript, welcome as Buffer);
        if (!verdict.ok) return this.#giveUp(verdict.refusal);
        this.#end();
        releaseLimit();
        this.#handlers.opened({ webSocket, socket });
      });
    });
  }

  /** Handles a try that the other side or the network ended: falls back to the next option, or reports the failure. */
  #failed({ isEncrypted, n }: DialAttempt, words: string, error: Error | undefined): void {
    const { peer, secrets, tls } = this.#options;
    const failure = isEncrypted ? tlsFailureOf(error) : words === refused ? 'other secret' : null;
    if (!this.#isStopped) {
      if (failure === 'other secret' && n + 1 < secrets.length) return this.#try({ isEncrypted, n: n + 1 });
      if (failure === 'no TLS' && tls === 'preferred') return this.#try({ isEncrypted: false, n: 0 });
    }
    this.#end();
    if (this.#isStopped) this.#handlers.closed({ byThisSide: true, reason: 'the node is stopping' });
    else if (failure === 'no TLS')
      this.#handlers.closed({
        byThisSide: true,
        reason: `node ${peer} does not support TLS, but PEER_TLS=required is set here`,
      });
    else this.#handlers.closed({ byThisSide: false, reason: failure === null ? words : refused });
  }

  #giveUp(reason: string): void {
    if (this.#hasEnded) return;
    this.#end();
    this.#webSocket?.removeAllListeners('message');
    if (this.#webSocket) refuse(this.#webSocket, reason);
    this.#handlers.closed({ byThisSide: true, reason });
  }

  #end(): void {
    this.#hasEnded = true;
    clearTimeout(this.#deadline);
  }
}

const refused = `refused: ${wrongSecret}`;
