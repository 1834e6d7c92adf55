/**
 * Finds the periods in which a node was sick (R100). Pure, so it runs on nodes and in browsers.
 *
 * Every node records the verdict on every node, because a sick node may be unable to. Records that overlap make one spell.
 */

import type { Cause, OfKind } from '../../api/incidentKinds.ts';
import type { NodePast, PastEvent } from '../../api/incidentShapes.ts';
import { sicknesses } from '../../api/sicknesses.ts';
import { cooldownMsAfter } from '../../protocol/election/fitness.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { overlap, type Span, votersAt } from './leaderTerms.ts';

export interface SickSpell extends Span {
  readonly cause: OfKind<Cause, 'sick'>;
  readonly seenBy: readonly NodeId[];
}

/** The nodes learn of a verdict within this time of each other. */
const spreadMs = 1000;
/** A node counts as unsteady for at most this long after a failure. If it stays down, no later verdict records the end. */
const unsteadyMs = cooldownMsAfter(2, Number.POSITIVE_INFINITY);

const found = new WeakMap<readonly NodePast[], readonly SickSpell[]>();

/** Sorted by their start. A spell that is not over ends at infinity. They are cached, because every delay asks for them. */
export function sickSpellsIn(nodes: readonly NodePast[]): readonly SickSpell[] {
  const spells = found.get(nodes) ?? joined(nodes.flatMap(recordedBy).sort((a, b) => a.from - b.from));
  found.set(nodes, spells);
  return spells;
}

/** For how much of the period the disks of at least half of the voters hung, so that nothing could be stored. Null if they did not. */
export function tooFewDisks(
  nodes: readonly NodePast[],
  during: Span,
): { readonly cause: Cause; readonly ms: number } | null {
  const spells = sickSpellsIn(nodes).filter((one) => one.cause.sickness === 'hung_disk' && overlap(one, during) > 0);
  if (spells.length === 0) return null;
  const voters = votersAt(nodes, during.from);
  const hung = spells.filter(({ cause }) => voters.includes(cause.node));
  const hungAt = (at: number): SickSpell[] => hung.filter(({ from, to }) => from <= at && at < to);
  const stretches = hung.flatMap(({ from }) => {
    const together = hungAt(from).sort((a, b) => b.to - a.to);
    const decisive = together[Math.ceil(voters.length / 2) - 1];
    if (!decisive) return [];
    const cause = withNodes(
      decisive.cause,
      together.map((one) => one.cause.node),
    );
    return { cause, ms: overlap({ from, to: decisive.to }, during) };
  });
  return stretches.sort((a, b) => b.ms - a.ms)[0] ?? null;
}

/** The same sickness, as that of all these nodes. */
export function withNodes(cause: SickSpell['cause'], ids: readonly NodeId[]): Cause {
  const nodes = [...new Set(ids)].sort((a, b) => a - b);
  return nodes.length > 1 ? { ...cause, node: Math.min(...nodes), nodes } : cause;
}

function recordedBy({ id, events, absences }: NodePast): readonly SickSpell[] {
  return events.flatMap((event, place) => {
    const { at, kind, peer: node, sickness, ahead_ms, ms, others_ms, failures } = event;
    if (kind !== 'sick' || node === undefined || !sickness || !sicknesses.includes(sickness)) return [];
    const isUnsteady = sickness === 'unsteady';
    const from = isUnsteady || sickness === 'hung_disk' ? at - (ms ?? 0) : at;
    const end = events.find((later, i) => i > place && endsRecord(later, event));
    const exit = absences.find((absence) => absence.kind !== 'paused' && absence.to > at);
    const to = Math.min(end?.at ?? Infinity, exit?.from ?? Infinity, isUnsteady ? from + unsteadyMs : Infinity);
    const figures = {
      clock: { ahead_ms: ahead_ms ?? 0 },
      slow_disk: { ms: ms ?? 0, others_ms: others_ms ?? 0 },
      hung_disk: {},
      unsteady: { failures: failures ?? 0 },
    };
    return { from, to: Math.max(at, to), cause: { kind: 'sick', node, sickness, ...figures[sickness] }, seenBy: [id] };
  });
}

/** Once a node is out of reach, nothing is known about its clock or its disk. */
function endsRecord({ kind, peer }: PastEvent, sick: PastEvent): boolean {
  if (kind === 'started') return true;
  if (peer !== sick.peer) return false;
  return kind === 'link_down' ? sick.sickness !== 'unsteady' : ['sick', 'recovering', 'fit'].includes(kind);
}

const sizeOf = ({ ahead_ms, ms, failures }: SickSpell['cause']): number => Math.abs(ahead_ms ?? ms ?? failures ?? 0);

/** A joined spell has the worst figure of its records. */
function joined(records: readonly SickSpell[]): readonly SickSpell[] {
  const spells: SickSpell[] = [];
  for (const record of records) {
    const { node, sickness } = record.cause;
    const place = spells.findLastIndex(({ cause }) => cause.node === node && cause.sickness === sickness);
    const before = spells[place];
    if (!before || record.from > before.to + spreadMs) spells.push(record);
    else
      spells[place] = {
        from: before.from,
        to: Math.max(before.to, record.to),
        cause: sizeOf(record.cause) > sizeOf(before.cause) ? record.cause : before.cause,
        seenBy: [...new Set([...before.seenBy, ...record.seenBy])].sort((a, b) => a - b),
      };
  }
  return spells;
}
