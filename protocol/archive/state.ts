/**
 * What the log says about its archive (R60). It is part of the configuration, so every node knows where history is, and no
 * leader trims what the archive lacks, even one that cannot reach the bucket.
 */

import type { Index } from '../epoch.ts';
import { checked, list, struct, text, type ValueOf, varint } from '../formats/layouts.ts';

/** A start of the log, in each of the three ways in which readers count. */
const startLayout = struct({
  index: varint,
  /** This may be in the middle of the batch at `index`. */
  firstId: varint,
  /** The Lamport time of that batch, or 0 if no stream message precedes it. */
  lamport: varint,
});
export type Start = ValueOf<typeof startLayout>;

const timelineNameLayout = checked(text(64), (name) => clusterOfTimeline(name) !== null);

/** A folder in the bucket that one cluster writes. A rescued or restored cluster has another id, and begins a new timeline. */
const timelineLayout = struct({ name: timelineNameLayout, start: startLayout });
export type Timeline = ValueOf<typeof timelineLayout>;

/** The ids from `firstId` up to, but not including, `nextId` have no message and never will (R42). */
const gapLayout = struct({
  firstId: varint,
  nextId: varint,
  /** The time of the rescue in seconds, or 0 if a restore made the gap to preserve the original ids. */
  wallTime: varint,
});
export type IdGap = ValueOf<typeof gapLayout>;

export const archiveLayout = struct({
  /** Oldest first, and never empty. Each is read only up to the start of the next. */
  timelines: checked(list(timelineLayout), ({ length }) => length > 0),
  /** Nothing before this can be read any more. */
  start: startLayout,
  /** Every moment of this period stays restorable (R68). 0 keeps everything. */
  seconds: varint,
  /** The id gaps after the start. Nodes have trimmed the entries that declared them. */
  gaps: list(gapLayout),
});
export type ArchiveState = ValueOf<typeof archiveLayout>;

export const newestTimeline = ({ timelines }: ArchiveState): Timeline => timelines.at(-1) as Timeline;

export const timelineName = (clusterId: string, suffix: string): string => `${clusterId}-${suffix}`;
const timelinePattern = /^([0-9a-f]{16}(?:\.[0-9a-f]{8})?)-[0-9a-f]{8}$/;
/** The id of the cluster that writes this timeline, or null if the name is not that of a timeline. */
export const clusterOfTimeline = (name: string): string | null => timelinePattern.exec(name)?.[1] ?? null;

/** The new timeline repeats the log from its start, so it replaces timelines that have nothing earlier. */
export function withTimeline(archive: ArchiveState | null, timeline: Timeline): ArchiveState {
  if (!archive) return { timelines: [timeline], start: timeline.start, seconds: 0, gaps: [] };
  const earlier = archive.timelines.filter(({ start }) => start.index < timeline.start.index);
  return { ...archive, timelines: [...earlier, timeline] };
}

export function withStart(archive: ArchiveState, start: Start): ArchiveState {
  const { timelines } = archive;
  const isNeeded = (_: Timeline, i: number): boolean => {
    const next = timelines[i + 1]?.start;
    return !next || next.index > start.index || next.firstId > start.firstId;
  };
  return { ...archive, start, timelines: timelines.filter(isNeeded) };
}

export function withGaps(archive: ArchiveState, more: readonly IdGap[]): ArchiveState {
  const byEnd = new Map([...archive.gaps, ...more].map((gap) => [gap.nextId, gap]));
  const gaps = [...byEnd.values()].filter(({ nextId }) => nextId > archive.start.firstId);
  return { ...archive, gaps: gaps.sort((a, b) => a.nextId - b.nextId) };
}

/** How far the chunks of a timeline are known to reach. Deltas do not count (R64). */
export interface ArchivedTo {
  readonly timeline: string;
  readonly index: Index;
  readonly nextId: number;
}
/** The requested start of the log: a message id, or the first index of a batch. */
export type TrimTarget = { readonly id: number } | { readonly index: Index };
/** Whether the chunks hold everything up to and including the batch at which the log would start. */
export const covers = ({ index, nextId }: Omit<ArchivedTo, 'timeline'>, target: TrimTarget): boolean =>
  'id' in target ? nextId > target.id : index >= target.index;
