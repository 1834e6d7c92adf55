/**
 * One connection in the simulated network: a pipe in each direction, and an end at each host.
 *
 *   dialler --open--> listener      (refused: --end-->)
 *   dialler <-accepted-- listener   then frames both ways, then one `end`; anything sent after that is lost
 *
 * - A pipe preserves order and can only lose a tail: what arrives is a prefix of what was sent.
 * - A pipe delivers only while its wire is passable. Held segments arrive in order afterwards, as with TCP retransmission.
 * - An end reports `closed` once, and nothing after that. A dead process receives nothing.
 * - If a segment reaches a host whose end of the connection is dead, the host replies with a reset, as a kernel does.
 */
import type { Caller, Clock, CloseReason, Connection, ConnectionHandlers } from '../../actors/ports.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { SeededRandom } from './seededRandom.ts';
import type { SimulatedProcess } from './simulatedProcess.ts';

/** The one-way path from one host to another. All connections between the two share it. */
export interface Wire {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly random: SeededRandom;
  latencyMs: number;
  jitterMs: number;
  bytesPerSecond: number;
  cut: boolean;
  /** Nothing arrives before this time. */
  stalledUntil: number;
  /** The time at which the last queued byte will have been sent. */
  freeAt: number;
  readonly pipes: Set<Pipe>;
  passable(): boolean;
}

export type Segment =
  | { readonly kind: 'open' }
  | { readonly kind: 'accepted' }
  /** The receiver gets the copy, because nodes do not share memory. */
  | { readonly kind: 'frame'; readonly frame: Buffer; readonly copy: Buffer }
  | { readonly kind: 'end'; readonly reason: string };

interface InFlight {
  readonly segment: Segment;
  /** The earliest arrival time. A segment also never overtakes one that was sent before it. */
  readonly arrivesAt: number;
}

const bytesOf = (segment: Segment): number => (segment.kind === 'frame' ? segment.frame.length : 0);

export class Pipe {
  readonly #world: Clock;
  readonly #wire: Wire;
  readonly #arrive: (segment: Segment) => void;
  #inFlight: InFlight[] = [];
  #timer: unknown;
  #notBefore = 0;
  #ended = false;
  /** Bytes that were sent but that the receiving process has not read yet. */
  waitingBytes = 0;

  constructor(world: Clock, wire: Wire, arrive: (segment: Segment) => void) {
    this.#world = world;
    this.#wire = wire;
    this.#arrive = arrive;
    wire.pipes.add(this);
  }

