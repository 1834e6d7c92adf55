/**
 * The trace events that the page has received from all nodes, in a bounded buffer.
 *
 * - At most `maxRecorded` events are kept. The oldest replication and client events are evicted first, so that an election or a
 *   fault can still be examined after thousands of writes.
 * - Events that the nodes dropped are counted in `dropped`. The event after a hole is marked, so that a frame is not called lost
 *   when only the record of its arrival is missing.
 * - Each node's events are in the order in which they happened (boot, seq), without duplicates.
 */
import type { TraceEvent } from '../../actors/observation.ts';
import { unpacked } from '../../api/live/packedTrace.ts';
import type { LiveView } from '../../api/live/protocol.ts';
import type { NodeId } from '../../protocol/epoch.ts';

export const maxRecorded = 4000;
/** A frame counts as lost after this time, or as soon as a later frame on the same link has arrived. */
export const lostAfterMs = 2000;

export interface Traced extends TraceEvent {
  /** The unique id, `<node>:<boot>:<seq>`. */
  readonly id: string;
  readonly node: NodeId;
  readonly boot: number;
  /** Whether events of this node may be missing just before this one. */
  readonly hole: boolean;
}

/** The trace part of one view, and that view's position in its node's history. */
export interface Told {
  readonly node: NodeId;
  readonly boot: number;
  /** The view's sequence number. Null for events from a hello's history, which does not say what is missing. */
  readonly viewSeq: number | null;
  /** When the view was produced, by its node's clock. Null for a hello's history. */
  readonly madeAtMs: number | null;
  readonly oneOf: number;
  readonly dropped: number;
  readonly events: readonly TraceEvent[];
}

export function toldBy({ node, boot, seq, wallMs, trace }: LiveView): Told | null {
  if (trace === undefined) return null;
  const { oneOf, dropped } = trace;
  return { node, boot, viewSeq: seq, madeAtMs: wallMs, oneOf, dropped, events: unpacked(node, trace) };
}

/** Identifies an event in a deep link, by node and sequence number. The link resolves to the newest boot that has it. */
export const linkOf = (event: Pick<Traced, 'node' | 'seq'>): string => `${event.node}:${event.seq}`;

/**
 * Evicts the oldest frequent events and marks the holes. If rare events fill more than half of the lane, it evicts by age alone.
 */
function withoutOldest(events: readonly Traced[], surplus: number): Traced[] {
  const frequent = events.filter(isFrequent).length;
  let toGo = Math.min(surplus, frequent);
  if (events.length - frequent > events.length / 2) return events.slice(surplus);
  let isAfterHole = false;
  const kept: Traced[] = [];
  for (const event of events.slice(surplus - toGo)) {
    if (toGo > 0 && isFrequent(event)) {
      toGo--;
      isAfterHole = true;
    } else {
      kept.push(isAfterHole && !event.hole ? { ...event, hole: true } : event);
      isAfterHole = false;
    }
  }
  return kept;
}
const isFrequent = ({ group, violation }: Traced): boolean =>
  (group === 'replication' || group === 'client') && violation !== true;

interface Lane {
  events: Traced[];
  boot: number;
  lastSeq: number;
  viewSeq: number | null;
  oneOf: number | null;
  /** Whether the next event must be marked as following a hole. */
  holed: boolean;
}

export class TraceRecord {
  readonly #lanes = new Map<NodeId, Lane>();
  readonly #most: number;
  #count = 0;
  /** The sampling rate in the newest view: one in this many frames about messages is traced. */
  oneOf = 1;
  /** The number of events that the nodes reported as dropped. */
  dropped = 0;
  /** Increments with every change. */
  version = 0;
  /** The time up to which the nodes have reported. */
  untilMs = Number.NEGATIVE_INFINITY;
  #newestMs = Number.NEGATIVE_INFINITY;

  constructor(most = maxRecorded) {
    this.#most = most;
  }

