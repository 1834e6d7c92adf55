/** Takes over a replay that the sweep has found without an open job, in a backup or in a log from before format 8 (R93). */
import type { JobRow } from '../../../reading/jobState.ts';
import type { Point } from '../../../schema/groupRows.ts';
import { noStream } from '../../../schema/letters.ts';
import type { DeadJob } from '../letters.ts';
import type { JobLifecycle } from '../lifecycle.ts';
import { recreateRecord, reopen } from '../replay.ts';

/**
 * Such a letter can wait without a record, in the record of a newer job, or in the stream of dead letters. Returns false if it must be
 * moved, but a worker has it now.
 */
export function adoptReplay(lifecycle: JobLifecycle, known: JobRow | undefined, letter: Point, dead: DeadJob): boolean {
  const { table, group } = lifecycle;
  const position = group.positionIn(group.letters.taken.get(letter.count)?.waitsIn ?? noStream);
  const hasItsTurn = position.letter?.offset === letter.offset;
  const isInPlace = known && position.stream === (dead.line ? table.named(dead.line)?.id : known.id);
  if (hasItsTurn && position.lease && !isInPlace) return false;
  const record = known ?? recreateRecord(lifecycle, dead);
  if (!record) return true;
  const taken = reopen(lifecycle, record, dead.line, letter);
  if (taken.waitsIn !== position.stream) {
    lifecycle.takeLetters([taken]);
    if (hasItsTurn) lifecycle.reset(position);
  }
  lifecycle.restate(record.id);
  return true;
}
