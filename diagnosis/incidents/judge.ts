/**
 * Derives incidents and their causes from the nodes' histories. Pure, so it runs on nodes and in browsers. `GET /incidents`, the
 * command line and the dashboard all show its result.
 *
 *   nodes --leaderTerms.ts--> leader terms --causes.ts--> why there was no leader --waits.ts--> why clients waited
 *
 * We never claim anything that an unreachable node could disprove when it returns. A cause without evidence is `unknown`. We
 * judge everything that the histories hold and select the requested period last, so that the period cannot affect an explanation.
 */

import type { Cause, Incident } from '../../api/incidentKinds.ts';
import type { IncidentsView, Judgement, LeaderTerm, NodePast, Slice } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { leaderlessCause, unknown } from './causes.ts';
import { changesIn } from './changes.ts';
import { isHeard, leaderTermsIn, overlap, pastOf, type Span } from './leaderTerms.ts';
import { byTime, hullOf, outagesIn } from './outages.ts';
import { problemsIn } from './problems.ts';
import { lengthOf, reconciled, sum, withoutMajority } from './reach.ts';
import { atOnce, flatMapped, type Steps } from './steps.ts';
import { type Calls, delayOf, type Known, waitsAt, whyWaited } from './waits.ts';

type Vacancy = Extract<Incident, { kind: 'no_leader' }>;

export const judge = (histories: readonly NodePast[], from: number, until: number): Judgement =>
  atOnce(judging(histories, from, until));

/** A bad week takes seconds to judge, so a node does it in steps. */
export function* judging(histories: readonly NodePast[], from: number, until: number): Steps<Judgement> {
  const nodes = reconciled(histories);
  const heard = nodes.filter(isHeard);
  const end = Math.max(until, ...heard.map((node) => node.until ?? until));
  const leaders = yield* leaderTermsIn(nodes, end);
  const vacancies = yield* flatMapped(leaders, (term, i) => vacancyIn(nodes, leaders, term, i, end));
  const known: Known = { nodes, leaders, vacancies };
  const incidents = [...vacancies, ...problemsIn(nodes, end)];
  for (const node of heard)
    for (const calls of ['writes', 'reads'] as const) incidents.push(...(yield* waitsAt(known, node, calls, end)));
  // These copies all have one shape, which makes comparing thousands of them with each other many times faster.
  const causes = incidents
    .filter(({ cause }) => cause.kind !== 'unknown')
    .map(({ from, to, cause }) => ({ from, to, cause }));
  const significant = (yield* flatMapped(incidents, (one) => (isSignificant(one, causes) ? [one] : []))).sort(byTime);
  const isAsked = (one: Span): boolean => overlap(one, { from, to: until }) >= 0;
  return {
    known_until: until,
    leaders: leaders
      .map((term) => ({ ...term, from: Math.max(from, term.from), to: Math.min(until, term.to) }))
      .filter((term) => term.to > term.from),
    incidents: [...significant, ...changesIn(heard)].filter(isAsked).sort(byTime),
    outages: (yield* outagesIn(nodes, significant)).filter(({ details }) => isAsked(hullOf(details))),
  };
}

/** Shorter incidents are harmless, and are reported only if they explain another incident. */
const minIncidentMs = 250;
/** The same threshold for lost links. It is higher because busy processes miss a few of each other's heartbeats. */
const longCutMs = 1000;

