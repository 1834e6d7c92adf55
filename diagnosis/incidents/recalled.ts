/**
 * How nodes exchange their histories. A request gives its period as milliseconds before now, because clocks differ. The response
 * is compressed JSON, which the receiver validates.
 */

import { deflateRaw, inflateRaw } from 'node:zlib';
import type { PastOfPeer } from '../../actors/facade.ts';
import type { Past } from '../../actors/ports.ts';
import type { NodePast } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { type Guard, list, maybe, number, orNull, pair, record, text } from '../../protocol/formats/guards.ts';
import { valueIn } from '../../protocol/formats/json.ts';
import { maxPastBytes } from '../../protocol/formats/watching.ts';
import type { IncidentHistory, KeptPast } from './incidentHistory.ts';
import type { Span } from './leaderTerms.ts';

const maxBytes = 4 * 1024 * 1024;
const nothing = Buffer.alloc(0);

export const historyRequest = (from: number, to: number, now: number): string =>
  JSON.stringify([Math.round(now - from), Math.round(now - to)]);

/** Answers the requests of this node's peers. */
export const historyResponder = (history: IncidentHistory): Past => ({
  now: () => history.now(),
  recall: (question, done) => {
    const ago = valueIn(question);
    if (!isPeriod(ago)) return done(nothing);
    const [from, to] = ago.map((ms) => history.now() - ms) as [number, number];
    // A process that resumes may read this request before the overdue timer that records its pause. A history without that pause
    // would put the blame on the links, so we let that timer run first.
    setTimeout(() => pack(history.past(from, to), done));
  },
});

/** Compresses the history. If it does not fit, the oldest part is dropped. */
function pack(past: KeptPast, done: (bytes: Buffer) => void): void {
  deflateRaw(JSON.stringify(past), (error, bytes) => {
    if (error) done(nothing);
    else if (bytes.length <= maxPastBytes) done(bytes);
    else {
      const events = newerHalf(past.events);
      pack({ ...past, since: events[0]?.at ?? past.since, events, slices: newerHalf(past.slices) }, done);
    }
  });
}
const newerHalf = <T>(list: readonly T[]): readonly T[] => list.slice(Math.ceil(list.length / 2));

const unheard = (id: NodeId): NodePast => ({
  id,
  heard: 'unreachable',
  clock: null,
  since: null,
  events: [],
  slices: [],
  absences: [],
});

/** Decodes a peer's response and converts its times to this node's clock. */
export async function pastIn(reply: PastOfPeer): Promise<NodePast> {
  const { peer, kind } = reply;
  if (kind !== 'answered') return unheard(peer);
  const past = await new Promise((resolve) =>
    inflateRaw(reply.bytes, { maxOutputLength: maxBytes }, (error, json) => resolve(error ? null : valueIn(`${json}`))),
  );
  if (!isPast(past)) return unheard(peer);
  const { aheadMs, withinMs } = reply;
  // An offset within the margin of error is noise. Applying it would give the same event a different time in every response.
  const offsetMs = Math.abs(aheadMs) > withinMs + 1 ? aheadMs : 0;
  const here = (at: number): number => Math.round(at - offsetMs);
  const moved = <T extends Span>(span: T): T => ({ ...span, from: here(span.from), to: here(span.to) });
  return {
    id: peer,
    heard: 'answered',
    clock: { ahead_ms: Math.round(aheadMs * 10) / 10, within_ms: Math.round(withinMs * 10) / 10 },
    since: here(past.since),
    events: past.events.map((event) => ({
      ...event,
      at: here(event.at),
      ...(event.until !== undefined && { until: here(event.until) }),
    })),
    slices: past.slices.map((slice) => ({ ...slice, from: here(slice.from) })),
    absences: past.absences.map(moved),
    ...(past.delays && { delays: past.delays.map(moved) }),
  };
}

// ------------------------------------------------------------------------------------------------------ validation

const isPeriod = pair(number, number);

const figure = maybe(number);
const event = record({
  at: number,
  kind: text,
  until: figure,
  ms: figure,
  epoch: figure,
  leader: figure,
  peer: figure,
  revision: figure,
  ahead_ms: figure,
  others_ms: figure,
  failures: figure,
  voters: maybe(list(number)),
});
const ms = orNull(number);
const waits = record({ done: number, failed: number, waiting: number, p50_ms: ms, p99_ms: ms, max_ms: ms });
const delay = record({ from: number, to: number, max_ms: number, failed: number, waited: number, waiting: number });

/** It checks only the members that the conclusions are computed from. A newer release may add kinds of events and absences. */
const isPast = record({
  since: number,
  events: list(event),
  slices: list(record({ from: number, ms: number, writes: waits, reads: waits })),
  absences: list(record({ from: number, to: number, kind: text })),
  delays: maybe(list(delay)),
}) as Guard<KeptPast>;
