/**
 * The link between an application's machine and the nodes. It carries the bytes of real HTTP and WebSocket connections, like TCP:
 * in order, and with only a tail lost. All connections share its bandwidth in turns.
 */
import { Duplex } from 'node:stream';
import type { VirtualClock } from '../../../testing/virtualClock.ts';
import type { Host } from './scheduler.ts';

/** What a gateway on the link does to WebSockets: it answers 403, never answers, or opens them and passes nothing on. */
export type SocketRefusal = 'forbids' | 'ignores' | 'swallows';

export interface LinkShape {
  readonly latencyMs: number;
  readonly bytesPerSecond: number;
  /** A gateway resets a WebSocket that carries a larger message. */
  readonly maxMessageBytes: number;
  readonly socketRefusal: SocketRefusal | null;
  /** A gateway answers the HTTP requests to these routes with 403. */
  readonly forbiddenRoutes?: RegExp;
}

type Segment = Buffer | 'end' | 'reset' | 'refusal';
const segmentBytes = 16 * 1024;
const forbidden = Buffer.from('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n');

/** One end of a connection, with as much of a `net.Socket` as Node's HTTP and `ws` use. */
export class End extends Duplex {
  readonly remoteAddress = '127.0.0.1';
  readonly localAddress = '127.0.0.1';
  bytesRead = 0;
  bytesWritten = 0;
  readonly #host: Host;
  readonly #send: (segment: Segment) => void;
  #cancelTimeout: (() => void) | undefined;

  constructor(host: Host, send: (segment: Segment) => void) {
    super();
    this.#host = host;
    this.#send = send;
    this.on('error', () => {}); // A reset may come before anything else listens.
  }

  /** Calls `read` just before the process reads the segment, which may have to wait for the end of a pause. */
  receive(segment: Segment, read: () => void): void {
    if (this.destroyed || !this.#host.process.alive) return;
    this.#host.soon(() => {
      if (this.destroyed) return;
      read();
      if (segment === 'end') this.push(null);
      else if (typeof segment === 'string') {
        const code = segment === 'reset' ? 'ECONNRESET' : 'ECONNREFUSED';
        this.destroy(Object.assign(new Error(code), { code }));
      } else {
        this.bytesRead += segment.length;
        this.push(segment);
      }
    });
  }

  override _read(): void {}
  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.bytesWritten += bytes.length;
    this.#send(bytes);
    done();
  }
  override _final(done: () => void): void {
    this.#send('end');
    done();
  }
  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelTimeout?.();
    this.#send('reset');
    done(error);
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }
  setTimeout(ms: number): void {
    const bytes = this.bytesRead + this.bytesWritten;
    const check = (): unknown =>
      bytes === this.bytesRead + this.bytesWritten ? this.emit('timeout') : this.setTimeout(ms);
    this.#cancelTimeout?.();
    this.#cancelTimeout = ms > 0 && !this.destroyed ? this.#host.setTimer(ms, check) : undefined;
  }
  setNoDelay(): void {}
  ref(): void {}
  unref(): void {}
}

/** The segments that one side of a connection has sent, and that are not on the wire yet. */
interface Flow {
  readonly queue: { readonly segment: Segment; readonly sentAt: number }[];
  deliver(segment: Segment, sentAt: number): void;
}

/** One direction of a link. */
class Wire {
  readonly #clock: VirtualClock;
  readonly #link: Link;
  readonly #flows = new Set<Flow>();
  #isSending = false;

  constructor(clock: VirtualClock, link: Link) {
    this.#clock = clock;
    this.#link = link;
  }

  send(flow: Flow, segment: Segment): void {
    const sentAt = this.#clock.now();
    if (typeof segment === 'string') flow.queue.push({ segment, sentAt });
    else
      for (let at = 0; at < segment.length; at += segmentBytes)
        flow.queue.push({ segment: segment.subarray(at, at + segmentBytes), sentAt });
    this.#flows.add(flow);
    this.sendNext();
  }

  sendNext(): void {
    const { isSilent, shape } = this.#link;
    for (const flow of this.#flows) {
      if (this.#isSending || isSilent) return;
      const next = flow.queue.shift();
      this.#flows.delete(flow);
      if (!next) continue;
      if (flow.queue.length > 0) this.#flows.add(flow);
      const ms = typeof next.segment === 'string' ? 0 : (1000 * next.segment.length) / shape.bytesPerSecond;
      this.#isSending = true;
      this.#clock.setTimeout(() => {
        this.#isSending = false;
        this.#clock.setTimeout(() => flow.deliver(next.segment, next.sentAt), shape.latencyMs);
        this.sendNext();
      }, ms);
    }
  }
}

