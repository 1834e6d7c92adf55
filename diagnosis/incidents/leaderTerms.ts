/**
 * Reconstructs the leader terms: which node led, and from when to when. Pure, so it runs on nodes and in browsers.
 *
 * A term starts when the leader records that it leads, and lasts while a majority (including the leader) hears from it. So one
 * follower that loses its leader does not end the term, and a paused leader no longer leads even if it still thinks so when it
 * resumes. If the nodes that would know are unreachable, the period is left out.
 */

import type { EventKind } from '../../api/incidentKinds.ts';
import type { LeaderTerm, NodePast, PastEvent } from '../../api/incidentShapes.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import { flatMapped, type Steps } from './steps.ts';

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Followers learn of a leader change within a few heartbeats. Only the leader's own times are exact. */
const noticedMs = 300;
/** The clock difference that may remain after correction. */
const clocksMs = 50;

export const overlap = (a: Span, b: Span): number => Math.min(a.to, b.to) - Math.max(a.from, b.from);
export const pastOf = (nodes: readonly NodePast[], id: NodeId | null): NodePast | undefined =>
  nodes.find((node) => node.id === id);
export const isHeard = (node: NodePast | undefined): node is NodePast & { readonly heard: 'itself' | 'answered' } =>
  node?.heard === 'itself' || node?.heard === 'answered';
/** Whether the node's history reaches back to this time. */
export const covers = (node: NodePast | undefined, at: number): node is NodePast & { readonly since: number } =>
  isHeard(node) && node.since !== null && node.since <= at;

const indexes = new WeakMap<NodePast, Map<string, readonly PastEvent[]>>();
/** The node's events of one or two kinds. They are cached, because every delay asks for them. */
export function eventsOf(node: NodePast, one: EventKind, other = one): readonly PastEvent[] {
  const index = indexes.get(node) ?? new Map<string, readonly PastEvent[]>();
  const events = index.get(one + other) ?? node.events.filter(({ kind }) => kind === one || kind === other);
  indexes.set(node, index.set(one + other, events));
  return events;
}

/**
 * The voters at a given time, as most nodes knew them: a node that has just started may only know its PEERS, or outdated voters.
 * In a tie, the newest record wins. If no node has recorded them, all nodes count as voters.
 */
export function votersAt(nodes: readonly NodePast[], at: number): readonly NodeId[] {
  const known = nodes.flatMap((node) => eventsOf(node, 'voters').findLast((event) => event.at <= at) ?? []);
  const support = (one: PastEvent): number => known.filter(({ voters }) => `${voters}` === `${one.voters}`).length;
  const [best] = known.toSorted((a, b) => support(b) - support(a) || b.at - a.at);
  return best?.voters ?? nodes.map(({ id }) => id);
}

interface TermStart {
  readonly epoch: Epoch;
  readonly leader: NodeId;
  readonly at: number;
}

/** The start of each term, sorted by epoch. Epoch order is the true time order, whatever the clocks say. */
function termStartsIn(nodes: readonly NodePast[]): readonly TermStart[] {
  const rises = new Map<Epoch, TermStart>();
  for (const { events } of nodes)
    for (const { kind, epoch, leader, at } of events)
      if (kind === 'leads' && epoch && leader) rises.set(epoch, { epoch, leader, at });
  // If a leader's own history is missing, its followers' histories show that it led.
  const followed = new Map<Epoch, TermStart>();
  for (const { events } of nodes)
    for (const { kind, epoch, leader, at } of events) {
      if (kind !== 'follows' || !epoch || !leader || rises.has(epoch)) continue;
      const own = pastOf(nodes, leader);
      const wouldKnow = isHeard(own) && own.since !== null && own.since < at;
      if (!wouldKnow && at < (followed.get(epoch)?.at ?? Number.POSITIVE_INFINITY))
        followed.set(epoch, { epoch, leader, at });
    }
  return [...rises.values(), ...followed.values()].sort((a, b) => a.epoch - b.epoch);
}

/** The periods in which this node heard from the leader of the epoch, which gave up or was replaced at `endsAt`. */
function hearingOf({ events, absences }: NodePast, epoch: Epoch, endsAt: number, until: number): readonly Span[] {
  const spans: Span[] = [];
  let since: number | null = null;
  const end = (at: number): void => {
    if (since !== null) spans.push({ from: since, to: Math.max(since, at) });
    since = null;
  };
  // A node that resumes reads the heartbeats that were waiting for it, so its own events may not show that it missed any.
  const away = absences
    .filter(({ kind, from, to }) => kind !== 'paused' || (from + noticedMs < endsAt && endsAt <= to + clocksMs))
    .map(({ from }) => ({ at: from, kind: 'away', epoch, ms: 0 }) as const);
  for (const { at, kind, epoch: of, ms = 0 } of [...events, ...away].sort((a, b) => a.at - b.at)) {
    if (kind === 'follows' || kind === 'leads') {
      if (of === epoch) since ??= at;
      else end(at);
    } else if (kind === 'away' || kind === 'started' || (kind === 'lost_leader' && of === epoch)) end(at - ms);
  }
  end(until);
  return spans;
}

