/**
 * Records this node's events for the space-time diagram (Lamport 1978): the frames that the clock sees sent and received,
 * commits, and entries of the event history.
 *
 * - Pings, handshakes, admin requests and monitoring frames are not traced.
 * - Frames that carry client traffic are sampled at one in `oneOf`. The choice depends on the Lamport time of the send, so both
 *   ends keep the same frames. Commits are sampled by the Lamport times of their batches.
 * - All other events are kept, and take precedence when a view cannot hold everything.
 * - With or without watchers, it remembers the newest events, the last election and the last message, and `repeat` reports them
 *   to a watcher that comes later.
 */

import type { Lamport, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { Frame, FrameKind } from '../../protocol/formats/frames.ts';
import { type EventView, inOrder, isRare, maxTraceEvents, type TraceEvent } from '../observation.ts';
import type { WallClock } from '../ports.ts';
import type { Standing } from './eventHistory.ts';
import { HashSample } from './thinned.ts';

type Group = TraceEvent['group'];
/** Each frame kind's group, and whether it is sampled. Sampled kinds are as frequent as client requests. */
const groups: Readonly<Record<FrameKind, { readonly group: Group; readonly sampled: boolean } | null>> = {
  hello: null,
  proposal: null,
  voters: null,
  greeted: null,
  ping: null,
  ask: null,
  told: null,
  watch: null,
  view: null,
  recall: null,
  recalled: null,
  doubled: null,
  sighted: null,
  holding: null,
  probe: { group: 'election', sampled: false },
  probeOk: { group: 'election', sampled: false },
  probeNo: { group: 'election', sampled: false },
  prepare: { group: 'election', sampled: false },
  promise: { group: 'election', sampled: false },
  nack: { group: 'election', sampled: false },
  handover: { group: 'election', sampled: false },
  fetch: { group: 'replication', sampled: false },
  fetchBack: { group: 'replication', sampled: false },
  gone: { group: 'replication', sampled: false },
  reject: { group: 'replication', sampled: false },
  data: { group: 'replication', sampled: true },
  append: { group: 'replication', sampled: true },
  ack: { group: 'replication', sampled: true },
  forward: { group: 'client', sampled: true },
  forwardOk: { group: 'client', sampled: true },
  forwardNo: { group: 'client', sampled: true },
  withdraw: { group: 'client', sampled: true },
  readIndex: { group: 'client', sampled: true },
  readIndexOk: { group: 'client', sampled: true },
  readIndexNo: { group: 'client', sampled: true },
};

const maxWaiting = 4000;

/** How many events are remembered. Together they fit in one view. */
const rememberedNewest = 80;
const rememberedRare = 60;
/** This many events before and after the last commit of a message are remembered too, because reads would soon displace them. */
const rememberedAroundCommit = 20;

export class Trace {
  readonly #self: NodeId;
  readonly #wallClock: WallClock;
  readonly #standing: () => Standing;
  /** Whether a watcher wants the events. */
  isOn = false;
  #oneOf = 1;
  #seq = 0;
  #dropped = 0;
  #frequent = new HashSample<TraceEvent>(maxTraceEvents);
  #offered = 0;
  /** Events that are never sampled, such as elections, faults and catch-up. */
  #rare: TraceEvent[] = [];
  #remembered: TraceEvent[] = [];
  #lastCommitSeq = 0;

  constructor(self: NodeId, wallClock: WallClock, standing: () => Standing) {
    this.#self = self;
    this.#wallClock = wallClock;
    this.#standing = standing;
  }

  /** Starts reporting with a sampling rate of one in `oneOf`. Null stops it. */
  want(oneOf: number | null): void {
    if (oneOf === null) this.take();
    this.isOn = oneOf !== null;
    this.#oneOf = oneOf ?? 1;
  }

  /** Adds the remembered events to the next view. Watchers that already have one of them recognize it by its number. */
  repeat(): void {
    this.#forgetOld();
    this.#rare = [...new Set([...this.#remembered, ...this.#rare])];
  }

  sent(peer: NodeId, frame: Frame, lamport: Lamport): void {
    this.#note('send', peer, frame, `${this.#self}>${peer}:${lamport}`, lamport, lamport);
  }
  received(peer: NodeId, frame: Frame, sentAt: Lamport, lamport: Lamport): void {
    this.#note('receive', peer, frame, `${peer}>${this.#self}:${sentAt}`, sentAt, lamport);
  }
  noteEvent({ event, lamport, wallMs, epoch }: EventView, group: Group): void {
    this.#keep({
      seq: ++this.#seq,
      lamport,
      wallMs,
      kind: 'local',
      what: event,
      group,
      epoch,
      ...(event === 'violation' && { violation: true }),
    });
  }
  /** Records a commit. Its epoch identifies the leader, since a follower may commit before the leader does (R8a). */
  committed(batches: readonly Batch[]): void {
    const written = batches.filter(({ messageCount }) => messageCount > 0);
    const [first, last] = [written[0], written.at(-1)];
    if (first === undefined || last === undefined) return;
    const seq = ++this.#seq;
    const sampled = written.find(({ endLamport }) => endLamport % this.#oneOf === 0);
    if (sampled === undefined) return;
    this.#lastCommitSeq = seq;
    const { lamport, epoch } = this.#standing();
    const ids = [first.firstId, last.nextId - 1] as const;
    const wallMs = this.#wallClock.now();
    const event = { seq, lamport, wallMs, kind: 'local', what: 'commits', group: 'replication', ids, epoch } as const;
    this.#offer(sampled.endLamport, event);
  }

  #note(kind: 'send' | 'receive', peer: NodeId, what: Frame, frame: string, sentAt: Lamport, lamport: Lamport): void {
    const about = groups[what.kind];
    if (about === null) return;
    const seq = ++this.#seq;
    if (about.sampled && sentAt % this.#oneOf !== 0) return;
    const event: TraceEvent = {
      seq,
      lamport,
      wallMs: this.#wallClock.now(),
      kind,
      what: what.kind,
      group: about.group,
      frame,
      peer,
      ...detailsOf(what, sentAt),
    };
    if (about.sampled) this.#offer(sentAt, event);
    else this.#keep(event);
  }

  #offer(sampledBy: Lamport, event: TraceEvent): void {
    this.#remember(event);
    if (!this.isOn) return;
    this.#offered++;
    this.#frequent.add(sampledBy, event);
  }

  #keep(event: TraceEvent): void {
    this.#remember(event);
    if (!this.isOn) return;
    this.#rare.push(event);
    if (this.#rare.length <= maxWaiting) return;
    this.#rare.shift();
    this.#dropped++;
  }

  #remember(event: TraceEvent): void {
    if (this.#remembered.push(event) > 2 * maxTraceEvents) this.#forgetOld();
  }

  #forgetOld(): void {
    const rare = new Set(this.#remembered.filter(isRare).slice(-rememberedRare));
    this.#remembered = this.#remembered.filter(
      (event, at, all) =>
        at >= all.length - rememberedNewest ||
        Math.abs(event.seq - this.#lastCommitSeq) <= rememberedAroundCommit ||
        rare.has(event),
    );
  }

  /** Returns the new events in order, as many as fit in a view. */
  take(): { readonly oneOf: number; readonly dropped: number; readonly events: readonly TraceEvent[] } {
    const rare = this.#rare.splice(0, maxTraceEvents);
    const frequent = this.#frequent.take();
    const shown = frequent.slice(Math.max(0, rare.length + frequent.length - maxTraceEvents));
    const dropped = this.#dropped + this.#offered - shown.length;
    this.#dropped = 0;
    this.#offered = 0;
    return { oneOf: this.#oneOf, dropped, events: inOrder([...rare, ...shown]) };
  }
}

function detailsOf(frame: Frame, sentAt: Lamport): Pick<TraceEvent, 'ids' | 'epoch' | 'violation'> {
  const batch = 'batch' in frame ? frame.batch : null;
  const results = frame.kind === 'forwardOk' ? frame.results.map(({ firstId }) => firstId) : [];
  const ids =
    batch && batch.messageCount > 0
      ? [batch.firstId, batch.nextId - 1]
      : results.length > 0
        ? [Math.min(...results), Math.max(...results)]
        : null;
  return {
    ...(ids && { ids: ids as [number, number] }),
    ...('epoch' in frame && frame.epoch !== null && { epoch: frame.epoch }),
    // A message must be older than the frame that carries it.
    ...(batch && batch.endLamport >= sentAt && { violation: true }),
  };
}