/** A node that listens. */
export interface Server {
  readonly host: Host;
  accept(end: End): void;
}

export interface Connection {
  readonly client: End;
  readonly server: Host | undefined;
  /** Tells the other side that the process at this side has died. */
  resetBy(side: 'client' | 'server'): void;
  /** Drops everything from now on without telling either side, as a router does that has forgotten the connection. */
  forget(): void;
}

export interface LinkWatch {
  /** The application has read something that was this late. */
  delayed(ms: number): void;
  /** The gateway has reset a WebSocket, or has swallowed one of its messages. */
  cutSocket(isSwallowed: boolean): void;
}

export class Link {
  /** Its latency must not change, because segments would overtake each other. */
  shape: LinkShape;
  isSilent = false;
  /** Sees each write in either direction. If it returns true, the connection is reset instead. */
  cutsAt: (bytes: Buffer) => boolean = () => false;
  /** They see each write that is not refused, in either direction. */
  readonly listeners = new Set<(bytes: Buffer) => void>();
  /** Sees each request that the gateway refuses. */
  onRefusal: (bytes: Buffer) => void = () => {};
  readonly connections = new Set<Connection>();
  readonly #clock: VirtualClock;
  readonly #watch: LinkWatch;
  readonly #up: Wire;
  readonly #down: Wire;

  constructor(clock: VirtualClock, shape: LinkShape, watch: LinkWatch) {
    this.shape = shape;
    this.#clock = clock;
    this.#watch = watch;
    this.#up = new Wire(clock, this);
    this.#down = new Wire(clock, this);
  }

  /** While a link is silent, nothing arrives. Afterwards, everything does. */
  silence(isSilent: boolean): void {
    this.isSilent = isSilent;
    this.#up.sendNext();
    this.#down.sendNext();
  }

  /** Opens a connection. Without a server, it is refused. */
  connect(host: Host, server: Server | undefined): End {
    let isForgotten = false;
    let isWebSocket = false;
    let isForbidden = false;
    const flowTo = (end: () => End | undefined): Flow => ({
      queue: [],
      deliver: (segment, sentAt) => {
        if (!isForgotten) end()?.receive(segment, () => this.#watch.delayed(this.#clock.now() - sentAt));
      },
    });
    const toServer = flowTo(() => far);
    const toClient = flowTo(() => client);
    const resetBy = (side: 'client' | 'server'): void => {
      (side === 'client' ? toClient : toServer).queue.length = 0;
      if (side === 'client') this.#up.send(toServer, 'reset');
      else this.#down.send(toClient, 'reset');
    };

    const cut = (): false => {
      for (const side of ['client', 'server'] as const) resetBy(side);
      return false;
    };

    /** Returns whether the gateway lets a write through. Each WebSocket message is one write. */
    const passes = (segment: Segment): boolean => {
      if (typeof segment === 'string') return true;
      const { maxMessageBytes, socketRefusal, forbiddenRoutes } = this.shape;
      if (isForbidden) return false;
      if (!isWebSocket && forbiddenRoutes?.test(segment.toString('latin1', 0, segment.indexOf('\r\n')))) {
        isForbidden = true;
        this.onRefusal(segment);
        this.#down.send(toClient, forbidden);
        return false;
      }
      for (const listen of this.listeners) listen(segment);
      if (this.cutsAt(segment)) return cut();
      if (!isWebSocket) {
        isWebSocket = segment.toString('latin1', 0, 14) === 'GET /v1/socket';
        if (isWebSocket && socketRefusal === 'forbids') this.#down.send(toClient, forbidden);
        return !isWebSocket || socketRefusal === null || socketRefusal === 'swallows';
      }
      const isSwallowed = socketRefusal === 'swallows' && segment.toString('latin1', 0, 5) !== 'HTTP/';
      if (!isSwallowed && segment.length <= maxMessageBytes) return true;
      this.#watch.cutSocket(isSwallowed);
      return isSwallowed ? false : cut();
    };

    const client: End = new End(host, (segment) => {
      if (!host.process.alive) return;
      if (segment === 'reset') resetBy('client');
      else if (passes(segment)) this.#up.send(toServer, segment);
    });
    const far: End | undefined =
      server &&
      new End(server.host, (segment) => {
        if (!server.host.process.alive) return;
        if (segment === 'reset') resetBy('server');
        else if (passes(segment)) this.#down.send(toClient, segment);
      });
    if (far) server?.host.soon(() => server.accept(far));
    else this.#down.send(toClient, 'refusal');

    const forget = (): void => {
      isForgotten = true;
    };
    const connection = { client, server: server?.host, resetBy, forget };
    this.connections.add(connection);
    client.once('close', () => this.connections.delete(connection));
    return client;
  }
}
