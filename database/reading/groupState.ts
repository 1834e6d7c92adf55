/** Queries of a consumer group's dead letters and failing streams. Pure. */

import type { Lamport } from '../../protocol/epoch.ts';
import { deadLettersOf, isInChosenWait, type Position } from '../schema/groupRows.ts';
import type { StreamRow } from '../schema/rows.ts';
import type { Group } from '../table/groups/group.ts';
import type { StreamTable } from '../table/table.ts';

/** A message that has failed or crashed this often has met more than a hiccup. */
const repeatedFailures = 2;

/** Finds the row of the stream `dead/GROUP`. Returns undefined if it does not exist or has been deleted. */
export function findDeadLetterRow(table: Pick<StreamTable, 'named'>, { row }: Group): StreamRow | undefined {
  const dead = table.named(deadLettersOf(row.name));
  return dead?.isDeleted ? undefined : dead;
}

/** The number of dead letters and notes of lost messages that have been neither replayed nor discarded. */
export function countOpenLetters(table: Pick<StreamTable, 'named'>, group: Group): number {
  return group.letters.countOpenIn(findDeadLetterRow(table, group));
}

/** The offsets of the letters that are replayed under the leases of `dead/GROUP`, because their own stream was gone. */
export const findOrphanedLetters = ({ letters }: Group): Lamport[] =>
  [...(letters.waiting.get(letters.stream) ?? [])].map(({ offset }) => offset);

/** A dying position is held like a back-off, but it waits for its dead letter, and gets no further try. */
export const isDying = ({ isBackingOff }: Position): boolean => isBackingOff === 'forLetter';
export const waitsForRetry = (position: Position): boolean => !!position.isBackingOff && !isDying(position);

/** The number of streams whose next message keeps failing. */
export function countFailingStreams({ held }: Group): number {
  let count = 0;
  for (const position of held.values()) {
    const { failures, unchargedCrashes, isPaused } = position;
    if (failures + unchargedCrashes >= repeatedFailures && !isPaused && !isInChosenWait(position)) count++;
  }
  return count;
}
