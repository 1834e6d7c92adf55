/**
 * The compact encoding of trace events for the dashboard, with its decoder. Pure. The trace page receives hundreds a second.
 *
 * Fields that many events share are stored once, in `kinds`. Times and numbers are deltas from the previous event. The encoding
 * is lossless, except that it drops a frame name that does not follow from the event's kind and a Lamport time. Nodes never
 * record such names.
 */
import type { TraceEvent } from '../../actors/observation.ts';
import type { NodeId } from '../../protocol/epoch.ts';

type EventKind = Omit<TraceEvent, 'seq' | 'lamport' | 'wallMs' | 'frame' | 'ids'>;
/** `sentBefore` is the event's Lamport time minus the time at which its frame was sent, or null if it has no frame. */
type PackedEvent = readonly [
  kind: number,
  seqStep: number,
  lamportStep: number,
  wallMsStep: number,
  sentBefore?: number | null,
  firstIdStep?: number,
  moreIds?: number,
];
/** The events of one node, in order. */
export interface PackedEvents {
  readonly kinds: readonly EventKind[];
  readonly events: readonly PackedEvent[];
}

/** The prefix of a frame's name. The Lamport time at which it was sent completes the name. */
const linkOf = (node: NodeId, { kind, peer }: EventKind): string =>
  kind === 'send' ? `${node}>${peer}:` : `${peer}>${node}:`;

export function packed(node: NodeId, events: readonly TraceEvent[]): PackedEvents {
  const kinds: EventKind[] = [];
  const places = new Map<string, number>();
  const placeOf = (kind: EventKind): number => {
    const key = JSON.stringify(kind);
    const place = places.get(key) ?? kinds.push(kind) - 1;
    places.set(key, place);
    return place;
  };
  let [lastSeq, lastLamport, lastWallMs, lastId] = [0, 0, 0, 0];
  const pack = ({ seq, lamport, wallMs, frame, ids, ...kind }: TraceEvent): PackedEvent => {
    const steps = [placeOf(kind), seq - lastSeq, lamport - lastLamport, wallMs - lastWallMs] as const;
    [lastSeq, lastLamport, lastWallMs] = [seq, lamport, wallMs];
    const sentAt = frame?.startsWith(linkOf(node, kind)) ? Number(frame.slice(linkOf(node, kind).length)) : Number.NaN;
    const sentBefore = Number.isSafeInteger(sentAt) ? lamport - sentAt : null;
    if (ids === undefined) return sentBefore === null ? steps : [...steps, sentBefore];
    const [first, last] = ids;
    const firstIdStep = first - lastId;
    lastId = first;
    return [...steps, sentBefore, firstIdStep, last - first];
  };
  return { events: events.map(pack), kinds };
}

export function unpacked(node: NodeId, { kinds, events }: PackedEvents): readonly TraceEvent[] {
  let [seq, lamport, wallMs, firstId] = [0, 0, 0, 0];
  return events.map(([place, seqStep, lamportStep, wallMsStep, sentBefore = null, firstIdStep, moreIds = 0]) => {
    const kind = kinds[place] as EventKind;
    seq += seqStep;
    lamport += lamportStep;
    wallMs += wallMsStep;
    firstId += firstIdStep ?? 0;
    return {
      ...kind,
      seq,
      lamport,
      wallMs,
      ...(sentBefore !== null && { frame: `${linkOf(node, kind)}${lamport - sentBefore}` }),
      ...(firstIdStep !== undefined && { ids: [firstId, firstId + moreIds] as const }),
    };
  });
}
