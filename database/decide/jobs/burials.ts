/**
 * Logs the dead letters that the leader has built, and in a queue, the outcomes of their jobs (R90, R91).
 *
 * A death is *plain* if its job is the only message in its record, and is no replay. Plain deaths in a row share one append of letters, and
 * need no position, because the outcome finishes the record (R86). Any other death is a write of its own, as a worker would make it.
 */

import { deadOutcome } from '../../reading/jobMessages.ts';
import { asOpenJob, type JobRow, jobAt, keepsJobs, timerOf } from '../../reading/jobState.ts';
import { deadLettersOf, type Point, type Position } from '../../schema/groupRows.ts';
import { withState } from '../../schema/jobMetadata.ts';
import type { AppendOperation } from '../../schema/operations.ts';
import { keptAppend } from '../../schema/requests.ts';
import type { StreamRow } from '../../schema/rows.ts';
import { withoutBackoff } from '../../table/groups/failures.ts';
import type { Group } from '../../table/groups/group.ts';
import { maxLetterBytes } from '../groups/deadLetters.ts';
import { buried } from '../groups/leases.ts';
import { appendIn, type Journal } from '../streams/journal.ts';
import { logWithFollowUps } from './followUps.ts';
import { JobLifecycle } from './lifecycle.ts';

/** Whoever reads one letter, as a replay does, must read all that share its append. */
const maxSharedBytes = 8 * 1024;

interface NewLetter {
  readonly contents: Buffer;
  /** The message that has died. */
  readonly message: Point;
}

export interface Death {
  readonly position: Position;
  /** It is missing if the leader cannot read the message. */
  readonly letter?: NewLetter;
}

interface PlainDeath extends Required<Death> {
  readonly group: Group;
  readonly record: JobRow;
}

/** The letters of each group keep their order. */
export function buryAll(journal: Journal, deaths: readonly Death[]): void {
  const run: PlainDeath[] = [];
  for (const death of deaths.toSorted((a, b) => a.position.group - b.position.group)) {
    const plain = asPlain(journal, death);
    if (!plain || !canJoin(run, plain)) buryTogether(journal, run.splice(0));
    if (plain) run.push(plain);
    else bury(journal, death);
  }
  buryTogether(journal, run);
}

/** The position of a death as it is now, unless somebody has moved or revived that since its message was read. */
function stillDying(group: Group | undefined, { stream, count, letter }: Position): Position | undefined {
  const position = group?.held.get(stream);
  const isSame = position?.count === count && position.letter?.offset === letter?.offset;
  return isSame && position.isBackingOff === 'forLetter' ? position : undefined;
}

function asPlain(journal: Journal, death: Death): PlainDeath | undefined {
  const { table } = journal;
  const { letter } = death;
  const group = table.groups.get(death.position.group);
  const position = stillDying(group, death.position);
  if (!keepsJobs(group) || !position || position.letter || !letter || letter.contents.length > maxSharedBytes)
    return undefined;
  const record = jobAt(table, position);
  if (record?.id !== position.stream || record.count !== 1 || timerOf(table, record)) return undefined;
  return isStillThere(journal, group, position, letter.message) ? { position, letter, group, record } : undefined;
}

const canJoin = (run: readonly PlainDeath[], { group, letter }: PlainDeath): boolean =>
  run[0]?.group === group &&
  run.reduce((bytes, other) => bytes + other.letter.contents.length, letter.contents.length) <= maxSharedBytes;

function buryTogether(journal: Journal, deaths: readonly PlainDeath[]): void {
  const group = deaths[0]?.group;
  if (!group) return;
  const messages = deaths.map(({ letter }) => letter.contents);
  const head = appendOfLetters(journal, group, messages, journal.moment.at);
  if (!head) {
    // Some of the letters may still fit.
    for (const death of deaths) bury(journal, death);
    return;
  }
  logWithFollowUps(journal, [{ head, messages }]);
  const { tail, count } = journal.table.get(head.id) as StreamRow;
  const lifecycle = new JobLifecycle(journal, group);
  for (const [i, { position, letter, record }] of deaths.entries()) {
    const later = deaths.length - 1 - i;
    const place = { offset: tail - later, count: count - later };
    lifecycle.end(record, 'dead', deadOutcome(position, place), place);
    // The record has refused the outcome, for example because somebody has closed it.
    if (group.dying.has(record.id)) journal.log(buried(position, letter.message));
  }
}

function bury(journal: Journal, death: Death): void {
  const { table, moment } = journal;
  const group = table.groups.get(death.position.group);
  const position = stillDying(group, death.position);
  if (!group || !position) return;
  // The message that wakes a large job of a sequence has died. The job takes its place, and gets its letter in the next round.
  const sleeper = keepsJobs(group) ? asOpenJob(table.get(position.stream)) : undefined;
  if (sleeper?.job.line !== undefined && !sleeper.job.copy && !sleeper.job.letter)
    return journal.log({
      kind: 'mark',
      id: sleeper.id,
      job: { ...withState(sleeper.job, 'dying', moment.at), line: undefined },
    });

  const { letter } = death;
  const isWritable =
    letter && letter.contents.length <= maxLetterBytes && isStillThere(journal, group, position, letter.message);
  const append = isWritable && appendOfLetters(journal, group, [letter.contents], moment.at + 1);
  // A node that claims the stream can read the archive, note a loss, or report to its worker why the letter is refused (R56, R57).
  if (!append) return journal.log({ kind: 'position', position: withoutBackoff(position, moment.now) });
  logWithFollowUps(journal, [
    { head: buried(position, letter.message), messages: [] },
    { head: append, messages: [letter.contents] },
  ]);
}

function appendOfLetters(
  { table, limits, moment }: Journal,
  group: Group,
  letters: readonly Buffer[],
  at: number,
): AppendOperation | undefined {
  const name = deadLettersOf(group.row.name);
  const request = keptAppend(name, { ifMissing: { keep: table.named(name)?.settings.keep ?? true } });
  return appendIn({ table, limits, moment: { ...moment, at } }, request, letters);
}

/** A message that has been erased since it was read must not live on in a letter. */
function isStillThere({ table }: Journal, { letters }: Group, { stream, letter }: Position, message: Point): boolean {
  const row = table.get(letter ? letters.stream : stream);
  return row !== undefined && row.cut.count < message.count && (!letter || letters.isReplaying(letter));
}
