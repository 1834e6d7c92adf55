/**
 * A simulated network link between a dialling node and another node's peer port. It is a TCP proxy in this process, so cutting or
 * delaying it needs no privileges. A TCP stream never loses data. What a silent link holds back is delivered when it heals, as by
 * TCP retransmission, unless a reset comes first. Packet loss shows up as a stall until the retransmission.
 *
 * - Faults may overlap. The link suffers from all faults that have been imposed and not yet lifted.
 * - Bytes stay in order whatever changes. So do the end of a stream and a reset, which have the same delay.
 * - Each direction holds one timer and a bounded number of bytes. Beyond that, the sender gets backpressure.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';

/** 'up' is the direction away from the node that dialled. */
export type Direction = 'up' | 'down';

export interface LinkFault {
  /** Resets both ends at once, and refuses new connections. */
  readonly cut?: boolean;
  /** Holds back all traffic in these directions, without either end being notified. */
  readonly silent?: readonly Direction[];
  /** The one-way delay of each chunk. */
  readonly delayMs?: number;
  /** The most random delay that is added to `delayMs`. */
  readonly jitterMs?: number;
  /** The fraction of chunks that are lost, from 0 to 1. A lost chunk and all after it arrive 200 to 600 ms late. */
  readonly lossPart?: number;
  readonly bytesPerSecond?: number;
  /** Resets both ends each time this many bytes have passed, even in the middle of a frame. */
  readonly resetAfterBytes?: number;
}

/** TCP's retransmission timeout. */
const stallMs = { min: 200, max: 600 };
/** The size of the queue in front of a link with limited bandwidth. */
const queueBytesMax = 256 * 1024;
/** The most bytes in flight on a link with unlimited bandwidth. This is Linux's default limit for a connection. */
const underWayBytesMax = 4 * 1024 * 1024;

/** Resets a socket. One that is sending its FIN is destroyed instead: Node would neither reset nor close it, and never exit. */
export function reset(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  else socket.resetAndDestroy();
}

interface Waiting {
  readonly dueAt: number;
  readonly what: Buffer | 'end' | 'reset';
}

