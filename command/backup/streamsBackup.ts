/**
 * The part of `backup` that writes `FILE.streams`.
 *
 * All streams are saved up to one offset, the commit when they were listed, so a write to several streams is whole or absent. The
 * same listing has the consumer groups and their positions, so an acknowledgement is in the backup exactly if its results are.
 * A stream that is deleted or truncated before it has been read cannot be left out: the file would show a state that the log never
 * had. The backup then moves on to a later offset. That draft copies what the previous one has, and needs only the messages since.
 * Those come with its listing, so later deletions no longer matter.
 *
 * The file is written under another name and then renamed: after any failure, the previous one is still there. Whatever grows with
 * the number of streams is in temporary files too.
 */

import { existsSync, statSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ListedStream } from '../../client/node.ts';
import { offsetText } from '../../database/schema/envelopes.ts';
import { syncNames } from '../../storage/fileSystem.ts';
import { clusterSeenBy } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { fileError, linesOf } from '../shared/inputs.ts';
import { firstIn } from '../shared/missing.ts';
import { askNodes } from '../shared/nodes.ts';
import {
  hasCode,
  isMissing,
  offsetsPerRequest,
  parallelStreams,
  type RawMessage,
  StreamCalls,
} from '../shared/streamCalls.ts';
import type { BackupJob } from './jobs.ts';
import { RecentMessages } from './recentMessages.ts';
import { ScratchFile } from './scratchFile.ts';
import {
  type Header,
  headerOf,
  jsonLine,
  messageLines,
  settingsOf,
  streamsPathOf,
  type Totals,
  timerLines,
} from './streamsFile.ts';
import { downloadListing, type Entry, entriesIn, type Listing, messagesIn } from './streamsListing.ts';

interface Source {
  readonly offset: string;
  readonly calls: StreamCalls;
  readonly rescue: Header['rescue'];
  readonly hasGroups: boolean;
}

export interface SavedStreams extends Totals {
  readonly bytes: number;
}

const maxDrafts = 10;

const logIdOf = ({ log }: BackupJob): string | null => /^(.+)@/.exec(log.bookmark)?.[1] ?? null;

/** Refuses to replace the streams of another log, as a scheduled backup would after a cluster has lost all its data. */
export async function checkStreamsFile(job: BackupJob): Promise<void> {
  const { log, isStale, signal } = job;
  const path = streamsPathOf(job.path);
  if (!existsSync(path)) return;
  const header = await headerOf(path, job);
  await firstIn(log, { linearizable: !isStale, signal }); // The response names the log.
  if (header?.log_id === logIdOf(job)) return;
  throw irreplaceable(path, header ? 'it is from another log' : 'it is not a backup of streams');
}

const irreplaceable = (path: string, why: string): ExitError =>
  new ExitError('failed', `${path} cannot be replaced: ${why}. It was left unchanged; back up to a new file.`);

/** Returns undefined, and writes nothing, if the log has neither streams nor groups, and there is no earlier file. */
export async function saveStreams(job: BackupJob): Promise<SavedStreams | undefined> {
  const path = streamsPathOf(job.path);
  const source = await findStreams(job);
  const previous = existsSync(path) ? await headerOf(path, job) : undefined;
  if (previous && source.offset < previous.up_to) throw irreplaceable(path, 'it is newer than what these nodes have');
  if (previous && previous.rescue !== source.rescue)
    throw irreplaceable(path, 'it is from before a rescue, and may have messages that the log has lost');
  if (!previous && !source.hasGroups && (await source.calls.listPage({ limit: 1 })).length === 0) return undefined;
  try {
    const { trimmed, offset, totals, header } = await replaceFile(path, source, job);
    if (trimmed > 0)
      job.warn(`Older messages of ${counted(trimmed, 'stream')} have been trimmed. The backup has the rest.\n`);
    if (job.isStale) job.warn(`Writes to streams after the offset ${offset} may be missing.\n`);
    return { ...totals, groups: header.saved_groups?.length, bytes: statSync(path).size };
  } catch (error) {
    throw fileError(path, error);
  }
}

/** Writes drafts until one is complete, and renames that one to `path`. */
async function replaceFile(path: string, source: Source, job: BackupJob): Promise<Draft> {
  const drafts: Draft[] = [];
  const recentFile = new ScratchFile(job.path);
  const recent = new RecentMessages(recentFile, source.calls);
  try {
    for (let count = 0; count < maxDrafts; count++) {
      const [previous] = drafts;
      const listing = await downloadListing(source.calls, job, previous?.offset);
      try {
        if (previous) for await (const messages of messagesIn(listing.file, job)) recent.add(messages);
        if (!previous && listing.count > parallelStreams)
          await recent.catchUp(
            offsetText(Math.max(0, Number.parseInt(listing.offset, 10) - listing.count * offsetsPerRequest)),
            listing.offset,
          );
        const draft = new Draft(source, listing, job);
        drafts.unshift(draft);
        if (!(await draft.write(previous, recent))) continue;
        await rename(draft.file.path, path);
        syncNames(dirname(path));
        return draft;
      } finally {
        listing.file.remove();
        for (const earlier of drafts.splice(1)) earlier.remove();
      }
    }
  } finally {
    drafts[0]?.remove();
    recentFile.remove();
  }
  throw new ExitError(
    'failed',
    `Streams were deleted or truncated before they could be saved, ${maxDrafts} times in a row. ${path} was left unchanged; run backup again.`,
  );
}

