/** The listing that a backup works from: all streams, timers and groups at one commit. It can take a gigabyte, so it stays on disk. */

import type { ListedGroup, ListedPosition } from '../../api/groupStatus.ts';
import { type ListedStream, LogError } from '../../client/node.ts';
import { objectIn } from '../../client/raw.ts';
import { offsetText } from '../../database/schema/envelopes.ts';
import { linesOf, type Reading } from '../shared/inputs.ts';
import { InputFault } from '../shared/lines.ts';
import { storedIn } from '../shared/storedLines.ts';
import { byDueTime, listedAtOnce, type RawMessage, type SavedTimer, type StreamCalls } from '../shared/streamCalls.ts';
import type { BackupJob } from './jobs.ts';
import { areGroups } from './savedGroups.ts';
import { ScratchFile } from './scratchFile.ts';

export interface Listing {
  readonly file: ScratchFile;
  readonly offset: string;
  readonly count: number;
  readonly groups: readonly ListedGroup[];
}
export interface Entry {
  readonly row: ListedStream & { readonly positions?: readonly ListedPosition[] };
  /** The next to fire comes first. */
  readonly timers: SavedTimer[];
}

const maxDownloads = 3;

export async function downloadListing(calls: StreamCalls, job: BackupJob, messagesAfter?: string): Promise<Listing> {
  for (let downloads = 1; downloads <= maxDownloads; downloads++) {
    const file = new ScratchFile(job.path);
    let listing: Listing | undefined;
    try {
      const offset = await calls.downloadAll((bytes) => file.append(bytes), messagesAfter);
      if (offset === undefined) continue;
      const count = await countIfWhole(file, offset, calls, job);
      const groups = count === undefined ? undefined : await groupsIn(file, job);
      if (count === undefined || groups === undefined) continue;
      listing = { file, offset, count, groups };
      return listing;
    } finally {
      if (!listing) file.remove();
    }
  }
  throw new LogError('UNREACHABLE', `the list of streams was cut off ${maxDownloads} times in a row`);
}

/** A proxy can end a truncated response as if it were complete. Only new streams may follow the last line of a whole one. */
async function countIfWhole(file: ScratchFile, offset: string, calls: StreamCalls, reading: Reading) {
  let [count, after] = [0, ''];
  try {
    for await (const { row, timers } of entriesIn(file, reading)) {
      if (timers.length !== (row.timers ?? 0)) return undefined;
      [count, after] = [count + 1, row.stream];
    }
  } catch (error) {
    if (error instanceof InputFault) return undefined;
    throw error;
  }
  let shortPages = 0;
  for await (const rows of calls.list({ after })) {
    if (rows.some(({ id }) => offsetText(id) <= offset)) return undefined;
    // While new streams keep coming, no page is empty. One short page may have been cut off too, so a second must confirm it.
    if (rows.length < listedAtOnce && ++shortPages === 2) break;
  }
  return count;
}

/** A whole listing begins with the groups, even if there are none. */
async function groupsIn({ path }: ScratchFile, reading: Reading): Promise<ListedGroup[] | undefined> {
  for await (const [line] of linesOf(path, reading)) if (line) return objectIn(line.text).groups;
  return undefined;
}

const isMessage = (line: string): boolean => line.startsWith('{"offset":');

export async function* messagesIn(
  { path }: ScratchFile,
  reading: Reading,
): AsyncGenerator<(RawMessage & { stream: string })[]> {
  for await (const lines of linesOf(path, reading))
    yield lines
      .filter(({ text, isEnded }) => isEnded && isMessage(text))
      .map(({ text }) => {
        const { stream, offset, time, base64 } = JSON.parse(text);
        return { stream, offset, time: time && new Date(time), value: Buffer.from(base64, 'base64') };
      });
}

export async function* entriesIn({ path }: ScratchFile, reading: Reading): AsyncGenerator<Entry, undefined> {
  let entry: Entry | undefined;
  const ended = ({ row, timers }: Entry): Entry => ({ row, timers: timers.sort(byDueTime) });
  for await (const lines of linesOf(path, reading))
    for (const { number, text } of lines) {
      if (isMessage(text)) continue;
      const fields = objectIn(text);
      if (number === 1 && areGroups(fields.groups)) continue;
      if (typeof fields.stream !== 'string') throw new InputFault(path, number, 'this is not a line of a listing');
      if ('timer' in fields) entry?.timers.push({ ...fields, value: storedIn(text) });
      else {
        if (entry) yield ended(entry);
        entry = { row: fields, timers: [] };
      }
    }
  if (entry) yield ended(entry);
}
