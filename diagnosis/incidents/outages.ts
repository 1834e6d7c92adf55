/**
 * Groups incidents into outages, and gives each outage one cause and a measure of its harm. Pure, so browsers run it too.
 *
 * A fault is something wrong with a node, a disk or a link. A symptom is what clients notice: a period without a leader, or slow
 * calls. An outage consists of a fault and the symptoms that it caused. Coinciding in time is not enough, because on a busy machine
 * brief delays would chain unrelated outages together.
 *
 * Each wait of a client is attributed to one outage. If an outage has no waits of its own, it shows the longest wait of the outages that
 * overlap it.
 */

import type { Cause, Incident } from '../../api/incidentKinds.ts';
import type { Harm, NodePast, Outage } from '../../api/incidentShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { unheard, unknown } from './causes.ts';
import { covers, overlap, type Span } from './leaderTerms.ts';
import { slackMs, sum } from './reach.ts';
import { withNodes } from './sickSpells.ts';
import { flatMapped, type Steps } from './steps.ts';

/** A preferred leader that has returned gets its leadership back within this time. That transfer belongs to the same outage. */
const handBackMs = 40_000;
/** A fault belongs to the loss of the majority if it began this close to it, or if it took another node down during it. */
const togetherMs = 3000;
/** Brief delays this soon after an outage count as part of the recovery. */
const recoveryMs = 3000;
/** A slow call is recorded when it ends, or at the next full second while it waits. So it began at most this much earlier. */
const unrecordedMs = 1000;
/** A disk's writes have been slow for up to this long before it counts as sick. */
const diagnosisMs = 8000;
/** No call waits longer than this. */
const longestWaitMs = 60_000;
/** An outage is major if a call failed, or if clients were held up for this long. */
export const majorMs = 1000;

const isWait = (one: Incident): one is Extract<Incident, { failed: number }> =>
  one.kind === 'writes' || one.kind === 'reads';
const isSymptom = (one: Incident): boolean => one.kind === 'no_leader' || isWait(one);
const lengthOf = (one: Incident): number => ('max_ms' in one ? one.max_ms : one.to - one.from);
/** Whether it was over within a second, and cost neither a call nor the leader. */
const isBlip = (one: Incident): boolean =>
  one.kind !== 'no_leader' && one.kind !== 'node_away' && lengthOf(one) < majorMs && !(isWait(one) && one.failed > 0);
export const hullOf = (spans: readonly Span[]): Span => ({
  from: Math.min(...spans.map(({ from }) => from)),
  to: Math.max(...spans.map(({ to }) => to)),
});

/** What an incident comes down to. A fault is its own cause. */
function rootOf(one: Incident): Cause {
  const ms = Math.round(lengthOf(one));
  if (one.kind === 'node_paused') return { kind: 'paused', node: one.node, ms };
  if (one.kind === 'disk_slow') return { kind: 'disk_slow', node: one.node, ms };
  if (one.kind === 'disk_full') return { kind: 'disk_full', nodes: [one.node] };
  if (one.kind === 'link_slow') return { kind: 'link_slow', node: one.node, peer: one.peer, ms };
  if (one.kind === 'link_lost') return { kind: 'cut_off', node: one.node, peers: [one.peer] };
  return one.cause.kind === 'no_leader' ? one.cause.because : one.cause;
}

function culpritsOf(cause: Cause): readonly NodeId[] {
  if (cause.kind === 'no_majority') return cause.away;
  if (cause.kind === 'disk_full') return cause.nodes;
  if (cause.kind === 'not_heard' || cause.kind === 'sick') return cause.nodes ?? [cause.node];
  if (cause.kind === 'cut_off') return [cause.node, ...cause.peers];
  if (cause.kind === 'link_slow') return [cause.node, cause.peer];
  if (cause.kind === 'handed_over') return [cause.to];
  return 'node' in cause ? [cause.node] : [];
}

/** Whether the fault is the one that the symptom's cause speaks of. */
function explains(fault: Incident, symptom: Incident): boolean {
  const [own, cause] = [rootOf(fault), rootOf(symptom)];
  if (!culpritsOf(own).some((id) => culpritsOf(cause).includes(id))) return false;
  const isNextDown = fault.kind === 'node_away' && symptom.kind === 'no_leader' && fault.from > symptom.from;
  if (cause.kind === 'no_majority') return isNextDown || Math.abs(fault.from - symptom.from) <= togetherMs;
  return cause.kind === own.kind || (fault.kind === 'node_away' && cause.kind !== 'cut_off');
}

