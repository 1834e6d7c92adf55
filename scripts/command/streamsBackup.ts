/**
 * The part of `backup` that writes `FILE.streams`.
 *
 * All streams are saved up to one offset, the commit when they were listed, so a write to several streams is whole or absent.
 * A stream that is deleted before it has been read cannot be left out: the file would show a state that the log never had. The
 * backup then moves on to a later offset. That draft copies what the previous one has, and reads only the messages since.
 *
 * The file is written under another name and then renamed: after any failure, the previous one is still there.
 */
import { randomUUID } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { formatOfStreams } from '../../actors/protocol/streams/limits.ts';
import type { ListedStream } from '../../client/node.ts';
import { offsetText } from '../../http/request/offsets.ts';
import { syncNames } from '../../storage/fileSystem.ts';
import { clusterSeenBy } from './clusterCalls.ts';
import { ExitError } from './exitError.ts';
import { fileError } from './inputs.ts';
import type { BackupJob } from './jobs.ts';
import { firstIn } from './missing.ts';
import { askNodes } from './nodes.ts';
import {
  hasCode,
  isMissing,
  type Listing,
  lacksStreams,
  type Page,
  parallelStreams,
  StreamCalls,
} from './streamCalls.ts';
import {
  counted,
  type Header,
  headerOf,
  jsonLine,
  messageLines,
  settingsOf,
  streamsPathOf,
  type Totals,
  timerLines,
  wordsOfUnsavedGroups,
} from './streamsFile.ts';

interface Source extends Listing {
  readonly calls: StreamCalls;
  readonly rescue: Header['rescue'];
  readonly groups: readonly string[];
}

const maxDrafts = 10;

const logIdOf = ({ log }: BackupJob): string | null => /^(.+)@/.exec(log.bookmark)?.[1] ?? null;

/** Refuses to replace the streams of another log, as a scheduled backup would after a cluster has lost all its data. */
export async function checkStreamsFile(job: BackupJob): Promise<void> {
  const { log, isStale, signal } = job;
  const path = streamsPathOf(job.path);
  if (!existsSync(path)) return;
  const header = await headerOf(path, job);
  await firstIn(log, { linearizable: !isStale, signal }); // The answer names the log.
  if (header?.log_id === logIdOf(job)) return;
  throw irreplaceable(path, header ? 'it is from another log' : 'it is not a backup of streams');
}

const irreplaceable = (path: string, why: string): ExitError =>
  new ExitError('failed', `${path} cannot be replaced: ${why}. It was left unchanged; back up to a new file.`);

/** Returns undefined, and writes nothing, if the log has neither streams nor groups, and there is no earlier file. */
export async function saveStreams(job: BackupJob): Promise<(Totals & { readonly bytes: number }) | undefined> {
  const path = streamsPathOf(job.path);
  const source = await findStreams(job);
  const previous = existsSync(path) ? await headerOf(path, job) : undefined;
  if (previous && (source === undefined || source.offset < previous.up_to))
    throw irreplaceable(path, 'it is newer than what these nodes have');
  if (previous && previous.rescue !== source?.rescue)
    throw irreplaceable(path, 'it is from before a rescue, and may have messages that the log has lost');
  if (source === undefined || (source.rows.length + source.groups.length === 0 && !previous)) return undefined;
  try {
    const draft = await replaceFile(path, source, job);
    const trimmed = [...draft.saved.values()].filter(({ isTrimmed }) => isTrimmed).length;
    if (trimmed > 0)
      job.warn(`Older messages of ${counted(trimmed, 'stream')} have been trimmed. The backup has the rest.\n`);
    if (job.isStale) job.warn(`Writes to streams after the offset ${draft.offset} may be missing.\n`);
    if (source.groups.length > 0) job.warn(wordsOfUnsavedGroups(source.groups));
    return { ...totalsOf(draft), bytes: statSync(path).size };
  } catch (error) {
    throw hasCode(error, 'OFFSET_GONE')
      ? overtaken(path, 'A stream was trimmed while it was being saved')
      : fileError(path, error);
  }
}

const overtaken = (path: string, what: string): ExitError =>
  new ExitError('failed', `${what}. ${path} was left unchanged; run backup again.`);

/** Writes drafts until one is complete, and renames that one to `path`. */
async function replaceFile(path: string, first: Source, job: BackupJob): Promise<Draft> {
  let [source, earlier]: [Source, Draft?] = [first];
  let draft: Draft | undefined;
  const remove = (one: Draft | undefined) => one && rm(one.path, { force: true });
  try {
    for (let drafts = 1; ; drafts++) {
      draft = { path: `${path}.${randomUUID().slice(0, 8)}.tmp`, offset: source.offset, saved: new Map() };
      if (await writeDraft(draft, source, earlier, job)) break;
      if (drafts === maxDrafts)
        throw overtaken(path, `Streams were deleted before they could be saved, ${drafts} times in a row`);
      await remove(earlier);
      [source, earlier] = [{ ...source, ...(await source.calls.list({ withTimers: true })) }, draft];
    }
    await rename(draft.path, path);
    syncNames(dirname(path));
    return draft;
  } finally {
    await Promise.all([earlier, draft].map(remove));
  }
}

