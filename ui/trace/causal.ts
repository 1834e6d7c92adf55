/**
 * The happened-before relation over recorded events (Lamport 1978). The events of one node are ordered, and a frame is received
 * after it is sent. Events that are not connected by these two rules are concurrent.
 *
 * Timestamps never create an order. They only choose among the orders that causality allows.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import { lostAfterMs, type Traced } from './record.ts';

/**
 * What became of a frame. `unseen` means that we cannot know, because the receiver's record has a hole where the frame may have
 * arrived, or because the receiver has reported nothing since.
 */
export type Fate = 'arrived' | 'flying' | 'lost' | 'unseen';
export type Relation = 'self' | 'past' | 'future' | 'concurrent';

export interface Frame {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly lamport: number;
}
export function parseFrame(frame: string | undefined): Frame | null {
  const [, from, to, lamport] = /^(\d+)>(\d+):(\d+)$/.exec(frame ?? '') ?? [];
  return lamport === undefined ? null : { from: Number(from), to: Number(to), lamport: Number(lamport) };
}

export class CausalGraph {
  /** The events in causal order, with ties broken by Lamport time and then by node. */
  readonly order: readonly Traced[];
  /** The events on a causal cycle, which indicates a bug in the recording. Normally empty. */
  readonly cycle: readonly Traced[];
  readonly #lanes: ReadonlyMap<NodeId, readonly Traced[]>;
  readonly #byId = new Map<string, Traced>();
  readonly #place = new Map<string, number>();
  readonly #send = new Map<string, Traced>();
  readonly #receives = new Map<string, Traced[]>();
  /** For each link `from>to`: the highest send time (Lamport) of any frame that arrived, and the position of its arrival. */
  readonly #newestArrival = new Map<string, { lamport: number; at: number }>();

  readonly #untilMs: number;