/** When the leader itself ended the term, by stepping down or by moving to a higher epoch. */
const ownEnd = (own: NodePast | undefined, epoch: Epoch): number =>
  own?.events.find(({ kind, epoch: of }) => of === epoch && (kind === 'steps_down' || kind === 'lost_leader'))?.at ??
  Number.POSITIVE_INFINITY;

export function* leaderTermsIn(nodes: readonly NodePast[], until: number): Steps<readonly LeaderTerm[]> {
  const rises = termStartsIn(nodes);
  const terms = yield* flatMapped(rises, (rise, i) =>
    piecesOf(nodes, rise, Math.min(rises[i + 1]?.at ?? until, until)),
  );
  return joined(terms);
}

/**
 * Splits the time until the next term into periods in which a majority heard from the leader, and periods in which none could have.
 */
function piecesOf(nodes: readonly NodePast[], { epoch, leader, at }: TermStart, next: number): readonly LeaderTerm[] {
  if (next <= at) return [];
  const voters = votersAt(nodes, at);
  const needed = Math.floor(voters.length / 2); // Not counting the leader.
  const own = pastOf(nodes, leader);
  const endsAt = ownEnd(own, epoch);
  const followers = voters
    .filter((id) => id !== leader)
    .map((id) => pastOf(nodes, id))
    .map((node) => ({
      since: isHeard(node) ? (node.since ?? Number.POSITIVE_INFINITY) : Number.POSITIVE_INFINITY,
      spans: isHeard(node) ? hearingOf(node, epoch, Math.min(endsAt, next), next) : [],
    }));
  const edges = [
    endsAt,
    ...followers.flatMap(({ since, spans }) => [since, ...spans.flatMap(({ from, to }) => [from, to])]),
  ];
  const within = [at, ...edges.filter((edge) => edge > at && edge < next).sort((a, b) => a - b), next];
  const pieces = within.slice(1).flatMap((ends, i): readonly LeaderTerm[] => {
    const begins = within[i] ?? at;
    const middle = (begins + ends) / 2;
    const hearing = followers.filter(({ spans }) => spans.some(({ from, to }) => from <= middle && middle < to)).length;
    const unknown = followers.filter(({ since }) => since > middle).length;
    // Followers record a new leader a few milliseconds after the leader does.
    const isNew = middle - at < noticedMs && followers.every(({ spans }) => spans.every(({ to }) => to > middle));
    if (middle < endsAt && (hearing >= needed || isNew)) return [{ from: begins, to: ends, leader, epoch }];
    // Without a majority of the histories, we cannot rule out that the others elected another leader.
    const histories = followers.length - unknown + (isHeard(own) ? 1 : 0);
    const isNone = (middle >= endsAt || hearing + unknown < needed) && 2 * histories > voters.length;
    return isNone ? [{ from: begins, to: ends, leader: null, epoch: null }] : [];
  });
  return exact(joined(pieces), own);
}

/** If the leader recorded a pause, the term ends exactly where that pause starts. */
function exact(pieces: readonly LeaderTerm[], own: NodePast | undefined): readonly LeaderTerm[] {
  const edgeAt = (at: number): number => {
    const pause = own?.absences.find(
      ({ kind, from }) => kind === 'paused' && from - at < noticedMs && from - at > -clocksMs,
    );
    return pause ? pause.from : at;
  };
  return pieces.map((piece, i) => {
    const [before, after] = [pieces[i - 1], pieces[i + 1]];
    if (piece.leader === null && before?.to === piece.from) return { ...piece, from: edgeAt(piece.from) };
    return piece.leader !== null && after?.from === piece.to ? { ...piece, to: edgeAt(piece.to) } : piece;
  });
}

function joined(terms: readonly LeaderTerm[]): readonly LeaderTerm[] {
  const all: LeaderTerm[] = [];
  for (const term of terms) {
    const last = all.at(-1);
    if (last && last.to === term.from && last.epoch === term.epoch) all[all.length - 1] = { ...last, to: term.to };
    else if (term.to > term.from) all.push(term);
  }
  return all;
}