const isDiskSickness = (cause: Cause): boolean => cause.kind === 'sick' && cause.sickness.endsWith('_disk');

const sameCause = (a: Cause, b: Cause): boolean => a.kind === b.kind && `${culpritsOf(a)}` === `${culpritsOf(b)}`;

function belongTogether(a: Incident, b: Incident): boolean {
  const began = (one: Incident): number => {
    if (one.kind === 'node_sick' && [a, b].some(({ kind }) => kind === 'disk_slow')) return one.from - diagnosisMs;
    return one.from - (isWait(one) && isWait(a) !== isWait(b) ? Math.min(one.max_ms, unrecordedMs) : 0);
  };
  if (Math.max(began(a), began(b)) - Math.min(a.to, b.to) > slackMs) return false;
  return follows(a, b) || follows(b, a);
}
function follows(one: Incident, other: Incident): boolean {
  const { cause } = one;
  if (cause.kind === 'no_leader') return other.kind === 'no_leader' && Math.round(lengthOf(other)) === cause.ms;
  // A sick disk is the one fault behind the slow writes that were recorded on it.
  if (one.kind === 'node_sick') return other.kind === 'disk_slow' && other.node === one.node && isDiskSickness(cause);
  if (!isSymptom(one)) return one.kind === other.kind && Math.abs(one.from - other.from) <= slackMs;
  return isSymptom(other) ? isWait(one) && isWait(other) && sameCause(cause, other.cause) : explains(other, one);
}

/** If the incident is a leadership transfer to a node that has just recovered, this is the fault that it recovered from. */
function recoveredFrom(one: Incident, all: readonly Incident[]): Incident | undefined {
  const { cause } = one;
  if (cause.kind !== 'handed_over') return undefined;
  const faults = all.filter((fault) => !isSymptom(fault) && fault.to <= one.to && one.from - fault.to <= handBackMs);
  // The fault that cost it the leadership comes before any brief stall that followed.
  const ousted = all.findLast((gap) => gap.kind === 'no_leader' && gap.lost === cause.to && gap.from < one.from);
  return (
    faults.findLast((fault) => ousted && belongTogether(fault, ousted)) ??
    faults.findLast((fault) => !isBlip(fault) && culpritsOf(rootOf(fault)).includes(cause.to))
  );
}

/** `incidents` are sorted by time, and include no administrative changes. */
export function* outagesIn(nodes: readonly NodePast[], incidents: readonly Incident[]): Steps<readonly Outage[]> {
  const groups = new Map<Incident, Incident[]>();
  let recent: readonly Incident[] = [];
  for (const one of incidents) {
    recent = recent.filter(({ to }) => to >= one.from - longestWaitMs);
    const related = [...recent.filter((other) => belongTogether(other, one)), recoveredFrom(one, incidents)];
    const group = [...new Set(related.map((other) => (other && groups.get(other)) ?? []))].flat().concat(one);
    for (const member of group) groups.set(member, group);
    recent = [...recent, one];
    yield;
  }
  const all = [...new Set(groups.values())].map((group) => group.sort(byTime));
  const outages = all
    .filter((group) => !group.every(isBlip))
    .map((core) => {
      const { to } = spanOf(core);
      const wake = [...core.filter(isSymptom), { from: to, to: to + recoveryMs }];
      return { core, wake: wake.map((one) => hullOf([one])), blips: [] as Incident[] };
    });
  // Blips go with the outage in whose wake they happened. The others are joined where they overlap.
  const rest: Incident[][] = [];
  for (const group of all.filter((one) => one.every(isBlip)).sort((a, b) => hullOf(a).from - hullOf(b).from)) {
    const { from } = hullOf(group);
    const host = outages.findLast(({ wake }) => wake.some((one) => one.from <= from && from <= one.to));
    const last = rest.at(-1);
    if (host) host.blips.push(...group);
    else if (last && from <= hullOf(last).to) last.push(...group);
    else rest.push(group);
    yield;
  }
  const parts = [...outages, ...rest.map((core) => ({ core, blips: [] }))];
  const judged = (yield* flatMapped(parts, ({ core, blips }) => [outageOf(nodes, core, blips)])).sort(byTime);
  const harmful = judged
    .filter(({ harm }) => harm.longest_wait_ms > 0)
    .map(({ details, harm }) => ({ ...hullOf(details), ms: harm.longest_wait_ms }));
  return yield* flatMapped(judged, (outage) => [withOverlappingWait(outage, harmful)]);
}

