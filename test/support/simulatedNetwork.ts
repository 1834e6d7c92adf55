/**
 * SimulatedNetwork: all the hosts and wires of a test in one process, with virtual time and seeded randomness.
 *
 * It behaves like authenticated WebSockets over TCP (`Links` in ports.ts). Within one connection, only a tail can be lost, and
 * nothing is duplicated or reordered. Across connections anything can happen: frames from an old connection can arrive after a
 * newer one was opened, and a frame that a node resends can arrive twice.
 *
 *   cut       nothing arrives, but connections stay open; after healing, the held frames arrive in order
 *   stall     a cut that heals by itself
 *   strand    holds only the connections that are open now; newer ones work
 *   reset     closes connections and loses part of what was in flight
 *   shape     sets latency, jitter and bandwidth
 *   forget    closes one side of the connections without notifying the other (half-open)
 *   pause     SIGSTOP: the process stops running, but its host still responds
 *   crash     kills the process, with a reset or silently (power cut)
 *
 * - Runs are deterministic: the same seed and the same calls give the same run. Each wire has its own random source.
 * - Faults change when and whether frames arrive, but never their content. Modifying a frame after `send` causes an error.
 */

import type { Clock, Connection, ConnectionHandlers, Links } from '../../actors/ports.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { SeededRandom } from './seededRandom.ts';
import { End, Pipe, type Wire } from './simulatedConnection.ts';
import { SimulatedProcess } from './simulatedProcess.ts';

/** The port part of every host's address. A host knows its own port, but not its own name. */
export const peerPort = ':1';
const hostName = (host: NodeId): string => `machine ${host}`;
export const addressOf = (host: NodeId): string => hostName(host) + peerPort;

export interface WireShape {
  readonly latencyMs?: number;
  /** Extra latency, uniformly distributed in [0, jitterMs). It never reorders frames within a connection. */
  readonly jitterMs?: number;
  readonly bytesPerSecond?: number;
}

export interface NetworkOptions extends WireShape {
  readonly clock: Clock;
  readonly random: SeededRandom;
  /** How many bytes the kernels at both ends buffer before `bufferedBytes` starts to grow. */
  readonly windowBytes?: number;
  readonly handshakeTimeoutMs?: number;
  readonly maxFrameBytes?: number;
  /** Called for each frame when its receiver reads it. */
  readonly onFrame?: (from: NodeId, to: NodeId, frame: Buffer) => void;
  /** Called for each frame that is sent on an open connection. */
  readonly onSend?: (from: NodeId, to: NodeId, frame: Buffer) => void;
}

interface Host {
  process: SimulatedProcess | undefined;
  accept: ((connection: Connection) => ConnectionHandlers) | undefined;
  /** Whether the host has lost power. If so, nothing reaches it. */
  down: boolean;
  isolated: boolean;
}

const defaults = {
  latencyMs: 0.25,
  jitterMs: 0.1,
  bytesPerSecond: Number.POSITIVE_INFINITY,
  windowBytes: 256 * 1024,
  handshakeTimeoutMs: 2_000,
  maxFrameBytes: 9 * 1024 * 1024,
  onFrame: (): void => {},
  onSend: (): void => {},
};

export class SimulatedNetwork {
  readonly #options: Required<NetworkOptions>;
  readonly #hosts = new Map<NodeId, Host>();
  readonly #wires = new Map<string, Wire>();
  #ends: End[] = [];

  constructor(options: NetworkOptions) {
    this.#options = { ...defaults, ...options };
  }