/** Chooses the nodes to read from. */
async function findStreams(job: BackupJob): Promise<Source> {
  const { target, isStale } = job;
  const nodes = await askNodes(target);
  const seen = await clusterSeenBy(nodes, target);
  const view = seen && 'view' in seen ? seen.view : undefined;
  const listAt = async (urls: readonly string[]): Promise<Source> => {
    const calls = new StreamCalls(
      { ...job, target: { ...target, urls } },
      { isStale, touches: false, logId: logIdOf(job) },
    );
    const hasGroups = (await calls.listGroups()).length > 0;
    // The response has advanced the session to its commit.
    return {
      calls,
      rescue: view?.rescue?.next_id,
      hasGroups,
      offset: offsetText(calls.source.memory.lamport),
    };
  };
  const running = nodes.flatMap(({ url, health }) => (health ? [url] : []));
  const urls = running.length > 0 ? running : target.urls;
  // Without a majority, everything is read from the one node that has committed the most.
  const answers = await Promise.allSettled(isStale ? urls.map((url) => listAt([url])) : [listAt(urls)]);
  const sources = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  const errors = answers.flatMap((answer) => (answer.status === 'rejected' ? [answer.reason] : []));
  if (sources.length > 0) return sources.reduce((best, one) => (one.offset > best.offset ? one : best));
  throw errors[0];
}

/** A stream's messages in a draft, which lie between the bytes `start` and `end`. */
interface Saved extends Pick<ListedStream, 'stream' | 'id' | 'truncated_to' | 'messages'> {
  readonly start: number;
  readonly end: number;
  readonly count: number;
  readonly isTrimmed: boolean;
}
/** A stream, with what the earlier draft has of it. */
interface Task extends Entry {
  readonly known: Saved | undefined;
}
interface Beginning extends Task {
  readonly pages: Iterable<readonly RawMessage[]> | AsyncIterable<readonly RawMessage[]>;
  /** Where the first page ends. */
  readonly next: string;
  readonly isTrimmed: boolean;
  /** The stream was truncated after the listing. What remains of it is saved only for the next draft. */
  readonly isOvertaken?: boolean;
}

function unlessOvertaken(error: unknown): undefined {
  if (!isMissing(error) && !hasCode(error, 'OFFSET_GONE')) throw error;
}

function headerFor(source: Source, { offset, groups }: Listing, { isStale, plain }: BackupJob): Header {
  const names = groups.map(({ group }) => group);
  return {
    log_id: source.calls.logId,
    up_to: offset,
    time: new Date().toISOString(),
    plain,
    rescue: source.rescue,
    ...(isStale && { stale: true }),
    ...(names.length > 0 && { groups: names, saved_groups: groups }),
  };
}

/** One attempt to write the file. */
class Draft {
  readonly file: ScratchFile;
  readonly offset: string;
  readonly header: Header;
  totals: Totals = { streams: 0, messages: 0 };
  trimmed = 0;
  /** A line for each `Saved`, by name. */
  readonly #index: ScratchFile;
  readonly #source: Source;
  readonly #listing: Listing;
  readonly #job: BackupJob;

  constructor(source: Source, listing: Listing, job: BackupJob) {
    this.file = new ScratchFile(job.path);
    this.offset = listing.offset;
    this.header = headerFor(source, listing, job);
    this.#index = new ScratchFile(job.path);
    this.#source = source;
    this.#listing = listing;
    this.#job = job;
  }

