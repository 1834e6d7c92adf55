/** Restore points. A point is a boundary between two batches, and restoring it takes the log from the start agreed there (R69). */
import { ArchiveError, type Task } from '../archive/tasks.ts';
import type { Boundary } from '../protocol/archive/object.ts';
import type { Index } from '../protocol/epoch.ts';
import type { Found, TimelineReader } from './timelineReader.ts';
import { orDamage } from './timelines.ts';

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

const isRestorable = ({ oldest }: TimelineReader, point: Boundary): boolean =>
  startAt(point) >= oldest.firstIndex && point.index >= oldest.firstIndex;

function seekBefore(reader: TimelineReader, before: Before | null): Task<Found> {
  if (!before) return reader.seek(() => false);
  return reader.seek(({ nextId, seconds }) => ('id' in before ? nextId > before.id : seconds >= before.seconds));
}

export function* earliestPoint(reader: TimelineReader): Task<Boundary> {
  const { next, fault } = yield* reader.seek((point) => isRestorable(reader, point));
  if (next) return next;
  const { timeline } = reader.oldest;
  throw (
    fault ?? new RestoreRefused(`no point of the timeline ${timeline} can be restored: it lacks the start of the log`)
  );
}

/** The earliest id, and the earliest whole millisecond, with which a restore includes this point. */
export const justAfter = ({ nextId: id, seconds }: Boundary): Before[] =>
  seconds > 0 ? [{ id }, { seconds: (Math.round(seconds * 1000) + 1) / 1000 }] : [{ id }];

/** Adds to the error how to restore what precedes the damage. `soundTo` is the last entry that could be read. */
export function* withAdvice(reader: TimelineReader, damage: ArchiveError, soundTo: Index): Task<ArchiveError> {
  const found = yield* orDamage(reader.seek(({ index }) => index > soundTo));
  if (!(found instanceof ArchiveError)) {
    // An id loses nothing before the damage. But if only stream messages follow, it would stop too late.
    const { nextId: id, seconds } = found.last;
    for (const before of [{ id }, { seconds: Math.floor(seconds * 1000) / 1000 }]) {
      const { last } = yield* seekBefore(reader, before);
      if (last.index <= soundTo && isRestorable(reader, last))
        return new PointRefused(damage.kind, `${damage.message}. To restore what precedes it, use`, [before]);
    }
  }
  return new ArchiveError(damage.kind, `${damage.message}. Nothing before it can be restored from this timeline`);
}

/** The result has a `fault` only if the point was asked for by id, and all earlier ids precede the damage. */
export function* findPoint(reader: TimelineReader, before: Before | null): Task<Found> {
  const found = yield* seekBefore(reader, before);
  const { last, fault } = found;
  if (fault && !(before && 'id' in before && last.nextId >= before.id))
    throw yield* withAdvice(reader, fault, last.index);
  if (isRestorable(reader, last)) return found;
  const message = 'this timeline does not reach back that far. The earliest point to restore is';
  throw new PointRefused('conflict', message, justAfter(yield* earliestPoint(reader)));
}