  /** `untilMs` is the time up to which the nodes have reported. The default is the time of the newest event. */
  constructor(lanes: ReadonlyMap<NodeId, readonly Traced[]>, untilMs = Number.NEGATIVE_INFINITY) {
    this.#lanes = lanes;
    this.#untilMs = [...lanes.values()].reduce(
      (newest, events) => Math.max(newest, events.at(-1)?.wallMs ?? newest),
      untilMs,
    );
    for (const events of lanes.values()) for (const [at, event] of events.entries()) this.#index(event, at);
    const { order, cycle } = this.#sorted();
    this.order = order;
    this.cycle = cycle;
  }

  #index(event: Traced, at: number): void {
    this.#byId.set(event.id, event);
    this.#place.set(event.id, at);
    if (event.frame === undefined) return;
    if (event.kind === 'send') this.#send.set(event.frame, event);
    if (event.kind !== 'receive') return;
    const receives = this.#receives.get(event.frame);
    if (receives === undefined) this.#receives.set(event.frame, [event]);
    else receives.push(event);
    const frame = parseFrame(event.frame);
    if (frame === null) return;
    const pair = `${frame.from}>${frame.to}`;
    if (frame.lamport >= (this.#newestArrival.get(pair)?.lamport ?? -1))
      this.#newestArrival.set(pair, { lamport: frame.lamport, at });
  }

  /** Whether it has all events of each node since its start, and the send of every frame that arrived. */
  get isComplete(): boolean {
    const isUnbroken = (lane: readonly Traced[]): boolean =>
      lane.every(({ seq }, at) => seq === 1 || seq - 1 === lane[at - 1]?.seq);
    return (
      [...this.#lanes.values()].every(isUnbroken) && [...this.#receives.keys()].every((frame) => this.#send.has(frame))
    );
  }

  event(id: string): Traced | undefined {
    return this.#byId.get(id);
  }
  sendOf(event: Traced): Traced | undefined {
    return event.kind === 'receive' && event.frame !== undefined ? this.#send.get(event.frame) : undefined;
  }
  receivesOf(event: Traced): readonly Traced[] {
    return (event.kind === 'send' && event.frame !== undefined && this.#receives.get(event.frame)) || [];
  }
  previous(event: Traced): Traced | undefined {
    return this.#lanes.get(event.node)?.[(this.#place.get(event.id) ?? 0) - 1];
  }
  next(event: Traced): Traced | undefined {
    return this.#lanes.get(event.node)?.[(this.#place.get(event.id) ?? -2) + 1];
  }
  parents(event: Traced): readonly Traced[] {
    return [this.previous(event), this.sendOf(event)].filter((parent) => parent !== undefined);
  }
  children(event: Traced): readonly Traced[] {
    const next = this.next(event);
    return next === undefined ? this.receivesOf(event) : [next, ...this.receivesOf(event)];
  }

  /** The ids of all events that happened before this one. */
  past(event: Traced): ReadonlySet<string> {
    return reach(event, (each) => this.parents(each));
  }
  future(event: Traced): ReadonlySet<string> {
    return reach(event, (each) => this.children(each));
  }
  /** Returns a function that gives any other event's causal relation to this one. */
  relations(event: Traced): (other: Traced) => Relation {
    const past = this.past(event);
    const future = this.future(event);
    return ({ id }) => (id === event.id ? 'self' : past.has(id) ? 'past' : future.has(id) ? 'future' : 'concurrent');
  }

  /** What became of the frame that this event sent. */
  fate(event: Traced): Fate {
    if (this.receivesOf(event).length > 0) return 'arrived';
    const frame = parseFrame(event.frame);
    if (frame === null) return 'flying';
    const lane = this.#lanes.get(frame.to) ?? [];
    const isOld = this.#untilMs > event.wallMs + lostAfterMs;
    if (lane.length === 0) return isOld ? 'unseen' : 'flying';
    const overtaken = this.#newestArrival.get(`${frame.from}>${frame.to}`);
    // Links deliver in order, so once a later frame has arrived, this one never will.
    let until = overtaken !== undefined && overtaken.lamport > frame.lamport ? overtaken.at : -1;
    if (until < 0) until = lane.findIndex(({ wallMs }) => wallMs > event.wallMs + lostAfterMs);
    if (until < 0) return isOld ? 'unseen' : 'flying';
    const since = lane.findIndex(({ lamport }) => lamport > frame.lamport);
    for (let at = Math.max(0, since); at <= until; at++) if (lane[at]?.hole) return 'unseen';
    return 'lost';
  }

  /** A topological sort that places each event after its parents, and otherwise by Lamport time. */
  #sorted(): { order: Traced[]; cycle: Traced[] } {
    const order: Traced[] = [];
    const cycle: Traced[] = [];
    const state = new Map<string, 'open' | 'placed'>();
    const queue = [...this.#byId.values()].sort(
      (a, b) => a.lamport - b.lamport || a.node - b.node || a.boot - b.boot || a.seq - b.seq,
    );
    for (const first of queue) {
      const stack = [first];
      while (stack.length > 0) {
        const event = stack.at(-1) as Traced;
        if (state.get(event.id) === 'placed') {
          stack.pop();
          continue;
        }
        const waiting = this.parents(event).filter(({ id }) => state.get(id) !== 'placed');
        const again = waiting.find(({ id }) => state.get(id) === 'open');
        state.set(event.id, 'open');
        if (again !== undefined && cycle.length === 0)
          cycle.push(...stack.slice(stack.indexOf(again)).filter(({ id }) => state.get(id) === 'open'));
        const open = waiting.filter(({ id }) => state.get(id) !== 'open');
        if (open.length > 0) {
          stack.push(...open);
          continue;
        }
        stack.pop();
        state.set(event.id, 'placed');
        order.push(event);
      }
    }
    return { order, cycle };
  }
}

function reach(from: Traced, step: (event: Traced) => readonly Traced[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const queue = [...step(from)];
  for (let event = queue.pop(); event !== undefined; event = queue.pop()) {
    if (seen.has(event.id)) continue;
    seen.add(event.id);
    queue.push(...step(event));
  }
  return seen;
}
