/**
 * How nodes exchange their histories. A request gives its period as milliseconds before now, because clocks differ. The response
 * is compressed JSON, which the receiver validates.
 */
import { deflateRaw, inflateRaw } from 'node:zlib';
import type { PastOfPeer } from '../../actors/facade.ts';
import type { Past } from '../../actors/ports.ts';
import type { NodePast } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { IncidentHistory, KeptPast } from './incidentHistory.ts';
import type { Span } from './leaderTerms.ts';

/** The limit that `actors/` puts on a response (protocol/formats/watching.ts). */
const maxPackedBytes = 128 * 1024;
const maxBytes = 4 * 1024 * 1024;
const nothing = Buffer.alloc(0);

export const historyRequest = (from: number, to: number, now: number): string =>
  JSON.stringify([Math.round(now - from), Math.round(now - to)]);

/** Answers the requests of this node's peers. */
export const historyResponder = (history: IncidentHistory): Past => ({
  now: () => history.now(),
  recall: (question, done) => {
    const ago = agoIn(question);
    if (!ago) return done(nothing);
    const [from, to] = ago.map((ms) => history.now() - ms) as [number, number];
    // A process that resumes may read this request before the overdue timer that records its pause. A history without that pause
    // would put the blame on the links, so we let that timer run first.
    setTimeout(() => pack(history.past(from, to), done));
  },
});

function agoIn(question: string): readonly number[] | null {
  try {
    const ago: unknown = JSON.parse(question);
    return Array.isArray(ago) && ago.length === 2 && ago.every(Number.isFinite) ? (ago as number[]) : null;
  } catch {
    return null;
  }
}

/** Compresses the history. If it does not fit, the oldest part is dropped. */
function pack(past: KeptPast, done: (bytes: Buffer) => void): void {
  deflateRaw(JSON.stringify(past), (error, bytes) => {
    if (error) done(nothing);
    else if (bytes.length <= maxPackedBytes) done(bytes);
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
  const past = await new Promise<KeptPast | null>((resolve) =>
    inflateRaw(reply.bytes, { maxOutputLength: maxBytes }, (error, text) => resolve(error ? null : keptIn(`${text}`))),
  );
  if (!past) return unheard(peer);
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

type Fields = Readonly<Record<string, unknown>>;
const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;
const isTime = (value: unknown): boolean => typeof value === 'number' && Number.isFinite(value);
const isList = (value: unknown, is: (one: Fields) => boolean): boolean =>
  Array.isArray(value) && value.every((one) => isObject(one) && is(one));
const isTimeOrNull = (value: unknown): boolean => value === null || isTime(value);
const isMaybeTime = (value: unknown): boolean => value === undefined || isTime(value);
const isWaits = (value: unknown): boolean =>
  isObject(value) &&
  [value.done, value.failed, value.waiting].every(isTime) &&
  [value.p50_ms, value.p99_ms, value.max_ms].every(isTimeOrNull);
const isVoters = (value: unknown): boolean => value === undefined || (Array.isArray(value) && value.every(isTime));

/** Returns null if the text is not a valid history. Unknown fields are allowed, because a newer release may add some. */
function keptIn(text: string): KeptPast | null {
  try {
    const past: unknown = JSON.parse(text);
    const isPast =
      isObject(past) &&
      isTime(past.since) &&
      isList(
        past.events,
        ({ at, kind, until, ms, epoch, leader, peer, revision, voters, ahead_ms, others_ms, failures }) =>
          isTime(at) &&
          typeof kind === 'string' &&
          [until, ms, epoch, leader, peer, revision, ahead_ms, others_ms, failures].every(isMaybeTime) &&
          isVoters(voters),
      ) &&
      isList(
        past.slices,
        ({ from, ms, writes, reads }) => isTime(from) && isTime(ms) && isWaits(writes) && isWaits(reads),
      ) &&
      isList(past.absences, ({ from, to, kind }) => isTime(from) && isTime(to) && typeof kind === 'string') &&
      isList(past.delays ?? [], (one) =>
        [one.from, one.to, one.max_ms, one.failed, one.waited, one.waiting].every(isTime),
      );
    return isPast ? (past as unknown as KeptPast) : null;
  } catch {
    return null;
  }
}
