/**
 * The viewers of this node's feed, and their subscriptions.
 *
 * A `Viewer` is one open page. A `Group` holds all viewers with the same subscription, so that each tick is serialized once per
 * group and they share the buffer. A viewer with more than `maxUnreadBytes` unread gets no ticks until it catches up, and is then
 * notified of how many it missed.
 */
import type { NodeView, Wanted } from '../../actors/observation.ts';
import { packedMessages } from '../../api/live/packedMessages.ts';
import { packed } from '../../api/live/packedTrace.ts';
import type { ActiveFault, EventsByNode, LiveView, SeenView, Tick, Want } from '../../api/live/protocol.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { mergeViews } from './mergeViews.ts';
import { paceOf } from './want.ts';

/** The part of a WebSocket that a viewer needs. */
export interface Outlet {
  readonly bufferedAmount: number;
  send(frame: Buffer): void;
}

export class Viewer {
  readonly outlet: Outlet;
  readonly end: () => void;
  group: Group | undefined;
  oneOf = 1;
  missed = 0;
  /** Whether the active faults have changed since this viewer last received them. */
  owedFaults = false;
  /** The total number of events when this viewer was last brought up to date. */
  eventCount = 0;
  /** Whether it has just joined its group, and so may have missed events. */
  hasMoved = false;

  constructor(outlet: Outlet, end: () => void) {
    this.outlet = outlet;
    this.end = end;
  }
}

/** A view, and when it arrived at this node. */
interface Arrived {
  readonly ageMs: number;
  readonly at: number;
  readonly view: NodeView;
}

export const toLiveView = ({ messages, trace, ...rest }: NodeView): LiveView => {
  const view = { ...rest, messages: { ...messages, shown: packedMessages(messages.shown) } };
  if (trace === undefined) return view;
  const { events, ...sampling } = trace;
  return { ...view, trace: { ...sampling, ...packed(view.node, events) } };
};
export const asSeen = ({ ageMs, at, view }: Arrived, now: number): SeenView => ({
  ageMs: Math.round(ageMs + now - at),
  view: toLiveView(view),
});
export type { Arrived };

/** Data that a viewer gets only occasionally, or only when it is out of date. */
export interface Owed {
  /** The time on which the nodes agree. Every tick has it. */
  readonly wallMs: number;
  readonly everySecond: () => Pick<Tick, 'cluster' | 'points' | 'application'>;
  readonly faults: readonly ActiveFault[] | undefined;
  readonly events: () => EventsByNode;
  /** The total number of events recorded. */
  readonly eventCount: number;
}

/** What the viewers of a group have in common, apart from their interval. */
interface Interest {
  readonly trace: boolean;
  readonly actors: boolean;
  readonly messages: boolean;
}

/** A timer with the same interval may fire slightly early. */
const slackMs = 20;
/** The voters change rarely, and a learner's progress is measured in minutes. */
const clusterEveryMs = 1000;

export class Group {
  readonly everyMs: number;
  readonly wanted: Interest;
  readonly members = new Set<Viewer>();
  #pending = new Map<NodeId, Arrived>();
  #sentAt = Number.NEGATIVE_INFINITY;
  #clusterSentAt = Number.NEGATIVE_INFINITY;

  constructor(everyMs: number, wanted: Interest) {
    this.everyMs = everyMs;
    this.wanted = wanted;
  }

  add(arrived: Arrived): void {
    const view = filtered(arrived.view, this.wanted);
    const before = this.#pending.get(view.node);
    this.#pending.set(view.node, { ...arrived, view: before ? mergeViews(before.view, view) : view });
  }

  isDue(now: number): boolean {
    return now - this.#sentAt >= this.everyMs - slackMs;
  }