  /**
   * Returns the links for a new process of node `id`. The previous process must have crashed. `at` is the host that it runs on,
   * if that is not where its peers look for it. Hosts are numbered like nodes, and only hosts with a node's number are dialled.
   * `peers` lists the nodes whose addresses it is configured with (default: all).
   */
  linksFor(id: NodeId, process = new SimulatedProcess(this.#options.clock), at = id, peers?: readonly NodeId[]): Links {
    const host = this.#host(at);
    if (host.process?.alive) throw new Error(`node ${id} still runs: crash it first`);
    this.#unblock(() => Object.assign(host, { process, accept: undefined, down: false }));
    return {
      listen: (accept) => {
        if (process.alive) host.accept = accept;
      },
      dial: (peer, handlers, told = '') => {
        if (!process.alive) return;
        if (!peers || peers.includes(peer) || told === addressOf(peer)) this.#dial(id, at, peer, process, handlers);
        else {
          const reason = told === '' ? `the address of node ${peer} is not known` : `nobody is at ${told}`;
          process.clock.setTimeout(() => handlers.closed({ byThisSide: true, reason }), 0); // Ports call back asynchronously.
        }
      },
    };
  }

  /** Changes a wire's properties. Data that is already queued uses the new bandwidth if that makes it arrive sooner. */
  shape(from: NodeId, to: NodeId, shape: WireShape): void {
    const wire = this.#wire(from, to);
    const now = this.#options.clock.now();
    const backlogBytes = wire.freeAt > now ? ((wire.freeAt - now) * wire.bytesPerSecond) / 1_000 : 0;
    Object.assign(wire, shape);
    if (backlogBytes === 0) return;
    wire.freeAt = now + (backlogBytes * 1_000) / wire.bytesPerSecond;
    for (const pipe of wire.pipes) pipe.hasten(wire.freeAt + wire.latencyMs);
  }
  /** Changes the wires in both directions between two nodes. */
  shapeLink(a: NodeId, b: NodeId, shape: WireShape): void {
    this.shape(a, b, shape);
    this.shape(b, a, shape);
  }

  cut(a: NodeId, b: NodeId, { oneWay = false } = {}): void {
    this.#wire(a, b).cut = true;
    if (!oneWay) this.#wire(b, a).cut = true;
  }

  /** Cuts all wires between nodes of different groups. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    for (const group of groups) {
      for (const other of groups) {
        if (group !== other) for (const a of group) for (const b of other) this.cut(a, b, { oneWay: true });
      }
    }
  }

  /** Cuts a node off from all others. */
  isolate(id: NodeId): void {
    this.#host(id).isolated = true;
  }

  /** Clears the cuts and stalls between two nodes. Without arguments, clears them for all nodes and also ends isolation. */
  heal(a?: NodeId, b?: NodeId, { oneWay = false } = {}): void {
    this.#unblock(() => {
      for (const wire of this.#wires.values()) {
        const isThisWay = wire.from === a && wire.to === b;
        const isMeant = a === undefined || isThisWay || (!oneWay && wire.from === b && wire.to === a);
        if (isMeant) Object.assign(wire, { cut: false, stalledUntil: 0 });
      }
      if (a === undefined) for (const host of this.#hosts.values()) host.isolated = false;
    });
  }

  /** Holds the traffic from `from` to `to` for `ms`, then delivers all of it. */
  stall(from: NodeId, to: NodeId, ms: number): void {
    this.#wire(from, to).stalledUntil = this.#options.clock.now() + ms;
  }

