/**
 * Lists the administrative changes, each once. Pure, so browsers run it too.
 *
 * There are two sources. Every node records a change when it learns of it, which is late if the node was down or is new, and may
 * happen again after a restart. The node that received the call also records its line of the audit log. A change and its call
 * have the same revision.
 */

import type { Incident, IncidentDetails } from '../../api/incidentKinds.ts';
import type { NodePast, PastEvent } from '../../api/incidentShapes.ts';
import { firstFormat } from '../../protocol/formats/logFormats.ts';
import { unknown } from './causes.ts';

/** The nodes that are running and up to date all learn of a change within this time. */
const spreadMs = 5000;

type Sighting = PastEvent & { readonly node: NodePast };
interface Change {
  first: Sighting;
  readonly details: IncidentDetails;
  readonly seenBy: Set<number>;
}

function detailsOf({ kind, at, node, voters, format, first_id, bytes, seconds }: Sighting): IncidentDetails | null {
  if (kind === 'format' && format) return { kind: 'format_agreed', format };
  if (kind === 'trimmed' && first_id) return { kind, first_id };
  if (kind === 'archive_on' || kind === 'archive_off') return { kind };
  if (kind === 'archive_limited' && seconds !== undefined) return { kind, seconds };
  if (kind === 'retention_set' && bytes !== undefined && seconds !== undefined) return { kind, bytes, seconds };
  if (kind !== 'voters' || !voters) return null;
  // A node also records the voters when it starts and when the cluster forms, and neither is a change.
  const isStart = node.events.some((event) => event.kind === 'started' && Math.abs(event.at - at) <= 5);
  const before = node.events.findLast((event) => event.kind === 'voters' && event.at < at);
  return isStart || `${before?.voters ?? voters}` === `${voters}` ? null : { kind: 'voters_changed', voters };
}

/** The setting that an event is about. */
export const settingOf = ({ kind }: PastEvent): string => (kind === 'archive_off' ? 'archive_on' : kind);

function committedIn(all: readonly Sighting[]): readonly Change[] {
  const changes: Change[] = [];
  for (const one of all) {
    const details = detailsOf(one);
    if (!details) continue;
    const { at, revision } = one;
    // Automatic changes have no revision, and some stored records lack it too. They are recognized by their value.
    const last = changes.findLast(
      ({ first }) => settingOf(first) === settingOf(one) && (first.revision ?? 0) <= (revision ?? Infinity),
    );
    const isSame = last && JSON.stringify(last.details) === JSON.stringify(details);
    if (isSame && (last.first.revision ?? revision) === (revision ?? last.first.revision)) {
      if (at - last.first.at > spreadMs) continue;
      last.seenBy.add(one.node.id);
      if (revision !== undefined) last.first = { ...last.first, revision };
    } else if (!isOld(one, all)) changes.push({ first: one, details, seenBy: new Set([one.node.id]) });
  }
  return changes;
}

/** Whether this revision, or a later one, was known well before. */
const isOld = ({ at, revision = Infinity }: Sighting, all: readonly Sighting[]): boolean =>
  all.some((other) => (other.revision ?? -1) >= revision && other.at < at - spreadMs);

export function changesIn(heard: readonly NodePast[]): readonly Incident[] {
  const all = heard.flatMap((node) => node.events.map((event) => ({ ...event, node }))).sort((a, b) => a.at - b.at);
  const committed = committedIn(all).filter(({ first: { at, format }, seenBy }, i, changes) => {
    // Leaving the first format takes two steps, of which only the second is a change worth listing.
    const isStep =
      format === firstFormat + 1 && changes.slice(i + 1).some(({ first }) => first.format && first.at - at <= spreadMs);
    // What few nodes saw is what they found when they caught up.
    return !isStep && 2 * seenBy.size >= heard.length;
  });
  const calls = all.filter((one) => one.kind === 'admin_call');
  const changes = committed.map(({ first, details, seenBy }): Incident => {
    const { call } = calls.find(({ revision }) => revision !== undefined && revision === first.revision) ?? {};
    const isFounding =
      first.kind === 'format' && heard.some(({ since }) => Math.abs(first.at - (since ?? 0)) <= spreadMs);
    const automatic = first.automatic || isFounding || first.kind === 'archive_on';
    const origin = call === undefined ? automatic && { automatic: true } : { call };
    return { ...happened(details, first.at, [...seenBy]), to: first.until ?? first.at, ...origin };
  });
  const isListed = ({ revision }: Sighting): boolean =>
    revision !== undefined && committed.some(({ first }) => first.revision === revision);
  const others = calls.flatMap((one) => {
    const { at, node, call = '', outcome } = one;
    // A call that may kill its node is logged before it begins. If the node survives, a second line gives the outcome.
    const isFatal = node.absences.some(({ kind, from }) => kind === 'died' && Math.abs(from - at) <= 1000);
    if (isListed(one) || (outcome === 'begun' && !isFatal)) return [];
    return happened({ kind: 'admin_call', node: node.id, call, is_certain: outcome !== 'unknown' }, at, [node.id]);
  });
  return [...changes, ...others, ...heard.flatMap(upgradesOf)];
}

function upgradesOf({ id, events }: NodePast): readonly Incident[] {
  const starts = events.filter(({ kind, release }) => kind === 'started' && release);
  return starts
    .slice(1)
    .flatMap(({ at, release = '' }, i) =>
      release === starts[i]?.release ? [] : happened({ kind: 'upgraded', node: id, release }, at, [id]),
    );
}

function happened(details: IncidentDetails, at: number, seenBy: number[]): Incident {
  return { ...details, from: at, to: at, goes_on: false, cause: unknown, seen_by: seenBy.sort((a, b) => a - b) };
}