  push(segment: Segment): void {
    if (this.#ended) return;
    const wire = this.#wire;
    const bytes = bytesOf(segment);
    this.waitingBytes += bytes;
    wire.freeAt = Math.max(this.#world.now(), wire.freeAt) + (bytes * 1_000) / wire.bytesPerSecond;
    const arrivesAt = wire.freeAt + wire.latencyMs + wire.jitterMs * wire.random.next();
    this.#inFlight.push({ segment, arrivesAt });
    this.#ended = segment.kind === 'end';
    if (this.#inFlight.length === 1) this.#arm();
  }

  /** How many bytes of the first in-flight frame have already arrived. */
  get partBytes(): number {
    const head = this.#inFlight[0];
    if (!head || !this.#wire.passable()) return 0;
    const bytes = bytesOf(head.segment);
    const missing = ((head.arrivesAt - this.#world.now()) * this.#wire.bytesPerSecond) / 1_000;
    return missing > 0 && missing < bytes ? Math.floor(bytes - missing) : 0;
  }

  /** Keeps a random prefix of the segments in flight and drops the rest. */
  loseTail(): void {
    this.#inFlight.length = this.#wire.random.int(this.#inFlight.length + 1);
    this.#ended = this.#inFlight.at(-1)?.segment.kind === 'end'; // The `end` of an earlier reset may be dropped too.
    if (this.#inFlight.length === 0) this.#disarm();
  }

  /** Nothing arrives before `time`. */
  hold(time: number): void {
    this.#notBefore = Math.max(this.#notBefore, time);
    this.#arm();
  }

  /** Makes everything in flight arrive no later than `time`. */
  hasten(time: number): void {
    this.#inFlight = this.#inFlight.map((one) => (one.arrivesAt > time ? { ...one, arrivesAt: time } : one));
    this.#arm();
  }

  /** Retransmits the held segments once the wire is passable again. */
  resend(): void {
    this.hold(this.#world.now() + this.#wire.latencyMs);
  }

  #disarm(): void {
    this.#world.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(): void {
    this.#disarm();
    const head = this.#inFlight[0];
    if (!head) return;
    const at = Math.max(head.arrivesAt, this.#notBefore, this.#wire.stalledUntil);
    this.#timer = this.#world.setTimeout(() => this.#land(), at - this.#world.now());
  }

  #land(): void {
    this.#timer = undefined;
    if (!this.#wire.passable()) return; // The segment is held until `resend`.
    if (this.#wire.stalledUntil > this.#world.now()) {
      this.#arm();
      return;
    }
    const head = this.#inFlight.shift();
    this.#arm();
    if (!head) return;
    if (head.segment.kind === 'end') this.#wire.pipes.delete(this);
    this.#arrive(head.segment);
  }
}

export interface EndOptions {
  readonly self: NodeId;
  readonly peer: NodeId;
  readonly process: SimulatedProcess;
  /** Set on the end that accepted the connection. */
  readonly caller?: Caller;
  /** Set on the end that dialled. */
  readonly address?: string;
  readonly out: Pipe;
  readonly in: Pipe;
  readonly windowBytes: number;
  readonly maxFrameBytes: number;
  /** Called when the handshake has completed on this side. Returns the handlers. */
  readonly opened: (connection: Connection) => ConnectionHandlers;
  /** The dialler's handlers, which are also notified of a failure before the connection opens. */
  readonly handlers?: ConnectionHandlers;
  readonly onFrame: (frame: Buffer) => void;
  readonly onSend: (frame: Buffer) => void;
}

export class End implements Connection {
  readonly self: NodeId;
  readonly peer: NodeId;
  readonly dialled: boolean;
  readonly caller: Caller | null;
  readonly address?: string;
  readonly process: SimulatedProcess;
  readonly #options: EndOptions;
  #handlers: ConnectionHandlers | undefined;
  #state: 'opening' | 'open' | 'closed' = 'opening';
  #takenBytes = 0;
  #receivedBytesMax = 0;
  /** Whether this host has forgotten the connection. If so, it either answers segments with a reset or silently drops them. */
  #forgotten: 'no' | 'answers' | 'swallows' = 'no';

  constructor(options: EndOptions) {
    this.self = options.self;
    this.peer = options.peer;
    this.dialled = options.handlers !== undefined;
    this.caller = options.caller ?? null;
    if (options.address !== undefined) this.address = options.address;
    this.process = options.process;
    this.#options = options;
    this.#handlers = options.handlers;
  }

  get isOpening(): boolean {
    return this.#state === 'opening';
  }
  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** Bytes that do not fit into the kernel buffers of both hosts wait in the sending process. */
  get bufferedBytes(): number {
    return this.#state === 'open' ? Math.max(0, this.#options.out.waitingBytes - this.#options.windowBytes) : 0;
  }

  get receivedBytes(): number {
    this.#receivedBytesMax = Math.max(this.#receivedBytesMax, this.#takenBytes + this.#options.in.partBytes);
    return this.#receivedBytesMax;
  }

  send(frame: Buffer): void {
    const { maxFrameBytes } = this.#options;
    if (this.#state !== 'open' || !this.process.alive) return;
    if (frame.length > maxFrameBytes) {
      this.close(`an outgoing frame of ${frame.length} bytes exceeds maxFrameBytes ${maxFrameBytes}`);
    } else {
      this.#options.onSend(frame);
      this.#options.out.push({ kind: 'frame', frame, copy: Buffer.from(frame) });
    }
  }

  close(reason: string): void {
    if (this.#state === 'closed' || !this.process.alive) return;
    this.#state = 'closed';
    this.#options.out.push({ kind: 'end', reason });
    this.process.clock.setTimeout(() => this.#report({ byThisSide: true, reason }), 0); // Ports never call back synchronously.
  }

  /** Called when the process dies. The kernel resets the connection, unless `silent` is set (a power cut). */
  die(silent: boolean, isOrderly = false): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    if (isOrderly) this.#options.out.push({ kind: 'end', reason: 'connection reset by peer' });
    else this.breakOff(silent ? undefined : 'connection reset by peer');
  }

  /** Drops this side of the connection without notifying the other side (a half-open connection). */
  forget(swallows: boolean): void {
    if (this.#state === 'closed' || !this.process.alive) return;
    this.#state = 'closed';
    this.#forgotten = swallows ? 'swallows' : 'answers';
    this.#options.out.loseTail();
    this.process.deliver(() => this.#report({ byThisSide: false, reason: 'connection timed out' }));
  }

  /** Drops a random tail of what this side has in flight. If a reason is given, the other side sees a close with that reason. */
  breakOff(reason: string | undefined): void {
    this.#options.out.loseTail();
    if (reason !== undefined) this.#options.out.push({ kind: 'end', reason });
  }

  /** Called when a segment reaches this host. */
  arrive(segment: Segment): void {
    if (this.#forgotten === 'swallows') return;
    if (this.process.alive && this.#forgotten === 'no') this.process.deliver(() => this.#take(segment));
    else if (segment.kind !== 'end') this.#options.out.push({ kind: 'end', reason: 'connection reset by peer' });
  }

  #take(segment: Segment): void {
    this.#options.in.waitingBytes -= bytesOf(segment);
    this.#takenBytes += bytesOf(segment);
    if (this.#state === 'closed') return; // Nothing is reported after `closed`.
    switch (segment.kind) {
      case 'open':
        this.#state = 'open';
        this.#options.out.push({ kind: 'accepted' }); // This must precede any frame that `opened` sends.
        this.#handlers = this.#options.opened(this);
        return;
      case 'accepted':
        this.#state = 'open';
        this.#handlers = this.#options.opened(this);
        return;
      case 'frame':
        if (!segment.copy.equals(segment.frame)) throw new Error('a frame was changed after it was sent');
        this.#options.onFrame(segment.frame);
        this.#handlers?.frame(segment.copy);
        return;
      case 'end':
        this.#state = 'closed';
        this.#options.out.push({ kind: 'end', reason: 'closed by the other side' }); // This ends the other pipe too.
        this.#report({ byThisSide: false, reason: segment.reason });
    }
  }

  #report(reason: CloseReason): void {
    this.#handlers?.closed(reason);
  }
}
