/**
 * Reconstructs the leader terms, which the diagram shows as colored bands. It uses both the trace and the nodes' own event lists,
 * which reach further back.
 *
 * A term ends where its node reports that it did. Without such a report, it ends at the node's last sign of life if the node has
 * restarted or no longer leads.
 *
 * So a term here is what one node believed, and the terms of a deposed leader and its successor can overlap. The incidents ask another
 * question, namely which leader a majority heard, and their terms never overlap (diagnosis/incidents/leaderTerms.ts).
 */
import type { EventView } from '../../actors/observation.ts';
import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { Traced } from './record.ts';

/** A moment that is not in the trace: an entry of a node's event list, or a sign of life. */
export interface UntracedMoment {
  readonly node: NodeId;
  readonly lamport: number;
  readonly wallMs: number;
}
export type Moment = Traced | UntracedMoment;

/** A leader term, between two moments of one node. A null `from` means before the record begins; a null `to` means until now. */
export interface LeaderTerm {
  readonly node: NodeId;
  readonly from: Moment | null;
  readonly to: Moment | null;
  readonly epoch: Epoch | null;
}

/** What we know about a node apart from its trace. */
export interface NodeReports {
  readonly history: readonly EventView[];
  /** The newest sign of life. */
  readonly heard: Omit<UntracedMoment, 'node'> | null;
}
export const noReports: NodeReports = { history: [], heard: null };

const begins = new Set(['leads']);
/** A leader that is transferring leadership still leads, so 'hands over' does not end a term. */
const ends = new Set(['steps down', 'follows', 'campaigns', 'failed']);
/** Only a leader reports these events. */
const leaderOnlyEvents = new Set(['hands over', 'handover failed', 'steps down']);

/** `leader` is the current leader, if known. If it has no recorded election, it is taken to have led all along. */
export function leaderTermsOf(
  lanes: ReadonlyMap<NodeId, readonly Traced[]>,
  leader: NodeId | null,
  known: ReadonlyMap<NodeId, NodeReports> = new Map(),
): readonly LeaderTerm[] {
  return [...new Set([...lanes.keys(), ...known.keys()])].flatMap((node) =>
    termsOfOne(node, lanes.get(node) ?? [], known.get(node) ?? noReports, node === leader),
  );
}

/** One entry of a node's merged history. `what` is null for sends and receives. */
interface TimelineEntry {
  readonly what: string | null;
  readonly epoch: Epoch | undefined;
  readonly moment: Moment;
  /** Whether this is the first entry after a restart. */
  readonly isBirth: boolean;
}

/** Merges a node's trace with the entries of its event list that are not, or no longer, in the trace. */
export function mergeTimeline(
  node: NodeId,
  events: readonly Traced[],
  history: readonly EventView[],
): readonly TimelineEntry[] {
  const traced = events.map((event, i): TimelineEntry => {
    const { kind, what, epoch, boot } = event;
    const isBirth = i > 0 && events[i - 1]?.boot !== boot;
    return { what: kind === 'local' ? what : null, epoch, moment: event, isBirth };
  });
  const keyOf = ({ what, moment }: TimelineEntry): string => `${what} ${moment.wallMs} ${moment.lamport}`;
  const recorded = new Set(traced.filter(({ what }) => what !== null).map(keyOf));
  const untraced = history
    .map(({ event, epoch, lamport, wallMs }): TimelineEntry => {
      return { what: event, epoch, moment: { node, lamport, wallMs }, isBirth: event === 'started' };
    })
    .filter((one) => !recorded.has(keyOf(one)));
  const all: TimelineEntry[] = [];
  let next = 0;
  for (const one of traced) {
    const before = next;
    while (next < untraced.length && (untraced[next] as TimelineEntry).moment.wallMs <= one.moment.wallMs) next++;
    const between = untraced.slice(before, next);
    // Count a restart only once, even if both sources show it.
    all.push(...between, one.isBirth && between.some(({ isBirth }) => isBirth) ? { ...one, isBirth: false } : one);
  }
  return [...all, ...untraced.slice(next)];
}

/**
 * Where the run before this restart ended. A node rejoins with the Lamport time that its log had reached, so the previous run got
 * at least that far, even if the page did not see it.
 */
export function endOfLife(timeline: readonly TimelineEntry[], birth: number): Moment | null {
  const last = timeline[birth - 1]?.moment;
  if (last === undefined) return null;
  const { node, wallMs } = last;
  const reached = timeline.slice(birth).find(({ what }) => what === 'joined')?.moment.lamport ?? 0;
  return reached > last.lamport ? { node, wallMs, lamport: reached } : last;
}

function termsOfOne(
  node: NodeId,
  events: readonly Traced[],
  { history, heard }: NodeReports,
  leadsNow: boolean,
): readonly LeaderTerm[] {
  const all = mergeTimeline(node, events, history);
  const terms: LeaderTerm[] = [];
  let from: TimelineEntry | null = null;
  let leads = false;
  let hasReportedRole = false;
  const end = (to: Moment | null, epoch?: Epoch): void => {
    terms.push({ node, from: from?.moment ?? null, to, epoch: from?.epoch ?? epoch ?? null });
    [from, leads] = [null, false];
  };
  for (const [i, one] of all.entries()) {
    const { what, epoch, moment, isBirth } = one;
    if (leads && isBirth) end(endOfLife(all, i));
    if (what === null) continue;
    if (begins.has(what)) {
      if (leads) end(moment);
      [from, leads, hasReportedRole] = [one, true, true];
    } else if (ends.has(what)) {
      // If only a leader reports this event, the node has led since before the record begins.
      if (leads || (!hasReportedRole && leaderOnlyEvents.has(what))) end(moment, epoch);
      hasReportedRole = true;
    } else if (!hasReportedRole && leaderOnlyEvents.has(what)) [leads, hasReportedRole] = [true, true];
  }
  // The node no longer leads but never said so, so its term ends at its last sign of life.
  if (leads && !leadsNow) end(lastHeard(all.at(-1)?.moment, heard && { node, ...heard }));
  else if (leads || (!hasReportedRole && leadsNow)) end(null);
  return terms;
}

export const lastHeard = (lastEntry: Moment | undefined, heard: UntracedMoment | null): Moment | null =>
  lastEntry === undefined || (heard !== null && heard.wallMs > lastEntry.wallMs) ? heard : lastEntry;