  /** Holds the traffic from `from` to `to` for `ms`, but only on connections that are open now. Newer connections work. */
  strand(from: NodeId, to: NodeId, ms: number): void {
    for (const pipe of this.#wire(from, to).pipes) pipe.hold(this.#options.clock.now() + ms);
  }

  /** Resets all connections between two nodes. Each side sees the reset once its wire is passable. */
  reset(a: NodeId, b: NodeId): void {
    for (const end of this.#ends) {
      const { self, peer } = end;
      if ((self === a && peer === b) || (self === b && peer === a)) end.breakOff('connection reset');
    }
  }

  /**
   * Drops the connections between `id` and `other` on the side of `id` only. `id` sees them close, and `other` sees nothing. When
   * `other` sends again, the host answers with a reset, unless `swallows` is set (like a gateway that forgot the connection).
   */
  forget(id: NodeId, other: NodeId, { swallows = false } = {}): void {
    for (const end of this.#ends) if (end.self === id && end.peer === other) end.forget(swallows);
  }

  /**
   * Kills a node's process, so its ports never call back again. If `silent`, its peers notice nothing until it restarts. If
   * `isOrderly`, all that it has sent still arrives, as when a node closes its connections.
   */
  crash(id: NodeId, { silent = false, isOrderly = false } = {}): void {
    const host = this.#host(id);
    host.down = silent;
    host.process?.kill();
    for (const end of this.#ends) {
      if (end.process === host.process) end.die(silent, isOrderly);
    }
  }

  pause(id: NodeId): void {
    this.#host(id).process?.pause();
  }

  resume(id: NodeId): void {
    this.#host(id).process?.resume();
  }

  #dial(
    id: NodeId,
    from: NodeId,
    to: NodeId,
    process: SimulatedProcess,
    handlers: ConnectionHandlers & { opened(connection: Connection): void },
  ): void {
    const { clock, windowBytes, maxFrameBytes, handshakeTimeoutMs, onFrame, onSend } = this.#options;
    let listener: End | undefined;

    const there: Pipe = new Pipe(clock, this.#wire(from, to), (segment) => {
      if (segment.kind === 'open') listener = this.#answer(id, from, to, process, there, back);
      listener?.arrive(segment);
    });
    const back: Pipe = new Pipe(clock, this.#wire(to, from), (segment) => dialler.arrive(segment));
    const dialler = new End({
      self: id,
      peer: to,
      process,
      address: addressOf(to),
      out: there,
      in: back,
      windowBytes,
      maxFrameBytes,
      opened: (connection) => {
        handlers.opened(connection);
        return handlers;
      },
      handlers,
      onFrame: (frame) => onFrame(to, from, frame),
      onSend: (frame) => onSend(from, to, frame),
    });
    this.#ends = this.#ends.filter((end) => !end.isClosed);
    this.#ends.push(dialler);
    there.push({ kind: 'open' });
    process.clock.setTimeout(() => {
      if (dialler.isOpening) dialler.close(`no answer within ${handshakeTimeoutMs} ms`);
    }, handshakeTimeoutMs);
  }

  /** Creates the listening host's end of a connection, or refuses the connection. */
  #answer(id: NodeId, from: NodeId, to: NodeId, dialler: SimulatedProcess, there: Pipe, back: Pipe): End | undefined {
    const { process, accept } = this.#host(to);
    const refuse = (reason: string): undefined => void back.push({ kind: 'end', reason });
    if (!process?.alive || !accept) return refuse('connection refused');

    const { windowBytes, maxFrameBytes, onFrame, onSend } = this.#options;
    const listener = new End({
      self: to,
      peer: id,
      process,
      caller: { process: dialler.name, place: `host ${from}`, host: hostName(from) },
      out: back,
      in: there,
      windowBytes,
      maxFrameBytes,
      opened: accept,
      onFrame: (frame) => onFrame(from, to, frame),
      onSend: (frame) => onSend(to, from, frame),
    });
    this.#ends.push(listener);
    return listener;
  }

  #host(id: NodeId): Host {
    let host = this.#hosts.get(id);
    if (!host) {
      host = { process: undefined, accept: undefined, down: false, isolated: false };
      this.#hosts.set(id, host);
    }
    return host;
  }

  #wire(from: NodeId, to: NodeId): Wire {
    const name = `${from}>${to}`;
    let wire = this.#wires.get(name);
    if (!wire) {
      const { latencyMs, jitterMs, bytesPerSecond, random } = this.#options;
      const source = this.#host(from);
      const target = this.#host(to);
      wire = {
        from,
        to,
        latencyMs,
        jitterMs,
        bytesPerSecond,
        random: random.fork(name),
        cut: false,
        stalledUntil: 0,
        freeAt: 0,
        pipes: new Set(),
        passable() {
          return !this.cut && !source.isolated && !target.isolated && !target.down;
        },
      };
      this.#wires.set(name, wire);
    }
    return wire;
  }

  /** Applies a change, then retransmits what was held on any wire that has become passable. */
  #unblock(change: () => void): void {
    const now = this.#options.clock.now();
    const blocked = [...this.#wires.values()].filter((wire) => !wire.passable() || wire.stalledUntil > now);
    change();
    for (const wire of blocked) {
      if (wire.passable()) for (const pipe of wire.pipes) pipe.resend();
    }
  }
}