function isSignificant(incident: Incident, all: readonly (Span & { readonly cause: Cause })[]): boolean {
  const during = { from: incident.from, to: incident.to };
  const explains = (is: (cause: Cause) => boolean): boolean =>
    all.some(
      (one) =>
        one.from <= during.to &&
        one.to >= during.from &&
        is(one.cause.kind === 'no_leader' ? one.cause.because : one.cause),
    );
  const { node } = { node: null, ...incident };
  switch (incident.kind) {
    case 'node_paused':
      return (
        incident.to - incident.from >= minIncidentMs ||
        explains(
          (one) =>
            (one.kind === 'paused' && one.node === node) ||
            (one.kind === 'no_majority' && one.away.includes(incident.node)),
        )
      );
    case 'disk_slow':
      return incident.max_ms >= minIncidentMs || explains((one) => one.kind === 'disk_slow' && one.node === node);
    case 'link_slow': {
      const ends = [incident.node, incident.peer];
      const isThis = (one: Cause): boolean =>
        one.kind === 'link_slow' && ends.includes(one.node) && ends.includes(one.peer);
      return incident.max_ms >= minIncidentMs || explains(isThis);
    }
    case 'link_lost': {
      const ends = [incident.node, incident.peer];
      const isThis = (one: Cause): boolean =>
        one.kind === 'cut_off' && ends.includes(one.node) && one.peers.some((peer) => ends.includes(peer));
      return incident.to - incident.from >= longCutMs || explains(isThis);
    }
    default:
      return true;
  }
}

/** Explains the latency at one node at a given time. Returns null if there were no requests then. */
export function explain(
  view: IncidentsView,
  node: NodeId,
  at: number,
  calls: Calls = 'writes',
): { readonly slice: Slice; readonly cause: Cause } | null {
  const nodes = reconciled(view.nodes);
  const past = pastOf(nodes, node);
  const slice = past?.slices.find(({ from, ms }) => from <= at && at < from + ms);
  if (!past || !slice || slice[calls].max_ms === null) return null;
  const vacancies = view.incidents.filter((one) => one.kind === 'no_leader');
  // A slice may be much longer than the delay in it. Explaining the delay gives the same cause at every resolution.
  const whole = delayOf(slice, calls);
  const delays = past.delays?.filter((delay) => delay.calls === calls && overlap(delay, whole) > 0) ?? [];
  const [worst = whole] = delays.sort((a, b) => b.max_ms - a.max_ms);
  return { slice, cause: whyWaited({ nodes, leaders: view.leaders, vacancies }, past, worst) };
}

function vacancyIn(
  nodes: readonly NodePast[],
  leaders: readonly LeaderTerm[],
  { from, to, leader }: LeaderTerm,
  place: number,
  until: number,
): readonly Vacancy[] {
  if (leader !== null) return [];
  const lost = leaders[place - 1]?.leader ?? lostBefore(nodes, from);
  const next = leaders[place + 1]?.leader ?? null;
  const noticed = noticedAt(nodes, lost, { from, to });
  const no_majority_ms = Math.round(sum(withoutMajority(nodes, { from: noticed ?? from, to }).map(lengthOf)));
  return [
    {
      kind: 'no_leader',
      from,
      to,
      goes_on: to >= until,
      lost,
      next,
      unnoticed_ms: noticed === null ? null : Math.round(noticed - from),
      ...(no_majority_ms > 0 && { no_majority_ms }),
      election_ms: noticed === null || next === null ? null : Math.round(to - noticed) - no_majority_ms,
      cause: lost === null ? unknown : leaderlessCause(nodes, lost, next, { from, to }),
      seen_by: nodes.filter((node) => node.id !== lost && isHeard(node)).map(({ id }) => id),
    },
  ];
}

/** The last leader before `at`. Needed when the requested period starts without a leader. */
const lostBefore = (nodes: readonly NodePast[], at: number): NodeId | null =>
  nodes
    .flatMap(({ events }) =>
      events.filter((event) => event.at <= at && (event.kind === 'leads' || event.kind === 'follows')),
    )
    .sort((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0))[0]?.leader ?? null;

/** When the loss was first noticed: a follower missed the leader, or the leader stepped down. */
function noticedAt(nodes: readonly NodePast[], lost: NodeId | null, { from, to }: Span): number | null {
  const times = nodes.flatMap(({ id, events }) =>
    events
      .filter(
        ({ kind, leader }) => (kind === 'lost_leader' && leader === lost) || (kind === 'steps_down' && id === lost),
      )
      .map(({ at }) => at)
      .filter((at) => at >= from - 1 && at <= to),
  );
  return times.length === 0 ? null : Math.max(from, Math.min(...times));
}