  /** Returns false if messages were gone before they could be read. The draft then has all other streams, but no trailer. */
  async write(earlier: Draft | undefined, recent: RecentMessages): Promise<boolean> {
    const { calls } = this.#source;
    const { progress } = this.#job;
    this.file.append(jsonLine(this.header));
    for await (const tasks of this.#tasks(earlier)) {
      const begin = (task: Task) => beginningOf(task, calls, recent, earlier?.offset ?? '').catch(unlessOvertaken);
      for (const beginning of await Promise.all(tasks.map(begin)))
        if (beginning) await this.#writeRemains(beginning, earlier).catch(unlessOvertaken);
      progress.tell(() => `${this.totals.streams} of ${this.#listing.count} streams`);
    }
    if (this.totals.streams < this.#listing.count) return false;
    this.file.append(jsonLine(this.totals));
    this.file.sync();
    return true;
  }

  remove(): void {
    this.file.remove();
    this.#index.remove();
  }

  /** Yields the streams to read at once. The listing and the earlier draft are both sorted by name, so this merges them. */
  async *#tasks(earlier: Draft | undefined): AsyncGenerator<readonly Task[]> {
    const index = earlier ? earlier.#saved() : undefined;
    let tasks: Task[] = [];
    try {
      let saved = (await index?.next())?.value;
      for await (const { row, timers } of entriesIn(this.#listing.file, this.#job)) {
        while (saved && saved.stream < row.stream) saved = (await index?.next())?.value;
        const known = earlier && saved?.id === row.id ? earlier.#remainsOf(saved, row) : undefined;
        if (tasks.push({ row, timers, known }) < parallelStreams) continue;
        yield tasks;
        tasks = [];
      }
      yield tasks;
    } finally {
      await index?.return(undefined);
    }
  }
  /** Leaves out the messages that have been truncated since this draft was listed. */
  #remainsOf(saved: Saved, { truncated_to }: ListedStream): Saved {
    if (saved.truncated_to === truncated_to) return saved;
    const lastGone = Buffer.from(`{"offset":"${truncated_to}`);
    let { start, count } = saved;
    for (; count > 0 && this.file.read(start, lastGone.length).compare(lastGone) <= 0; count--)
      start = this.file.endOfLine(start);
    return { ...saved, start, count, messages: count };
  }
  async *#saved(): AsyncGenerator<Saved, undefined> {
    for await (const lines of linesOf(this.#index.path, this.#job))
      for (const { text } of lines) yield JSON.parse(text);
  }

  /** If a trim or a truncation overtakes the reading of a stream, this starts that stream again with the messages that remain. */
  async #writeRemains(beginning: Beginning, earlier: Draft | undefined): Promise<void> {
    const { size } = this.file;
    try {
      await this.#writeStream(beginning, earlier);
    } catch (error) {
      const later = await beginningAfterTrim(beginning, this.#source.calls, error);
      if (later.next <= beginning.next) throw error;
      this.file.truncate(size);
      await this.#writeRemains(later, earlier);
    }
  }

  async #writeStream(beginning: Beginning, earlier: Draft | undefined): Promise<void> {
    const { row, timers, known, pages, isOvertaken } = beginning;
    const { file, totals } = this;
    const { finished_to, finish, positions } = row;
    const settings = settingsOf({ ...row, truncated: beginning.isTrimmed || undefined });
    file.append(jsonLine({ ...settings, finished_to, finish, positions }));
    const start = file.size;
    if (earlier && known) file.appendFrom(earlier.file, known.start, known.end);
    let count = known?.count ?? 0;
    for await (const messages of pages) {
      const wanted = messages.filter((message) => message.offset <= this.offset);
      file.append(messageLines(row, wanted, count === 0));
      count += wanted.length;
      if (wanted.length < messages.length) break;
    }
    const { stream, id, truncated_to, messages } = row;
    const isTrimmed = beginning.isTrimmed && (!known || count < messages);
    const saved = { stream, id, truncated_to, messages, start, end: file.size, count, isTrimmed };
    this.#index.append(`${JSON.stringify(saved)}\n`);
    if (isOvertaken) return;
    if (timers.length > 0) file.append(timerLines(timers));
    const allTimers = (totals.timers ?? 0) + timers.length;
    this.totals = { streams: totals.streams + 1, messages: totals.messages + count, timers: allTimers || undefined };
    this.trimmed += Number(isTrimmed);
  }
}

/** Reads the oldest messages that a stream still has and the earlier draft lacks. That draft ends at `knownUpTo`. */
async function beginningOf(
  task: Task,
  calls: StreamCalls,
  recent: RecentMessages,
  knownUpTo: string,
): Promise<Beginning> {
  const { row, known } = task;
  const after = known && knownUpTo > (row.truncated_to ?? '') ? knownUpTo : row.truncated_to;
  // A fork also has messages that were written under another name.
  const pages =
    (known || !row.forked_from) && recent.find(row, after ?? offsetText(row.id), row.messages - (known?.messages ?? 0));
  const isTrimmed = known?.isTrimmed ?? false;
  if (pages) return { ...task, pages, next: row.tail, isTrimmed };
  try {
    const page = await calls.read(row, after ?? '-1');
    return { ...task, pages: calls.pages(row, page), next: page.next, isTrimmed };
  } catch (error) {
    return beginningAfterTrim(task, calls, error);
  }
}

/** Reads the oldest messages that a trim or a truncation has left. Rethrows the error of the failed read if that had another cause. */
async function beginningAfterTrim(task: Task, calls: StreamCalls, error: unknown): Promise<Beginning> {
  if (!hasCode(error, 'OFFSET_GONE')) throw error;
  const { row } = task;
  // What retention has removed is lost anyway. But `first` also skips a truncation that came after the listing.
  const page = await calls.read(row, 'first');
  const [now] = await calls.listPage({ prefix: row.stream, limit: 1 });
  if (now?.id !== row.id || now.keep !== row.keep) throw error;
  const isOvertaken = now.truncated_to !== row.truncated_to;
  return { ...task, known: undefined, pages: calls.pages(row, page), next: page.next, isTrimmed: true, isOvertaken };
}