  /** Sends a tick even if nothing is new, to show that the node is alive. Returns how many viewers were skipped. */
  tick(now: number, { wallMs, everySecond, faults, events, eventCount }: Owed, maxUnreadBytes: number): number {
    this.#sentAt = now;
    const views = JSON.stringify([...this.#pending.values()].map((arrived) => asSeen(arrived, now)));
    this.#pending = new Map();
    const frames = new Map<string, Buffer>();
    const known = this.#isClusterDue(now) ? `,${JSON.stringify(everySecond()).slice(1, -1)}` : '';
    const head = `{"type":"tick","wallMs":${wallMs}${known}`;
    let allEvents: string | undefined;
    let passedOver = 0;
    for (const viewer of this.members) {
      if (viewer.outlet.bufferedAmount > maxUnreadBytes) {
        viewer.missed++;
        passedOver++;
        continue;
      }
      const { missed } = viewer;
      const chaos = faults && viewer.owedFaults ? `,"chaos":${JSON.stringify(faults)}` : '';
      const isOwedEvents = (viewer.hasMoved || missed > 0) && viewer.eventCount !== eventCount;
      if (isOwedEvents) allEvents ??= JSON.stringify(events());
      const stories = isOwedEvents ? `,"stories":${allEvents}` : '';
      const key = `${missed}${chaos}${isOwedEvents}`;
      const frame = frames.getOrInsertComputed(key, () =>
        Buffer.from(`${head},"missed":${missed}${chaos}${stories},"views":${views}}`),
      );
      viewer.missed = 0;
      viewer.owedFaults = false;
      viewer.hasMoved = false;
      viewer.eventCount = eventCount;
      viewer.outlet.send(frame);
    }
    return passedOver;
  }

  #isClusterDue(now: number): boolean {
    const isDue = now - this.#clusterSentAt >= clusterEveryMs - slackMs;
    if (isDue) this.#clusterSentAt = now;
    return isDue;
  }
}

function filtered(
  { trace: itsTrace, actors: itsActors, messages: itsMessages, ...rest }: NodeView,
  { trace, actors, messages }: Interest,
): NodeView {
  return {
    ...rest,
    messages: messages ? itsMessages : onlyViolations(itsMessages),
    ...(trace && itsTrace && { trace: itsTrace }),
    ...(actors && itsActors && { actors: itsActors }),
  };
}
const onlyViolations = ({ count, shown }: NodeView['messages']): NodeView['messages'] => ({
  count,
  shown: shown.filter(({ violation }) => violation),
});

/** All groups. There is at most one for each combination of interval and options. */
export class Groups {
  readonly #groups = new Map<string, Group>();

  get all(): Iterable<Group> {
    return this.#groups.values();
  }

  move(viewer: Viewer, { everyMs, trace, actors, oneOf, messages = true }: Omit<Want, 'type'>): void {
    this.leave(viewer);
    viewer.hasMoved = true;
    const pace = paceOf(everyMs);
    if (pace === 0) return;
    const name = `${pace} ${trace} ${actors} ${messages}`;
    const group = this.#groups.getOrInsertComputed(name, () => new Group(pace, { trace, actors, messages }));
    group.members.add(viewer);
    viewer.group = group;
    viewer.oneOf = oneOf;
  }

  leave(viewer: Viewer): void {
    const { group } = viewer;
    if (!group) return;
    viewer.group = undefined;
    group.members.delete(viewer);
    if (group.members.size > 0) return;
    for (const [name, one] of this.#groups) if (one === group) this.#groups.delete(name);
  }

  /** The union of all subscriptions, or undefined if there are none. */
  union(): Wanted | undefined {
    const groups = [...this.#groups.values()];
    if (groups.length === 0) return undefined;
    const tracers = groups.filter(({ wanted }) => wanted.trace).flatMap(({ members }) => [...members]);
    // Sampling by the greatest common divisor includes every viewer's own sample.
    const oneOf = tracers.map((viewer) => viewer.oneOf).reduce(greatestCommonDivisor, 0) || 1;
    return { trace: tracers.length > 0, actors: groups.some(({ wanted }) => wanted.actors), oneOf };
  }
}

const greatestCommonDivisor = (a: number, b: number): number => (b === 0 ? a : greatestCommonDivisor(b, a % b));

export const nowMs = (): number => performance.now();
