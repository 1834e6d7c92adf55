/**
 * Frame routing: how an actor sends a frame to a peer, and which actor receives each kind of frame. Both directions pass
 * through the Lamport clock.
 *
 *   actor --send--> clock --> wire:<peer> ~~~~> the peer's wire --> its clock --deliver--> its actor
 */

import type { Frame, FrameKind } from '../../protocol/formats/frames.ts';
import type { ClockEvent } from './events.ts';
import { type Scope, tell } from './system.ts';

export const send = (scope: Scope, peer: number, frame: Frame): void =>
  tell(scope, 'clock', { type: 'frame.send', peer, frame });

const deliveredTo = {
  hello: 'formation',
  proposal: 'formation',
  voters: 'directory',
  ping: 'election',
  probe: 'election',
  probeOk: 'election',
  probeNo: 'election',
  prepare: 'election',
  promise: 'election',
  nack: 'election',
  handover: 'election',
  fetch: 'pipeline',
  fetchBack: 'pipeline',
  gone: 'pipeline',
  data: 'pipeline',
  append: 'pipeline',
  ack: 'pipeline',
  reject: 'pipeline',
  forward: 'pipeline',
  withdraw: 'pipeline',
  readIndex: 'pipeline',
  forwardOk: 'ingress',
  forwardNo: 'ingress',
  readIndexOk: 'sessions',
  readIndexNo: 'sessions',
  ask: 'pipeline',
  told: 'council',
  watch: 'observer',
  view: 'observer',
  recall: 'observer',
  recalled: 'observer',
  doubled: 'doubles',
  sighted: 'pipeline',
  holding: 'pipeline',
} as const satisfies Record<Exclude<FrameKind, 'greeted'>, string>;

/** Event names, built once. Using each as a property key interns it, so V8 compares it by address instead of by content. */
const eventTypes: ReadonlyMap<string, string | undefined> = new Map(
  Object.keys(deliveredTo).map((kind) => [kind, Object.keys({ [`${kind}.received`]: 0 })[0]]),
);

export function deliver(
  scope: Scope,
  { peer, connection, frame, roundTripSentAt, rttMs }: Extract<ClockEvent, { type: 'frame.received' }>,
): void {
  if (frame.kind === 'greeted') return; // It is part of the handshake, and the link has already received it.
  const type = eventTypes.get(frame.kind);
  // The table above guarantees that the actor accepts this event, but the compiler cannot see that through a computed type.
  tell(scope, deliveredTo[frame.kind], { type, peer, connection, frame, roundTripSentAt, rttMs } as never);
}
