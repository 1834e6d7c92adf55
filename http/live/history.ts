/**
 * A bounded history for pages that open later, built from what the node reports anyway.
 *
 * The chart points (seven numbers a second, for ten minutes) are always recorded. Everything else comes from views, so it is only
 * recorded while there are viewers.
 */
import {
  type EventView,
  inOrder,
  isRare,
  type MessageView,
  type NodeView,
  type TraceEvent,
} from '../../actors/observation.ts';
import { isViolation, newest, rareFirst } from '../../api/live/newest.ts';
import { packedMessages } from '../../api/live/packedMessages.ts';
import { packed } from '../../api/live/packedTrace.ts';
import {
  type EventsByNode,
  type Hello,
  historyMessages,
  historyPoints,
  historyTraceEvents,
  type PackedPoint,
} from '../../api/live/protocol.ts';
import type { NodeId } from '../../protocol/epoch.ts';

const maxEventsPerNode = 200;

export class History {
  readonly #self: NodeId;
  readonly #points: PackedPoint[] = [];
  #messages: readonly MessageView[] = [];
  /** The events of each node, across restarts. */
  readonly #events = new Map<NodeId, readonly EventView[]>();
  /** The total number of events recorded, for all nodes. */
  eventCount = 0;
  /** Each node's trace since its last start, because sequence numbers restart with every boot. */
  readonly #traces = new Map<NodeId, { readonly boot: number; readonly events: readonly TraceEvent[] }>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  addPoint(point: PackedPoint): void {
    this.#points.push(point);
    if (this.#points.length > historyPoints) this.#points.shift();
  }

  /** Ticks carry two points, because their timer is not in step with the one that records them. */
  get newestPoints(): readonly PackedPoint[] {
    return this.#points.slice(-2);
  }

  /** Records a view, and returns it for forwarding with only its new events. */
  add(view: NodeView): NodeView {
    // All nodes have the same messages, so this node's are enough.
    if (view.node === this.#self && view.messages.shown.length > 0)
      this.#messages = rareFirst(
        historyMessages,
        historyMessages / 2,
        [...this.#messages, ...view.messages.shown],
        isViolation,
      );
    if (view.trace) {
      const known = this.#traces.get(view.node);
      const before = known?.boot === view.boot ? known.events : [];
      this.#traces.set(view.node, {
        boot: view.boot,
        events: newestEvents(historyTraceEvents, before, view.trace.events),
      });
    }
    if (view.story.length === 0) return view;
    const known = this.#events.get(view.node) ?? [];
    const keys = new Set(known.map(keyOf));
    const story = view.story.filter((one) => !keys.has(keyOf(one)));
    this.#events.set(view.node, newest(maxEventsPerNode, known, story));
    this.eventCount += story.length;
    return { ...view, story };
  }

  get events(): EventsByNode {
    return [...this.#events];
  }

  /** `firstId` is the oldest message that has not been trimmed. */
  read(firstId = 1): Hello['history'] {
    return {
      points: this.#points,
      messages: packedMessages(this.#messages.filter(({ id }) => id >= firstId)),
      stories: this.events,
      trace: [...this.#traces].map(([node, { boot, events }]) => [node, { boot, ...packed(node, events) }]),
    };
  }
}

/** Keeps the newest events. Replication and client traffic can displace elections and faults from at most half of the list. */
export const newestEvents = (
  max: number,
  before: readonly TraceEvent[],
  more: readonly TraceEvent[],
): readonly TraceEvent[] => rareFirst(max, max / 2, inOrder([...before, ...more]), isRare);

/** A node may report two events at the same time, but never two identical ones. */
const keyOf = ({ wallMs, lamport, event, words }: EventView): string => `${wallMs} ${lamport} ${event} ${words}`;
