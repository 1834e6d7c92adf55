/**
 * Gives each dead job of a queue an id that no other has, and finds the job by that id after its cleanup (R91).
 *
 * Several letters can have the same id, and once their records are gone, the table cannot tell. The id then belongs to the newest letter,
 * even if that is finished, so that it never passes back to an older one. A node reads each letter once to find that out.
 */

import { isError, type StreamsFacade } from '../../actors/facade.ts';
import { orThrow } from '../../api/errors.ts';
import { recordToFind } from '../../api/jobs.ts';
import { type DeadJob, deadJobIn, withSpareRecord } from '../../database/decide/jobs/letters.ts';
import { asListed, recordOfLetter } from '../../database/decide/jobs/replay.ts';
import { findRecordName } from '../../database/decide/jobs/spentLetters.ts';
import { countOpenLetters, findDeadLetterRow } from '../../database/reading/groupState.ts';
import { textOf } from '../../database/reading/jobMessages.ts';
import type { JobRow } from '../../database/reading/jobState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { noReason, type Point } from '../../database/schema/groupRows.ts';
import { keyOf, streamOf } from '../../database/schema/jobNames.ts';
import type { ChosenLetter } from '../../database/schema/jobRequests.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { parsed } from '../../protocol/formats/json.ts';
import { SkippingReader } from '../streams/reader.ts';
import { noSuchJob } from './access.ts';
import type { Queue } from './calls.ts';
import { lastOf, recordNamed } from './snapshots.ts';

const readBytes = 256 * 1024;
export const noContents: Buffer = Buffer.alloc(0);

interface LetterIndex {
  /** The newest letter for the name of each record and each spare record, in ascending order. */
  readonly newest: Map<string, Point>;
  readUpTo: Lamport;
}

const indexes = new WeakMap<Group, LetterIndex>();

export interface FoundDeadJob {
  readonly stored: DeadJob;
  readonly listed: DeadJob;
  readonly record: JobRow | undefined;
  readonly letter: Lamport;
}

/** Returns undefined if the letter is not open, or is not that of a job. */
export async function findDeadJob(
  streams: StreamsFacade,
  queue: Pick<Queue, 'view' | 'group'>,
  letter: Pick<StreamMessage, 'offset' | 'count' | 'value'>,
): Promise<FoundDeadJob | undefined> {
  const { view, group } = queue;
  const stored = group.letters.isOpen(letter.count) ? deadJobIn(group.row.name, letter.value) : undefined;
  if (!stored) return undefined;
  const record = recordOfLetter(view.table, stored, letter);
  const newest = record ? undefined : (await updateIndex(streams, queue)).get(stored.record);
  const listed = asListed(view.table, stored, record, (newest?.offset ?? 0) > letter.offset);
  return { stored, record, listed, letter: letter.offset };
}

/** The newer job may have been cleaned up since this one was listed under its spare id, so that id stays valid. */
export const idsOf = ({ listed }: FoundDeadJob): readonly string[] => [listed.id, keyOf(listed.spareRecord)];

/** The error in a letter or an outcome. */
export const errorOfDead = ({ error }: Pick<DeadJob, 'error'>): string => textOf(parsed(error)) ?? noReason;

export async function findDeadJobById(
  streams: StreamsFacade,
  queue: Queue,
  id: string,
): Promise<FoundDeadJob | undefined> {
  const { view, group } = queue;
  if (countOpenLetters(view.table, group) === 0) return undefined;
  const offset = (await updateIndex(streams, queue)).get(recordToFind(group.row.name, id))?.offset;
  const [letter] = offset ? await lastOf(streams, view, findDeadLetterRow(view.table, group), 1, offset) : [];
  const found = letter && (await findDeadJob(streams, queue, letter));
  return found && idsOf(found).includes(id) ? found : undefined;
}

/** A replay may create a job's record while its letter is being looked for. */
export function hasRecordNow(streams: StreamsFacade, { group }: Queue, id: string): boolean {
  const view = streams.view();
  return !isError(view) && recordNamed({ view, group }, recordToFind(group.row.name, id)) !== undefined;
}

/** For an id without a record. Throws unless it is that of a dead job. If it returns undefined, the id has got a record meanwhile. */
export async function requireDeadJob(
  streams: StreamsFacade,
  queue: Queue,
  id: string,
): Promise<FoundDeadJob | undefined> {
  const found = await findDeadJobById(streams, queue, id);
  if (found || hasRecordNow(streams, queue, id)) return found;
  throw noSuchJob(queue.group.row.name, id);
}

/** The letters of the dead jobs whose ids may begin like this, in ascending order. */
export async function findLettersByPrefix(streams: StreamsFacade, queue: Queue, prefix: string): Promise<Lamport[]> {
  const { row, letters } = queue.group;
  const start = streamOf(row.name, prefix);
  const offsets = new Set<Lamport>();
  for (const [name, { offset, count }] of await updateIndex(streams, queue))
    if (name.startsWith(start) && letters.isOpen(count)) offsets.add(offset);
  return [...offsets];
}

/** The leader needs the letter itself only if it may have to create the job's record, sequence or schedule. */
export function toReplay(
  { offset, count, value }: StreamMessage,
  { stored, listed, record }: FoundDeadJob,
  trustsRecord = false,
): ChosenLetter {
  if (trustsRecord && record && stored.line === null) return { offset, count, record: record.id, contents: noContents };
  // The replay must run under the listed id, although the leader may find the job's own id free.
  return { offset, count, record: 0, contents: listed.id === stored.id ? value : withSpareRecord(value, stored) };
}

async function updateIndex(
  streams: StreamsFacade,
  { view, group }: Pick<Queue, 'view' | 'group'>,
): Promise<ReadonlyMap<string, Point>> {
  const index = indexes.get(group) ?? { newest: new Map<string, Point>(), readUpTo: 0 };
  indexes.set(group, index);
  const { newest } = index;
  const row = findDeadLetterRow(view.table, group);
  if (!row || index.readUpTo >= row.tail) return newest;
  const start = Math.max(row.id, row.cut.offset, group.letters.passed.offset);
  for (const [name, { offset }] of newest) {
    if (offset > start) break;
    newest.delete(name);
  }
  const reader = new SkippingReader(streams, view, row, Math.max(start, index.readUpTo), readBytes);
  while (!reader.isUpToDate)
    for (const { offset, count, value } of orThrow(await reader.next())) {
      // Another call may be reading the same letters.
      if (offset <= index.readUpTo) continue;
      index.readUpTo = offset;
      const job = deadJobIn(group.row.name, value);
      const letter = { offset, count };
      for (const name of job ? [job.record, job.spareRecord] : [findRecordName(group.row.name, value)])
        if (name && (newest.delete(name) || !group.letters.isFinished(count))) newest.set(name, letter);
    }
  return newest;
}
