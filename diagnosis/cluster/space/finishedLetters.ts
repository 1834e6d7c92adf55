/** Finds the dead letters that were discarded or replayed. They are neither kept data nor garbage, so no other advice names them. Pure. */

import type { StreamsView } from '../../../actors/facade.ts';
import type { FinishedLetters } from '../../../api/spaceShapes.ts';

export const cleanCommandOf = (group: string): string => `group ${group} --clean`;

/** Returns those of the group that has the most, among the streams that the caller may read. The leader measures them (R74). */
export function largestFinishedLetters(
  table: StreamsView['table'],
  mayRead: (stream: string) => boolean,
): FinishedLetters | undefined {
  let largest: FinishedLetters | undefined;
  for (const { row, letters } of table.groups.shortlists.get('withLetters')) {
    const dead = table.get(letters.stream);
    if (dead && !dead.isDeleted && dead.settledBytes > (largest?.bytes ?? 0) && mayRead(dead.name))
      largest = { stream: dead.name, bytes: dead.settledBytes, command: cleanCommandOf(row.name) };
  }
  return largest;
}
