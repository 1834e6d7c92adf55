/**
 * One WebSocket to one node, which carries the calls to streams and groups (docs/socket.md). It opens with the first call, and
 * closes when it has been idle for a while. The calls of one tick share a frame.
 */

import { InvalidAnswer } from '../errors.ts';
import { foregroundSocketIdleMs, frameLength, handshakeWaitMs, socketIdleMs } from '../limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Socket } from '../runtime/webSocket.ts';
import type { Reply } from './request.ts';

/** Gets the answer, an error if the call may have been made, or undefined if it was not sent and should go over HTTP. */
export type Settle = (outcome: Reply | Error | undefined) => void;

const separator = '\x1e';
/** On Node, this waits until all promises of the tick have run. */
const soon = (globalThis as { process?: { nextTick?(run: () => void): void } }).process?.nextTick ?? queueMicrotask;

export class CallSocket {
  takesCalls = true;
  /** The number of frames that have arrived. */
  frames = 0;
  hasOpened = false;
  /** Called once, when it closes. */
  onClose: (() => void) | undefined;
  readonly #runtime: Runtime;
  readonly #madeAt: number;
  readonly #socket: Socket | undefined;
  /** A long-lived Map with this turnover would keep finished calls alive through garbage collections, so it is often replaced. */
  #calls = new Map<number, Settle>();
  /** The records that have not been sent yet, by the id of their call. */
  #unsent = new Map<number, string>();
  #cancels: string[] = [];
  #lastId = 0;
  #isDue = false;
  #cancelTimer: () => void;

  constructor(url: string, runtime: Runtime) {
    this.#runtime = runtime;
    this.#madeAt = runtime.monotonicNow();
    this.#cancelTimer = runtime.setTimer(handshakeWaitMs, () => this.close());
    try {
      this.#socket = runtime.openSocket(`${url.replace(/^http/, 'ws')}/v1/socket`, {}, true);
    } catch {} // A page's security policy may forbid it.
    const socket = this.#socket;
    if (!socket) this.close();
    else {
      socket.onopen = () => {
        this.hasOpened = true;
        this.#cancelTimer();
        this.#closeWhenIdle();
        this.#flush();
      };
      socket.onerror = () => {}; // A close event always follows.
      socket.onclose = () => this.close();
      socket.onmessage = ({ data }: { readonly data: unknown }) => this.#take(String(data));
    }
  }

  get ageMs(): number {
    return this.#runtime.monotonicNow() - this.#madeAt;
  }

  /** `head` has the members of the record's head as JSON. Returns the function that cancels the call without settling it. */
  call(head: string, body: string, settle: Settle): () => void {
    const id = ++this.#lastId;
    if (id % 1024 === 0) this.#calls = new Map(this.#calls);
    this.#calls.set(id, settle);
    this.#unsent.set(id, `{"id":${id},${head}}\n${body}`);
    this.#flushSoon();
    return () => {
      if (!this.#calls.delete(id)) return;
      if (!this.#unsent.delete(id)) this.#cancels.push(`{"cancel":${id}}`);
      this.#flushSoon();
      this.#closeIfDrained();
    };
  }

  /** Takes no more calls, and closes when those in flight have ended. */
  retire(): void {
    this.takesCalls = false;
    this.#closeIfDrained();
  }
  #closeIfDrained(): void {
    if (!this.takesCalls && this.#calls.size === 0) this.close();
  }

  close(error = new Error('the connection was closed')): void {
    const { onClose } = this;
    this.onClose = undefined;
    this.takesCalls = false;
    onClose?.();
    this.#cancelTimer();
    this.#socket?.close();
    for (const [id, settle] of this.#calls) {
      this.#calls.delete(id);
      settle(this.#unsent.delete(id) ? undefined : error);
    }
  }

  #closeWhenIdle(): void {
    const lastId = this.#lastId;
    const check = (): void =>
      this.#calls.size === 0 && this.#lastId === lastId ? this.close() : this.#closeWhenIdle();
    const idleMs = this.#socket?.isInBackground ? socketIdleMs : foregroundSocketIdleMs;
    this.#cancelTimer = this.#runtime.setTimer(idleMs, check, true);
  }

  #flushSoon(): void {
    if (!this.#isDue) soon(this.#flush);
    this.#isDue = true;
  }

  readonly #flush = (): void => {
    this.#isDue = false;
    const socket = this.#socket;
    if (socket?.readyState !== 1) return;
    let frame = '';
    for (const record of [...this.#cancels, ...this.#unsent.values()]) {
      if (frame.length + record.length < frameLength) frame += frame ? separator + record : record;
      else {
        socket.send(frame);
        frame = record;
      }
    }
    if (frame) socket.send(frame);
    this.#cancels = [];
    this.#unsent = new Map();
  };

  #take(frame: string): void {
    this.frames++;
    try {
      for (const record of frame.split(separator)) {
        const headEnd = record.indexOf('\n');
        const { id, status, headers } = JSON.parse(record.slice(0, headEnd));
        const body = record.slice(headEnd + 1);
        // The node's last record says that it has made none of the calls that it has not answered.
        if (id === null) return this.#refuseAll(status, body);
        const settle = this.#calls.get(id);
        const reply = new SocketReply(status, headers, body);
        this.#calls.delete(id);
        settle?.(reply);
      }
      this.#closeIfDrained();
    } catch {
      this.close(new InvalidAnswer('from the API'));
    }
  }

  #refuseAll(status: number, body: string): void {
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    this.close();
    // Only a 5xx is about the node. If it could not read our frames, HTTP may still work.
    for (const settle of calls) settle(status >= 500 ? new SocketReply(status, {}, body) : undefined);
  }
}

/** A `Response` would cost more than all the rest of a call. */
class SocketReply implements Reply {
  readonly status: number;
  readonly statusText = '';
  readonly redirected = false;
  readonly headers = this;
  readonly #fields: Readonly<Record<string, string>>;
  readonly #body: string;

  constructor(status: number, fields: Readonly<Record<string, string>>, body: string) {
    if (!Number.isInteger(status) || !fields) throw new InvalidAnswer('from the API');
    this.status = status;
    this.#fields = fields;
    this.#body = body;
  }

  get ok(): boolean {
    return this.status < 300;
  }
  get(name: string): string | null {
    return this.#fields[name] ?? null;
  }
  has(name: string): boolean {
    return name in this.#fields;
  }
  async text(): Promise<string> {
    return this.#body;
  }
  async json(): Promise<unknown> {
    return JSON.parse(this.#body);
  }
}
