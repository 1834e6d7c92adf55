/**
 * The chore that writes the dead letters of all groups, without a claim (R90). In a queue, each job's outcome follows as a consequence.
 *
 *   the dying positions in the committed table --> read their messages --> one batch with the letters
 */

import { deadLetterOf, deliveredFieldsOf, maxLetterBytes } from '../groups/deadLetters.ts';
import { expectedBytesOf } from '../groups/delivery.ts';
import { withoutBackoff } from '../groups/failures.ts';
import type { Group } from '../groups/group.ts';
import { buried } from '../groups/leases.ts';
import { deadLettersOf, type Point, type Position } from '../groups/rows.ts';
import { appendIn, type ChorePorts, type Journal, type ReadMessages } from '../streams/journal.ts';
import type { StreamMessage } from '../streams/reading.ts';
import { keptAppend } from '../streams/requests.ts';
import type { StreamRow } from '../streams/rows.ts';
import { all, run, type Task } from '../task.ts';
import { logWithConsequences } from './consequences.ts';
import { jobFieldsOf, jobMemberOf } from './letters.ts';
import { withState } from './marks.ts';
import { attemptsOf, maxAttempts } from './messages.ts';
import { siblingOf } from './names.ts';
import { jobsInStep } from './requests.ts';
import { asOpenJob, jobAt, keepsJobs } from './state.ts';

export const readsAtOnce = 16;
const readBytes = 64 * 1024;
/** Stacks are many times as large as most jobs. They may fill only this share of the stream of letters, so that further jobs can die. */
const shareWithAttempts = 1 / 4;

interface Death {
  readonly position: Position;
  /** It is missing if the leader cannot read the message. */
  readonly letter?: { readonly contents: Buffer; readonly message: Point };
}

/** Writes one batch of letters. The groups share it, so that many deaths in one do not hold up the others. */
export function* recordDeaths(ports: ChorePorts): Task {
  const { committed, sizes } = ports;
  const groups = committed.groups.all.filter(({ dying }) => dying.size > 0);
  const lists = groups.map((group) => ({ group, streams: group.dying.values() }));
  const readings: Task<Death>[] = [];
  const rounds = Math.max(...groups.map(({ dying }) => dying.size));
  // Whatever is read beyond one batch must be read again for the next.
  let expectedBytes = 0;
  const hasRoom = (): boolean => readings.length < jobsInStep(sizes) && expectedBytes < sizes.partBytes;
  for (let round = 0; round < rounds && hasRoom(); round++)
    for (const { group, streams } of lists) {
      const { value: stream } = streams.next();
      if (stream === undefined) continue;
      const row = committed.get(stream);
      expectedBytes += row ? expectedBytesOf(row, 1) : 0;
      readings.push(deathAt(ports, group, group.positionIn(stream)));
    }
  const deaths: Death[] = [];
  for (let bytes = 0; deaths.length < readings.length && bytes < sizes.partBytes; )
    for (const death of yield* all(readings.slice(deaths.length, deaths.length + readsAtOnce), run)) {
      if (bytes < sizes.partBytes) deaths.push(death);
      bytes += death.letter?.contents.length ?? 0;
    }
  yield* ports.write((journal) => {
    for (const death of deaths) bury(journal, death);
  });
}

function* deathAt({ committed, read, limits }: ChorePorts, group: Group, position: Position): Task<Death> {
  const { stream, letter } = position;
  const source = committed.get(stream);
  const record = keepsJobs(group) ? jobAt(committed, position) : undefined;
  const [message] = yield* letter ? read(group.letters.stream, letter.offset - 1, 1) : read(stream, position.offset, 1);
  if (!source || !message || (letter ? message.offset !== letter.offset : message.count !== position.count + 1))
    return { position };
  const [first] = !record ? [] : message.offset === record.first ? [message] : yield* read(record.id, 0, 1);
  if (!record || !first)
    return { position, letter: { message, contents: deadLetterOf(deliveredFieldsOf(message, !!letter), position) } };
  const usedBytes = group.letters.unfinishedBytesIn(committed.named(deadLettersOf(group.row.name)));
  const hasRoom = usedBytes < shareWithAttempts * limits.keptBytes;
  const failed = hasRoom ? yield* lastAttemptsIn(read, committed.named(siblingOf(record.name, 'attempts'))) : [];
  const job = jobMemberOf(source, first, attemptsOf(failed.map(({ value }) => value)));
  return {
    position,
    letter: { message, contents: deadLetterOf(jobFieldsOf(source, message, !!letter, first), position, job) },
  };
}

function* lastAttemptsIn(read: ReadMessages, row: StreamRow | undefined): Task<StreamMessage[]> {
  let messages: StreamMessage[] = [];
  for (let after = row?.cut.offset ?? 0; row && after < row.tail; ) {
    const more = yield* read(row.id, after, readBytes);
    messages = messages.concat(more).slice(-maxAttempts);
    after = more.at(-1)?.offset ?? row.tail;
  }
  return messages;
}

function bury(journal: Journal, death: Death): void {
  const { table, moment, limits } = journal;
  const group = table.groups.get(death.position.group);
  const position = group?.held.get(death.position.stream);
  if (!group || position?.isBackingOff !== 'forLetter') return;
  if (position.count !== death.position.count || position.letter?.offset !== death.position.letter?.offset) return;
  // The message that wakes a large job of a sequence has died. The job takes its place, and gets its letter in the next round.
  const sleeper = keepsJobs(group) ? asOpenJob(table.get(position.stream)) : undefined;
  if (sleeper?.job.line !== undefined && !sleeper.job.copy && !sleeper.job.letter)
    return journal.log({
      kind: 'mark',
      id: sleeper.id,
      job: { ...withState(sleeper.job, 'dying', moment.at), line: undefined },
    });

  const name = deadLettersOf(group.row.name);
  const request = keptAppend(name, { ifMissing: { keep: table.named(name)?.settings.keep ?? true } });
  const { letter } = death;
  const isWritable =
    letter && letter.contents.length <= maxLetterBytes && isStillThere(journal, group, position, letter.message);
  const append =
    isWritable && appendIn({ table, limits, moment: { ...moment, at: moment.at + 1 } }, request, [letter.contents]);
  // A node that claims the stream can read the archive, note a loss, or tell its worker why the letter is refused (R56, R57).
  if (!append) return journal.log({ kind: 'position', position: withoutBackoff(position, moment.now) });
  logWithConsequences(journal, [
    { head: buried(position, letter.message), messages: [] },
    { head: append, messages: [letter.contents] },
  ]);
}

/** A message that has been erased since it was read must not live on in a letter. */
function isStillThere({ table }: Journal, { letters }: Group, { stream, letter }: Position, message: Point): boolean {
  const row = table.get(letter ? letters.stream : stream);
  return row !== undefined && row.cut.count < message.count && (!letter || letters.isReplaying(letter));
}
