/**
 * Gives each dead job of a queue an id that no other has (R91).
 *
 * Several letters can have the same id, and once their records are gone, the table cannot tell. The id then belongs to the newest letter,
 * even if that is finished, so that it never passes back to an older one. A node reads each letter once to find that out.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import { orThrow } from '../../api/errors.ts';
import { type DeadJob, deadJobIn, withSpareRecord } from '../../database/decide/jobs/letters.ts';
import { asListed, recordOfLetter } from '../../database/decide/jobs/replay.ts';
import { findRecordName } from '../../database/decide/jobs/spentLetters.ts';
import { findDeadLetterRow } from '../../database/reading/groupState.ts';
import type { JobRow } from '../../database/reading/jobState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import type { ChosenLetter } from '../../database/schema/jobRequests.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { SkippingReader } from '../streams/reader.ts';
import type { Queue } from './calls.ts';

const readBytes = 256 * 1024;
export const noContents: Buffer = Buffer.alloc(0);

interface LetterIndex {
  /** The offset of the newest letter for each record's name, in ascending order. */
  readonly newest: Map<string, Lamport>;
  readUpTo: Lamport;
}

const indexes = new WeakMap<Group, LetterIndex>();

export interface FoundDeadJob {
  readonly stored: DeadJob;
  readonly listed: DeadJob;
  readonly record: JobRow | undefined;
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
  return { stored, record, listed: asListed(view.table, stored, record, (newest ?? 0) > letter.offset) };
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
): Promise<ReadonlyMap<string, Lamport>> {
  const index = indexes.get(group) ?? { newest: new Map<string, Lamport>(), readUpTo: 0 };
  indexes.set(group, index);
  const { newest } = index;
  const row = findDeadLetterRow(view.table, group);
  if (!row || index.readUpTo >= row.tail) return newest;
  const start = Math.max(row.id, row.cut.offset, group.letters.passed.offset);
  for (const [name, offset] of newest) {
    if (offset > start) break;
    newest.delete(name);
  }
  const reader = new SkippingReader(streams, view, row, Math.max(start, index.readUpTo), readBytes);
  while (!reader.isUpToDate)
    for (const { offset, count, value } of orThrow(await reader.next())) {
      // Another call may be reading the same letters.
      if (offset <= index.readUpTo) continue;
      index.readUpTo = offset;
      const name = findRecordName(group.row.name, value);
      if (name && (newest.delete(name) || !group.letters.isFinished(count))) newest.set(name, offset);
    }
  return newest;
}