  /** Adds the new events of a view. Returns true if there were any. */
  note(told: Told): boolean {
    const lane = this.#laneOf(told.node, told.boot);
    if (told.boot < lane.boot) return false;
    if (told.boot > lane.boot) Object.assign(lane, { boot: told.boot, lastSeq: -1, viewSeq: null, holed: true });
    const skipped = told.viewSeq !== null && lane.viewSeq !== null && told.viewSeq > lane.viewSeq + 1;
    const resampled = lane.oneOf !== null && lane.oneOf !== told.oneOf;
    if (skipped || resampled || told.dropped > 0) lane.holed = true;
    if (told.viewSeq !== null) lane.viewSeq = told.viewSeq;
    this.#passTime(told.madeAtMs ?? Number.NEGATIVE_INFINITY);
    lane.oneOf = told.oneOf;
    this.oneOf = told.oneOf;
    this.dropped += told.dropped;
    const fresh = told.events.filter(({ seq }) => seq > lane.lastSeq);
    this.#fillIn(lane, told);
    for (const event of fresh) this.#add(lane, told, event);
    // A view does not say where events were dropped, so there may also be a hole after its last event.
    lane.holed = told.dropped > 0 || (lane.holed && fresh.length === 0);
    if (fresh.length > 0 || told.dropped > 0) this.version++;
    this.#forget();
    return fresh.length > 0;
  }

  #laneOf(node: NodeId, boot: number): Lane {
    const known = this.#lanes.get(node);
    if (known !== undefined) return known;
    const lane: Lane = { events: [], boot, lastSeq: -1, viewSeq: null, oneOf: null, holed: true };
    this.#lanes.set(node, lane);
    return lane;
  }

  #add(lane: Lane, { node, boot, oneOf, dropped }: Told, event: TraceEvent): void {
    // A node also numbers the frames that sampling skips, so a missing number only means a hole without sampling.
    const jumped = oneOf === 1 && lane.lastSeq >= 0 && event.seq !== lane.lastSeq + 1;
    const hole = lane.holed || dropped > 0 || jumped;
    lane.events.push({ ...event, id: `${node}:${boot}:${event.seq}`, node, boot, hole });
    lane.lastSeq = event.seq;
    lane.holed = false;
    this.#newestMs = Math.max(this.#newestMs, event.wallMs);
    this.#count++;
  }

  /** A node's remembered events can arrive after newer ones, if it was already reporting to another page. */
  #fillIn(lane: Lane, { node, boot, events }: Told): void {
    for (const event of events.filter(({ seq }) => seq <= lane.lastSeq)) {
      const id = `${node}:${boot}:${event.seq}`;
      const before = lane.events.findLastIndex((known) => known.boot < boot || known.seq <= event.seq);
      if (lane.events[before]?.id === id) continue;
      lane.events.splice(before + 1, 0, { ...event, id, node, boot, hole: true });
      this.#count++;
      this.version++;
    }
  }

  /** When traffic stops, this triggers one more redraw after `lostAfterMs`, to show the fate of the last frames. */
  #passTime(madeAtMs: number): void {
    const settledMs = this.#newestMs + lostAfterMs;
    if (this.untilMs <= settledMs && madeAtMs > settledMs) this.version++;
    this.untilMs = Math.max(this.untilMs, madeAtMs);
  }

  /** Evicts from the longest lane, half of the surplus at a time, so that no node vanishes from the diagram. */
  #forget(): void {
    while (this.#count > this.#most) {
      const longest = [...this.#lanes.values()].reduce((a, b) => (b.events.length > a.events.length ? b : a));
      const surplus = Math.max(1, Math.ceil((this.#count - this.#most) / 2));
      longest.events = withoutOldest(longest.events, surplus);
      this.#count -= surplus;
    }
  }

  get size(): number {
    return this.#count;
  }

  /** Each node's events in its own order, by node. */
  lanes(): ReadonlyMap<NodeId, readonly Traced[]> {
    return new Map([...this.#lanes].sort(([a], [b]) => a - b).map(([node, { events }]) => [node, [...events]]));
  }

  /** The event that a deep link refers to, from the newest boot that has this sequence number. */
  find(link: string): Traced | undefined {
    const [, node, seq] = /^(\d+):(\d+)$/.exec(link) ?? [];
    return this.#lanes.get(Number(node))?.events.findLast((event) => event.seq === Number(seq));
  }
}
