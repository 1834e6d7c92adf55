/**
 * The post between nodes: how an actor sends a frame to a peer, and which actor gets a frame that came. Both ways lead
 * through the Lamport clock.
 *
 *   actor --send--> clock --> wire:<peer> ~~~~> the peer's wire --> its clock --deliver--> its actor
 */
import type { ClockEvent } from './events.ts';
import type { Frame, FrameKind } from './protocol/frames.ts';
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
} as const satisfies Record<Exclude<FrameKind, 'greeted'>, string>;

/** Made once, and as names of properties: those the engine compares by address, other texts letter by letter. */
const eventTypes: ReadonlyMap<string, string | undefined> = new Map(
  Object.keys(deliveredTo).map((kind) => [kind, Object.keys({ [`${kind}.received`]: 0 })[0]]),
);

export function deliver(
  scope: Scope,
  { peer, connection, frame, roundTripSentAt, rttMs }: Extract<ClockEvent, { type: 'frame.received' }>,
): void {
  if (frame.kind === 'greeted') return; // The link has it already: it is part of the greeting.
  const type = eventTypes.get(frame.kind);
  // The table above is what makes this pairing right; the compiler cannot follow it through a computed type.
  tell(scope, deliveredTo[frame.kind], { type, peer, connection, frame, roundTripSentAt, rttMs } as never);
}
