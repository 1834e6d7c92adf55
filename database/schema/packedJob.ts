/**
 * Says which streams can be packed jobs, and builds a packed job's stream again (R96). A *plain job* has gone only this way:
 *
 *   waiting --lease--> running --success--> done
 *      \__________________\______cancel___> cancelled
 *
 * Invariant: if `packedJobOf` packs a stream, then `streamOf` builds an equal stream from the result.
 */
import type { Lamport } from '../../protocol/epoch.ts';
import type { FinishLimits } from './finish.ts';
import type { Position } from './groupRows.ts';
import { codeOf, type JobMetadata, plainMetadata } from './jobMetadata.ts';
import type { Stream } from './packing.ts';
import { isUsual, type StreamId, type StreamRow, uncut, usualSettings } from './rows.ts';

export const packedStates = ['waiting', 'running', 'done', 'cancelled'] as const;
export type PackedState = (typeof packedStates)[number];

/** All in which the streams of two plain jobs can differ, besides the last parts of their names. None has a timer or a producer. */
export interface PackedJob {
  /** The prefix of its queue's streams. */
  readonly prefix: string;
  readonly id: StreamId;
  readonly state: PackedState;
  readonly time: number;
  readonly bytes: number;
  /** The offset of the job's message or, once it has ended, of its outcome. */
  readonly tail: Lamport;
  /** While the job runs, the position that has its lease. */
  readonly position: Position | undefined;
  /** Once the job has ended, the limits that it is kept by. */
  readonly keep: FinishLimits | undefined;
}

/** Where a table keeps its packed jobs. A change that returns false has had no effect. */
export interface PackedJobStore {
  packedJob(id: StreamId): PackedJob | undefined;
  addPacked(key: string, packed: PackedJob): boolean;
  putPacked(before: PackedJob, after: PackedJob): boolean;
  removePacked(packed: PackedJob): void;
}

const noPositions: readonly Position[] = [];
const runningCode = codeOf({ state: 'running', since: 1 });

/** The last part of a packed job's name. It is ASCII, so its bytes sort as the name does. */
export function isPackableKey(key: string): boolean {
  for (let i = 0; i < key.length; i++) {
    const code = key.charCodeAt(i);
    if (code > 0x7f || code === slash) return false;
  }
  return key.length > 0;
}
const slash = 0x2f;

export const isPlainMetadata = (metadata: JobMetadata | null | undefined, state: PackedState): boolean =>
  metadata === plainMetadata(state) || (metadata?.state === state && codeOf(metadata) === codeOf(plainMetadata(state)));

export const isUsualKept = (settings: StreamRow['settings']): boolean =>
  settings === usualSettings.kept || (settings.keep && isUsual(settings));

// A packed job stores each field of its row, or needs it to have its usual value. A new field does not compile until it is listed here.
({
  id: 'stored',
  name: 'stored',
  time: 'stored',
  tail: 'stored',
  count: 'stored',
  bytes: 'stored',
  finish: 'stored',
  job: 'stored',
  first: 'usual',
  settledBytes: 'usual',
  usedAt: 'usual',
  copy: 'usual',
  cut: 'usual',
  seq: 'usual',
  isClosed: 'usual',
  isDeleted: 'usual',
  settings: 'usual',
}) satisfies Record<keyof StreamRow, 'stored' | 'usual'>;

const hasNothingRare = (row: StreamRow): boolean =>
  row.first === row.id + 1 &&
  row.settledBytes === 0 &&
  row.usedAt === 0 &&
  row.copy === null &&
  row.cut.count === 0 &&
  row.cut.offset === 0 &&
  row.seq === null &&
  !row.isClosed &&
  !row.isDeleted &&
  isUsualKept(row.settings);

/** Returns undefined unless the stream is the record of a plain job. */
export function packedJobOf(prefix: string, { row, positions }: Stream): PackedJob | undefined {
  const { id, job, time, bytes, tail, count, finish } = row;
  if (!job || !hasNothingRare(row)) return undefined;
  const { state } = job;
  if (state === 'done' || state === 'cancelled') {
    const endsWithOutcome = count === 2 && finish?.count === 2 && finish.offset === tail && finish.at === tail;
    const isPlain = endsWithOutcome && positions.length === 0 && isPlainMetadata(job, state);
    return isPlain ? { prefix, id, state, time, bytes, tail, position: undefined, keep: finish } : undefined;
  }
  if (count !== 1 || tail !== row.first || finish) return undefined;
  const [position] = positions;
  const isPlain =
    state === 'running'
      ? positions.length === 1 && codeOf(job) === runningCode && job.since === position?.lease?.number
      : positions.length === 0 && isPlainMetadata(job, 'waiting');
  return isPlain
    ? { prefix, id, state: state as PackedState, time, bytes, tail, position, keep: undefined }
    : undefined;
}

export const streamOf = (name: string, packed: PackedJob): Stream => ({
  row: rowOf(name, packed),
  positions: packed.position ? [packed.position] : noPositions,
});

export function rowOf(name: string, { id, state, time, bytes, tail, position, keep }: PackedJob): StreamRow {
  return {
    id,
    name,
    time,
    first: id + 1,
    tail,
    count: keep ? 2 : 1,
    bytes,
    settledBytes: 0,
    settings: usualSettings.kept,
    usedAt: 0,
    copy: null,
    cut: uncut,
    seq: null,
    finish: keep
      ? { offset: tail, count: 2, at: tail, keepSeconds: keep.keepSeconds, keepStreams: keep.keepStreams }
      : null,
    job: position ? { state, since: position.lease?.number } : plainMetadata(state),
    isClosed: false,
    isDeleted: false,
  };
}