/** Lists the streams. Returns undefined if the cluster is too old to have any. */
async function findStreams(job: BackupJob): Promise<Source | undefined> {
  const { target, isStale } = job;
  const nodes = await askNodes(target.urls);
  // Below this format a listing waits for the leader, or for an empty log to be upgraded.
  const seen = await clusterSeenBy(nodes, target);
  if (seen && ('view' in seen ? seen.view.format.agreed < formatOfStreams : seen.isTooOld)) return undefined;
  const view = seen && 'view' in seen ? seen.view : undefined;
  const listAt = async (urls: readonly string[]): Promise<Source> => {
    const calls = new StreamCalls(
      { ...job, target: { ...target, urls } },
      { isStale, touches: false, logId: logIdOf(job) },
    );
    const listing = await calls.list({ withTimers: true });
    const groups = (await calls.listGroups()).map(({ group }) => group);
    return { calls, rescue: view?.rescue?.next_id, groups, ...listing };
  };
  const running = nodes.flatMap(({ url, health }) => (health ? [url] : []));
  const urls = running.length > 0 ? running : target.urls;
  // Without a majority, everything is read from the one node that has committed the most.
  const answers = await Promise.allSettled(isStale ? urls.map((url) => listAt([url])) : [listAt(urls)]);
  const sources = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  const errors = answers.flatMap((answer) => (answer.status === 'rejected' ? [answer.reason] : []));
  if (sources.length > 0) return sources.reduce((best, one) => (one.offset > best.offset ? one : best));
  if (view === undefined && errors.every(lacksStreams)) return undefined;
  throw errors[0];
}

/** One attempt to write the file. */
interface Draft {
  readonly path: string;
  readonly offset: string;
  readonly saved: Map<ListedStream['id'], Saved>;
}
/** A stream's messages in a draft, which lie between the bytes `start` and `end`. */
interface Saved {
  readonly start: number;
  readonly end: number;
  readonly count: number;
  readonly timers: number;
  readonly isTrimmed: boolean;
}

/** Returns false if a stream was deleted before it could be read. The draft then has all the others, but no trailer. */
async function writeDraft(draft: Draft, source: Source, earlier: Draft | undefined, job: BackupJob): Promise<boolean> {
  const { calls, offset, rescue, groups } = source;
  const rows = source.rows.filter(({ id }) => offsetText(id) <= offset);
  const file = await open(draft.path, 'ax', statSync(job.path).mode);
  try {
    const header = { log_id: calls.logId, up_to: offset, rescue, ...(groups.length > 0 && { groups }) };
    await file.appendFile(jsonLine({ ...header, ...(job.isStale && { stale: true }) }));
    for (let at = 0; at < rows.length; at += parallelStreams) {
      const some = rows.slice(at, at + parallelStreams);
      for (const beginning of await Promise.all(some.map((row) => beginningOf(row, calls, earlier)))) {
        const saved = beginning && (await writeStream(file, beginning, source, earlier));
        if (saved) draft.saved.set(beginning.row.id, saved);
        job.progress.tell(() => `${draft.saved.size} of ${rows.length} streams`);
      }
    }
    if (draft.saved.size < rows.length) return false;
    await file.appendFile(jsonLine(totalsOf(draft)));
    await file.sync();
    return true;
  } finally {
    await file.close();
  }
}

const totalsOf = ({ saved }: Draft): Totals => ({
  streams: saved.size,
  messages: [...saved.values()].reduce((sum, { count }) => sum + count, 0),
  timers: [...saved.values()].reduce((sum, { timers }) => sum + timers, 0) || undefined,
});

interface Beginning {
  readonly row: ListedStream;
  readonly page: Page;
  readonly isTrimmed: boolean;
}

/** Reads the oldest messages that a stream still has and the earlier draft lacks. Returns undefined if it has been deleted. */
async function beginningOf(row: ListedStream, calls: StreamCalls, earlier?: Draft): Promise<Beginning | undefined> {
  const known = earlier?.saved.get(row.id);
  const from = async (offset: string, isTrimmed: boolean) => ({ row, page: await calls.read(row, offset), isTrimmed });
  try {
    if (earlier && known) {
      const { isTrimmed } = known;
      if (row.tail > earlier.offset) return await from(earlier.offset, isTrimmed);
      return { row, page: { messages: [], next: row.tail, isLast: true }, isTrimmed };
    }
    return await from('-1', false).catch((error) => {
      if (!hasCode(error, 'OFFSET_GONE')) throw error;
      return from('first', true);
    });
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Returns undefined if the stream is deleted meanwhile. */
async function writeStream(
  file: FileHandle,
  { row, page, isTrimmed }: Beginning,
  { calls, offset, timers }: Source,
  earlier: Draft | undefined,
): Promise<Saved | undefined> {
  // A stream with later messages was still open at the offset.
  await file.appendFile(jsonLine(settingsOf({ ...row, closed: row.closed && row.tail <= offset })));
  const { size: start } = await file.stat();
  const known = earlier?.saved.get(row.id);
  if (earlier && known?.count)
    for await (const bytes of createReadStream(earlier.path, { start: known.start, end: known.end - 1 }))
      await file.appendFile(bytes);
  let count = known?.count ?? 0;
  try {
    for await (const messages of calls.pages(row, page)) {
      const wanted = messages.filter((message) => message.offset <= offset);
      await file.appendFile(messageLines(row, wanted));
      count += wanted.length;
      if (wanted.length < messages.length) break;
    }
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
  const [{ size: end }, pending] = [await file.stat(), timers.get(row.stream) ?? []];
  if (pending.length > 0) await file.appendFile(timerLines(pending));
  return { start, end, count, timers: pending.length, isTrimmed };
}
