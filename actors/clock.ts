/**
 * The Lamport clock (Lamport 1978). This actor is the only owner of the node's logical time.
 *
 * Every frame that leaves or enters the node passes through here: outgoing frames are stamped, and incoming frames advance the
 * clock. Each batch is stamped here too, before it is encoded. Routing frames to actors is the job of post.ts.
 *
 * - The time never decreases. After a restart, the log's entries and the peers' frames restore it (PROTOCOL §9).
 * - Sending a frame adds one, and receiving a frame takes the maximum plus one. Pings, handshakes and monitoring frames only
 *   take the maximum.
 * - While tracing is off, it costs one boolean check per frame.
 */

import type { Lamport } from '../protocol/epoch.ts';
import type { FrameKind } from '../protocol/formats/frames.ts';
import type { Trace } from './observer/trace.ts';
import type { ClockEvent } from './runtime/events.ts';
import { deliver } from './runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell, tellWire } from './runtime/system.ts';

/** Caps the time that we accept from a peer, so that no peer can exhaust the safe integers (PROTOCOL §9). */
export const maxPeerLamport = 2 ** 52;

/** Frames that do not count as events. In particular, watching the cluster must not advance its clocks. */
const quiet: ReadonlySet<FrameKind> = new Set([
  'ping',
  'hello',
  'greeted',
  'proposal',
  'voters',
  'watch',
  'view',
  'recall',
  'recalled',
  'doubled',
  'sighted',
  'holding',
]);

export interface ClockInput {
  /** The Lamport time of the log's last entry. */
  readonly lamport: Lamport;
  readonly trace: Trace;
}

export class LamportClock {
  #time: Lamport;
  readonly #trace: Trace;
  readonly #scope: Scope;

  constructor(input: ClockInput, scope: Scope) {
    this.#time = input.lamport;
    this.#trace = input.trace;
    this.#scope = scope;
  }

  get time(): Lamport {
    return this.#time;
  }

  receive(event: ClockEvent): void {
    switch (event.type) {
      case 'frame.send':
        if (!quiet.has(event.frame.kind)) this.#time++;
        this.#trace.sent(event.peer, event.frame, this.#time);
        tellWire(this.#scope, event.peer, { type: 'frame.out', frame: event.frame, lamport: this.#time });
        return;
      case 'frame.received':
        this.#time =
          Math.max(this.#time, Math.min(event.lamport, maxPeerLamport)) + (quiet.has(event.frame.kind) ? 0 : 1);
        this.#trace.received(event.peer, event.frame, event.lamport, this.#time);
        deliver(this.#scope, event);
        return;
      case 'batch.extended':
        this.#time = Math.max(this.#time, event.lastLamport);
        return;
      case 'batch.stamp': {
        // Each entry gets its own time, so the clock ends up at the time of the batch's last entry.
        const firstLamport = Math.max(this.#time, event.floor) + 1;
        this.#time = firstLamport + event.count - 1;
        tell(this.#scope, 'pipeline', { type: 'batch.stamped', epoch: event.epoch, firstLamport });
      }
    }
  }
}

export const clock: ServiceLogic<ClockEvent, ClockInput> = service(
  (input: ClockInput, scope) => new LamportClock(input, scope),
);
