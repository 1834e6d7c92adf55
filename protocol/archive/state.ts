/**
 * What the log says about its archive (R60). It is part of the configuration, so every node knows where history is, and no
 * leader trims what the archive lacks, even one that cannot reach the bucket.
 */

import type { Index, Lamport } from '../epoch.ts';
import { type ByteReader, type ByteWriter, readList, writeList } from '../formats/bytes.ts';

/** A start of the log, in each of the three ways in which readers count. */
export interface Start {
  readonly index: Index;
  /** This may be in the middle of the batch at `index`. */
  readonly firstId: number;
  /** The Lamport time of that batch, or 0 if no stream message precedes it. */
  readonly lamport: Lamport;
}

/** A folder in the bucket that one cluster writes. A rescued or restored cluster has another id, and begins a new timeline. */
export interface Timeline {
  readonly name: string;
  readonly start: Start;
}

/** The ids from `firstId` up to, but not including, `nextId` have no message and never will (R42). */
export interface IdGap {
  readonly firstId: number;
  readonly nextId: number;
  /** The time of the rescue in seconds, or 0 if a restore made the gap to preserve the original ids. */
  readonly wallTime: number;
}

export interface ArchiveState {
  /** Oldest first, and never empty. Each is read only up to the start of the next. */
  readonly timelines: readonly Timeline[];
  /** Nothing before this can be read any more. */
  readonly start: Start;
  /** Every moment of this period stays restorable (R68). 0 keeps everything. */
  readonly seconds: number;
  /** The id gaps after the start. Nodes have trimmed the entries that declared them. */
  readonly gaps: readonly IdGap[];
}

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

// ------------------------------------------------------------------------------------------------------- encoding

const writeStart = (out: ByteWriter, { index, firstId, lamport }: Start): ByteWriter =>
  out.varint(index).varint(firstId).varint(lamport);
const readStart = (from: ByteReader): Start => ({
  index: from.varint(),
  firstId: from.varint(),
  lamport: from.varint(),
});

export function writeArchiveState(out: ByteWriter, { timelines, start, seconds, gaps }: ArchiveState): void {
  writeList(out, timelines, (_, timeline) => writeStart(out.text(timeline.name), timeline.start));
  writeStart(out, start).varint(seconds);
  writeList(out, gaps, (_, { firstId, nextId, wallTime }) => out.varint(firstId).varint(nextId).varint(wallTime));
}

export function readArchiveState(from: ByteReader): ArchiveState {
  const timelines = readList(from, () => ({ name: from.text(64), start: readStart(from) }));
  if (timelines.length === 0 || timelines.some(({ name }) => clusterOfTimeline(name) === null)) from.fail();
  return {
    timelines,
    start: readStart(from),
    seconds: from.varint(),
    gaps: readList(from, () => ({ firstId: from.varint(), nextId: from.varint(), wallTime: from.varint() })),
  };
}