/** Each wait belongs to one outage. Another outage at the same time has none of its own, but must not be called harmless. */
function withOverlappingWait(outage: Outage, harmful: readonly (Span & { readonly ms: number })[]): Outage {
  if (outage.harm.longest_wait_ms > 0) return outage;
  const span = hullOf(outage.details);
  const ms = harmful.reduce((most, other) => (overlap(other, span) >= 0 ? Math.max(most, other.ms) : most), 0);
  return ms > 0 ? { ...outage, harm: { ...outage.harm, overlapping_wait_ms: ms } } : outage;
}

export const byTime = (a: Span, b: Span): number => a.from - b.from || a.to - b.to;

/** Waits are only known to the second, and a transfer of leadership comes after the recovery, so they count only if they must. */
function spanOf(core: readonly Incident[]): Span {
  const exact = core.filter((one) => !isWait(one) && one.cause.kind !== 'handed_over');
  const gaps = core.filter(({ kind }) => kind === 'no_leader');
  return hullOf([exact, gaps].find(({ length }) => length > 0) ?? core);
}

function outageOf(nodes: readonly NodePast[], core: readonly Incident[], blips: readonly Incident[]): Outage {
  const details = [...core, ...blips].sort(byTime);
  const span = spanOf(core);
  const gaps = core.filter((one) => one.kind === 'no_leader' && overlap(one, span) >= 0);
  const waits = details.filter(isWait);
  const harm: Harm = {
    leaderless_ms: Math.round(sum(gaps.map(lengthOf))),
    longest_wait_ms: Math.max(0, ...waits.map(lengthOf)),
    waited: waits.some(({ waited }) => waited === undefined) ? null : sum(waits.map(({ waited = 0 }) => waited)),
    failed: sum(waits.map(({ failed }) => failed)),
  };
  return {
    ...span,
    goes_on: core.some(({ goes_on }) => goes_on),
    severity: harm.failed > 0 || heldUpMs(harm) >= majorMs ? 'major' : 'minor',
    cause: causeOf(core),
    harm,
    missing: nodes.filter((node) => !covers(node, span.from)).map(({ id }) => id),
    details,
  };
}

/**
 * The reason for losing a leader comes first, then a sickness, and the steps of a recovery come last. Otherwise the longest incident
 * decides. An unexplained one counts half, so that the cause is unknown only if the known causes are much too small.
 */
function causeOf(details: readonly Incident[]): Cause {
  const ranked = details.map((one) => {
    const cause = rootOf(one);
    const isRecovery = cause.kind === 'started' || cause.kind === 'handed_over';
    const isKnown = cause.kind !== 'unknown';
    const rank = isRecovery ? 3 : one.kind === 'no_leader' && isKnown ? 0 : one.kind === 'node_sick' ? 1 : 2;
    return { cause, rank, ms: lengthOf(one) / (isKnown ? 1 : 2) };
  });
  const cause = ranked.sort((a, b) => a.rank - b.rank || b.ms - a.ms)[0]?.cause ?? unknown;
  // Disks that are sick together make one outage, which must name them all.
  if (cause.kind === 'sick' && isDiskSickness(cause) && cause.to === undefined) {
    const isAlike = (other: Cause): boolean => other.kind === 'sick' && other.sickness === cause.sickness;
    return withNodes(cause, details.map(rootOf).filter(isAlike).flatMap(culpritsOf));
  }
  if (cause.kind !== 'not_heard') return cause;
  const silent = ranked.flatMap((one) => (one.cause.kind === 'not_heard' ? culpritsOf(one.cause) : []));
  return unheard(
    [...new Set(silent)].sort((a, b) => a - b),
    cause.by,
  );
}

const heldUpMs = (harm: Harm): number => Math.max(harm.leaderless_ms, harm.longest_wait_ms);
export const isNodeLoss = ({ cause }: Outage): boolean => cause.kind === 'died' || cause.kind === 'not_heard';
/** A failover may take only milliseconds, but the cluster is then one failure closer to stopping. So it outranks brief delays, as does a sickness. */
function rankOf(outage: Outage): number {
  if (outage.severity === 'major') return 3;
  return isNodeLoss(outage) || outage.cause.kind === 'sick' || outage.cause.kind === 'clocks_apart'
    ? 1 + Number(outage.details.some(({ kind }) => kind === 'no_leader'))
    : 0;
}
/** Sorts the worst outage first: by rank, then by how long clients were held up, by failed calls, and newest first. */
export const byHarm = (a: Outage, b: Outage): number =>
  rankOf(b) - rankOf(a) || heldUpMs(b.harm) - heldUpMs(a.harm) || b.harm.failed - a.harm.failed || b.from - a.from;