/** One direction of one connection. */
class Flow {
  readonly #cable: Cable;
  readonly #direction: Direction;
  readonly #source: Socket;
  readonly #target: Socket;
  readonly #waiting: Waiting[] = [];
  #queuedBytes = 0;
  #dueAt = 0;
  /** The link is busy sending until this time. */
  #busyUntil = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(cable: Cable, direction: Direction, source: Socket, target: Socket) {
    this.#cable = cable;
    this.#direction = direction;
    this.#source = source;
    this.#target = target;
    // No data flows until the TCP handshake has made its round trip.
    if (direction === 'up') this.#busyUntil = performance.now() + 2 * cable.delayMs;
    source.setNoDelay(true);
    source.on('data', (chunk: Buffer) => this.#take(chunk));
    source.on('end', () => this.#take('end'));
    source.on('error', () => this.#take('reset'));
    target.on('drain', () => this.update());
    target.on('close', () => this.#stop());
    this.update();
  }

  /** Delivers what is due, and pauses or resumes the source. Also called when the link's faults change. */
  update(): void {
    this.#pass();
    const isFull = this.#queuedBytes > this.#cable.bytesMax;
    if (isFull || this.#cable.isSilent(this.#direction)) this.#source.pause();
    else this.#source.resume();
  }
  /** Drops the queue, because the receiver is gone. */
  #stop(): void {
    clearTimeout(this.#timer);
    this.#waiting.length = 0;
    this.#queuedBytes = 0;
  }

  #take(what: Buffer | 'end' | 'reset'): void {
    if (this.#target.destroyed) return;
    const now = performance.now();
    const bytes = typeof what === 'string' ? 0 : what.length;
    // Limited bandwidth makes chunks queue one after another. Latency does not, so many chunks can be in flight.
    this.#busyUntil = Math.max(this.#busyUntil, now) + this.#cable.sendingMs(bytes);
    this.#dueAt = Math.max(this.#dueAt, this.#busyUntil + this.#cable.delayOfChunk());
    this.#waiting.push({ dueAt: this.#dueAt, what });
    this.#queuedBytes += bytes;
    this.update();
  }

  #pass(): void {
    clearTimeout(this.#timer);
    if (this.#cable.isSilent(this.#direction)) return;
    const now = performance.now();
    let passed = 0;
    for (; passed < this.#waiting.length && !this.#target.writableNeedDrain; passed++) {
      const { dueAt, what } = this.#waiting[passed] as Waiting;
      if (dueAt > now) break;
      this.#bring(what);
    }
    this.#waiting.splice(0, passed);
    const first = this.#waiting[0];
    if (first && !this.#target.writableNeedDrain)
      this.#timer = setTimeout(() => this.update(), Math.max(1, first.dueAt - now));
  }

  #bring(what: Waiting['what']): void {
    if (what === 'end') this.#target.end();
    else if (what === 'reset') reset(this.#target);
    else {
      this.#queuedBytes -= what.length;
      if (!this.#target.destroyed && !this.#cable.breaksWithin(what, this.#target)) this.#target.write(what);
    }
  }
}

interface Connection {
  readonly near: Socket;
  readonly far: Socket;
  readonly flows: Flow[];
}

export class Cable {
  readonly from: number;
  readonly to: number;
  readonly port: number;
  readonly #target: number;
  readonly #server: Server;
  readonly #chance: () => number;
  readonly #connections = new Set<Connection>();
  readonly #troubles = new Set<LinkFault>();
  #bytesUntilReset = Number.POSITIVE_INFINITY;

  #isClosed = false;

  /** `chance` is the random source for jitter and loss. It returns numbers in [0, 1). */
  constructor(from: number, to: number, port: number, target: number, chance: () => number = Math.random) {
    this.from = from;
    this.to = to;
    this.port = port;
    this.#target = target;
    this.#chance = chance;
    // Each direction is closed separately.
    this.#server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (near) => this.#accept(near));
  }

  open(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ port: this.port, host: '127.0.0.1' }, resolve);
    });
  }
  close(): void {
    this.#isClosed = true;
    this.#server.close();
    this.reset();
  }

  /** Imposes a fault, and returns a function that lifts it. */
  impose(trouble: LinkFault): () => void {
    this.#troubles.add(trouble);
    if (trouble.cut === true) this.reset();
    this.#changed();
    return () => {
      this.#troubles.delete(trouble);
      this.#changed();
    };
  }
  /** Lifts all faults. */
  heal(): void {
    this.#troubles.clear();
    this.#changed();
  }
  /** Resets the open connections. New connections still get through. */
  reset(): void {
    for (const { near, far } of this.#connections) {
      reset(near);
      reset(far);
    }
  }

  isSilent(direction: Direction): boolean {
    for (const { silent } of this.#troubles) if (silent?.includes(direction) === true) return true;
    return false;
  }
  get delayMs(): number {
    return this.#sum(({ delayMs = 0 }) => delayMs);
  }
  delayOfChunk(): number {
    let ms = this.delayMs;
    const jitterMs = this.#sum((trouble) => trouble.jitterMs ?? 0);
    const loss = this.#sum(({ lossPart = 0 }) => lossPart);
    if (jitterMs > 0) ms += jitterMs * this.#chance();
    if (loss > 0 && this.#chance() < loss) ms += stallMs.min + (stallMs.max - stallMs.min) * this.#chance();
    return ms;
  }
  sendingMs(bytes: number): number {
    return this.#sum(({ bytesPerSecond }) => (bytesPerSecond ? (bytes * 1000) / bytesPerSecond : 0));
  }
  /** The buffer limit per direction. With limited bandwidth, it is the bytes in flight plus the queue in front of the link. */
  get bytesMax(): number {
    const msOfByte = this.sendingMs(1);
    return msOfByte === 0 ? underWayBytesMax : queueBytesMax + this.delayMs / msOfByte;
  }
  /** Returns true if the link breaks within this chunk. In that case, it has written the part before the reset. */
  breaksWithin(chunk: Buffer, target: Socket): boolean {
    this.#bytesUntilReset -= chunk.length;
    if (this.#bytesUntilReset >= 0) return false;
    const part = chunk.subarray(0, Math.max(0, chunk.length + this.#bytesUntilReset));
    this.#countDown();
    // Delay the reset so that the part arrives first. A reset discards whatever the receiver has not read yet.
    target.write(part, () => setTimeout(() => this.reset(), 2));
    return true;
  }

  #sum(of: (trouble: LinkFault) => number): number {
    let sum = 0;
    for (const trouble of this.#troubles) sum += of(trouble);
    return sum;
  }
  #countDown(): void {
    const limits = [...this.#troubles].map(({ resetAfterBytes }) => resetAfterBytes ?? Number.POSITIVE_INFINITY);
    this.#bytesUntilReset = Math.min(Number.POSITIVE_INFINITY, ...limits);
  }
  #changed(): void {
    this.#countDown();
    for (const { flows } of this.#connections) for (const flow of flows) flow.update();
  }

  #accept(near: Socket): void {
    // A connection accepted just as the server closed would stay open forever, and a silent link would never notice.
    if (this.#isClosed || [...this.#troubles].some(({ cut }) => cut === true)) {
      reset(near);
      return;
    }
    const far = connect({ host: '127.0.0.1', port: this.#target, allowHalfOpen: true });
    const connection: Connection = { near, far, flows: [] };
    this.#connections.add(connection);
    connection.flows.push(new Flow(this, 'up', near, far), new Flow(this, 'down', far, near));
    for (const socket of [near, far])
      socket.on('close', () => {
        if (near.destroyed && far.destroyed) this.#connections.delete(connection);
      });
  }
}
