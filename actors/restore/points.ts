/** Restore points. A point is a boundary between two batches, and restoring it takes the log from the start agreed there (R69). */

import type { Boundary } from '../../database/reading/archiveObject.ts';
import type { Index } from '../../protocol/epoch.ts';
import { ArchiveError, type Task } from '../archive/tasks.ts';
import { type Found, TimelineReader } from './timelineReader.ts';
import { orDamage, type Source } from './timelines.ts';

/** A restore stops before the first batch that has this id or timestamp, or a later one. */
export type Before = { readonly id: number } | { readonly seconds: number };

/** The archive or the folder does not allow what was asked. The message says what to do instead. */
export class RestoreRefused extends ArchiveError {
  constructor(message: string) {
    super('conflict', message);
  }
}

/** The point cannot be restored, but a nearby one can. The message is a sentence that `instead` completes. */
export class PointRefused extends ArchiveError {
  /** One or more ways to ask for the nearby point. */
  readonly instead: readonly Before[];

  constructor(kind: ArchiveError['kind'], message: string, instead: readonly Before[]) {
    super(kind, message);
    this.instead = instead;
  }
}

export const startAt = ({ configuration }: Boundary): Index => configuration?.start.index ?? 1;

/** The id of the last message before the point, or 0 if there is none. */
export function lastIdAt({ nextId, configuration }: Boundary): number {
  const gaps = configuration ? [...(configuration.archive?.gaps ?? []), configuration.gap] : [];
  return gaps.reduceRight((id, gap) => (id === gap.nextId ? gap.firstId : id), nextId) - 1;
}

const hasStart = ({ oldest, basesAsOf }: TimelineReader, point: Boundary): boolean =>
  startAt(point) >= oldest.firstIndex && point.index >= Math.max(oldest.firstIndex, basesAsOf);

/** Before its `asOf`, a compacted batch lacks the messages of streams that were deleted later (R135). */
const isRestorable = (reader: TimelineReader, point: Boundary): boolean =>
  hasStart(reader, point) && point.index >= point.asOf;

function seekBefore(reader: TimelineReader, before: Before | null): Task<Found> {
  if (!before) return reader.seek(() => false);
  return reader.seek(({ nextId, seconds }) => ('id' in before ? nextId > before.id : seconds >= before.seconds));
}

const notCaughtUp = 'the log was compacted before it was archived, and the upload has not caught up with that yet';

/** The point from which on every point can be restored. */
export function* earliestPoint(reader: TimelineReader): Task<Boundary> {
  const { oldest, end } = reader;
  const { next, fault } = yield* reader.seek((point) => hasStart(reader, point) && point.index >= end.asOf);
  if (next) return next;
  const why = end.index < end.asOf ? notCaughtUp : 'it lacks the start of the log';
  throw fault ?? new RestoreRefused(`no point of the timeline ${oldest.timeline} can be restored: ${why}`);
}

/** The time of the oldest write in a timeline, in seconds. It is 0 if there is none, or if damage hides it. */
export function* firstWriteOf(source: Source, timeline: string): Task<number> {
  const reader = yield* orDamage(TimelineReader.open(source, timeline));
  if (reader instanceof ArchiveError) return 0;
  const found = yield* orDamage(reader.seek(({ seconds }) => seconds > 0));
  return found instanceof ArchiveError ? 0 : (found.next?.seconds ?? 0);
}

/** Messages in streams have no ids. In a log that has no others, an id cannot tell one point from another. */
export const hasIds = (point: Boundary): boolean => lastIdAt(point) > 0;

const millisecondAfter = ({ seconds }: Boundary): number => (Math.round(seconds * 1000) + 1) / 1000;

/** The earliest id, and the earliest whole millisecond, with which a restore includes this point. `end` is the timeline's end. */
export const justAfter = (point: Boundary, end: Boundary): Before[] => [
  ...(hasIds(end) ? [{ id: point.nextId }] : []),
  ...(point.seconds > 0 ? [{ seconds: millisecondAfter(point) }] : []),
];

/** Whether damage ended the search short of what was asked for. The millisecond of the last readable write counts as reached. */
function fallsShort({ last, fault }: Found, before: Before | null): boolean {
  if (!fault) return false;
  if (!before) return true;
  return 'id' in before ? before.id > last.nextId : before.seconds > millisecondAfter(last);
}

/** Adds to the error how to restore what precedes the damage. `soundTo` is the last entry that could be read. */
export function* withAdvice(reader: TimelineReader, damage: ArchiveError, soundTo: Index): Task<ArchiveError> {
  const sound = yield* orDamage(reader.seek(({ index }) => index > soundTo));
  if (!(sound instanceof ArchiveError)) {
    // Stopping just after the last sound batch loses nothing. But that is too late if what follows has no id, or the same time.
    const earlier = { seconds: Math.floor(sound.last.seconds * 1000) / 1000 };
    for (const before of [...justAfter(sound.last, reader.end), earlier]) {
      const found = yield* seekBefore(reader, before);
      if (found.last.index <= soundTo && isRestorable(reader, found.last) && !fallsShort(found, before))
        return new PointRefused(damage.kind, `${damage.message}. To restore what precedes it, use`, [before]);
    }
  }
  return new ArchiveError(damage.kind, `${damage.message}. Nothing before it can be restored from this timeline`);
}

/** The result has a `fault` only if the point that was asked for lies right before the damage. */
export function* findPoint(reader: TimelineReader, before: Before | null): Task<Found> {
  const found = yield* seekBefore(reader, before);
  const { last, next, fault } = found;
  if (fault && fallsShort(found, before)) throw yield* withAdvice(reader, fault, last.index);
  if (before && 'id' in before && before.id > last.nextId && before.id > lastIdAt(next ?? last))
    throw new RestoreRefused(
      `no message in this timeline has the id ${before.id}. A number is always an id, so write a time as ` +
        '2026-03-01T15:00:00Z. To restore everything, leave out --before',
    );
  if (isRestorable(reader, last)) return found;
  const why = hasStart(reader, last)
    ? 'that part of the log was compacted before it was archived, and lacks streams that were deleted later'
    : 'this timeline does not reach back that far';
  const message = `${why}. The earliest point to restore is`;
  throw new PointRefused('conflict', message, justAfter(yield* earliestPoint(reader), reader.end));
}
