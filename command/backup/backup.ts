/**
 * `distributed-log backup`: saves the log to a file, or extends an earlier backup.
 *
 * It succeeds only if the file holds every message of the log, from one log and with none left out in between, and if a
 * restore of the file would not reuse an id. After a failure the file is still a valid backup of an earlier moment.
 *
 * If retention overtakes the first run for a file, that run says so, and starts again at the oldest remaining message, up to ten
 * times. In any run, a stream that is trimmed while it is being read is saved from its oldest remaining message.
 */
import { existsSync, rmSync, statSync } from 'node:fs';
import { type Log, LogError, type ReadOptions } from '../../client/node.ts';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { leapFrom } from '../../protocol/membership/rescue.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand, withResumeHint, wordsOf } from '../shared/clientCommand.ts';
import { clientFor } from '../shared/clientFor.ts';
import { currentView, refuseOldNodes } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { fileError } from '../shared/inputs.ts';
import { firstIn, idAfter, lastIdIn, readAcrossGaps, wereTrimmed, wordsOfMissing } from '../shared/missing.ts';
import { askNodes, hasLeader } from '../shared/nodes.ts';
import { bookmarkPathOf, fingerprintOf, loadBookmark, saveBookmark } from './backupBookmark.ts';
import { BackupFile } from './backupFile.ts';
import { checksumsOf, hasChangedMessage } from './checksums.ts';
import type { BackupJob } from './jobs.ts';
import { checkStreamsFile, saveStreams } from './streamsBackup.ts';
import { streamsPathOf, wordsOfTotals } from './streamsFile.ts';

export const backup = clientCommand({
  word: 'backup',
  summary: 'save all data to a backup, or bring one up to date',
  usage: 'FILE [--stale]',
  help: `A backup consists of FILE, FILE.streams and FILE.bookmark, so copy all three. Every run overwrites FILE.streams, which has
the streams, jobs and workflows: what the log has lost since the last run is then gone from the backup too. To keep an
earlier state, choose a new FILE. Only the plain messages in FILE accumulate.

  --stale               work without a majority by reading the most up-to-date node; the newest messages may be missing
  --json                print JSON: {"count":1000,"new":10,"bytes":130000}`,
  flags: ['stale'],
  values: [],
  files: [1, 1],
  plan: (given) => async (context) => {
    const [path = ''] = given.files;
    const isStale = given.has('stale');
    const { isJson, out, signal } = context;
    await refuseOldNodes(context.target);
    const log = isStale ? await connectToFullestNode(context) : context.log;
    const isNew = !existsSync(path);
    try {
      const job = { ...context, log, path, isStale };
      await checkStreamsFile(job);
      const { file, added } = await saveLog(job);
      const { count, bytes } = file;
      const plainLine = `${counted(count, 'message')}, ${sizeOf(bytes)}: ${added} new\n`;
      if (!isJson && count > 0) await out.say(plainLine);
      const streams = await saveStreams({ ...job, plain: { fingerprint: fingerprintOf(file), last_id: file.lastId } });
      await saveBookmark(file, log.bookmark, await checksumsOf(path, count, job)).catch((error: Error) =>
        context.warn(`Warning: ${error.message}\n`),
      );
      // A log of jobs has no plain messages, and a line of zeros would look as if nothing was saved.
      if (!isJson && count === 0 && !streams?.streams) await out.say(plainLine);
      if (isJson)
        await out.say(`${JSON.stringify({ count, new: added, bytes, ...(isStale && { stale: true }), streams })}\n`);
      else if (streams) await out.say(`${wordsOfTotals(streams)}, ${sizeOf(streams.bytes)}: ${streamsPathOf(path)}\n`);
    } catch (error) {
      if (isNew) removeIfNothingIsSaved(path);
      if (error instanceof LogError && !isStale && !signal.aborted) await suggestStale(context);
      throw withResumeHint(fileError(path, error), signal);
    } finally {
      if (log !== context.log) await log.close();
    }
  },
});

/** An empty file by itself would pass for the backup of an empty log. */
function removeIfNothingIsSaved(path: string): void {
  if (existsSync(path) && statSync(path).size === 0 && !existsSync(streamsPathOf(path))) rmSync(path);
}

export async function saveLog(job: BackupJob): Promise<{ file: BackupFile; added: number }> {
  const { log, path, isStale, warn } = job;
  const file = await BackupFile.open(path);
  const countBefore = file.count;
  try {
    await checkUnchanged(file, job);
    const nextId = await copyMessages(file, job);
    // The other nodes may have committed any number of further messages, so a restore skips ids as a rescue does.
    if (isStale) await file.finish({ nextId: leapFrom(nextId), isStale });
    else await file.finish(nextId > file.lastId + 1 ? { nextId, isStale } : undefined);
  } finally {
    // A failed run also keeps what it has read, because the log may no longer have it.
    await file.flush().finally(() => file.close());
    if (file.isConfirmed && file.count > 0 && file.bytes > 0)
      await saveBookmark(file, log.bookmark).catch((error: Error) => warn(`Warning: ${error.message}\n`));
  }
  if (isStale)
    warn(
      `No majority confirmed this backup: acknowledged messages after id ${file.lastId} may be missing.\n` +
        `A cluster restored from it continues at id ${file.trailer?.nextId}, so that their ids are not reused.\n`,
    );
  return { file, added: file.count - countBefore };
}

/** New checksums would vouch for a changed message. A file that has only lost its end gets that again. */
async function checkUnchanged(file: BackupFile, job: BackupJob): Promise<void> {
  const { checksums } = await loadBookmark(file);
  if (checksums && file.count >= checksums.count && (await hasChangedMessage(file.path, checksums, job)))
    throw file.refusal('it was damaged or edited after the last backup, because its checksum differs');
}

/** A new backup begins with the messages that retention removes next. If it loses that race, it starts again, up to this often. */
const maxRestarts = 10;

/** Adds the messages that the file lacks, and returns the id that follows its last message in the log. */
async function copyMessages(file: BackupFile, job: BackupJob): Promise<number> {
  const { log, isStale, signal, progress, warn } = job;
  let restartsLeft = file.bytes === 0 ? maxRestarts : 0;
  const options = { linearizable: !isStale, signal };
  // A node knows where its log starts without reading from the archive, which may be down.
  if (file.firstId > 1 && (await idAfter(log, 0, options)) < file.firstId) {
    const oldest = await firstIn(log, options);
    if (oldest !== undefined && oldest.id < file.firstId)
      throw file.refusal(`it starts at message ${file.firstId}, and the log has earlier ones`);
  }
  // The read starts with the file's last message, which shows whether this is the same log.
  let knownUpTo = Math.max(0, file.lastId - 1);
  const checkMissing = async (from: number, to: number): Promise<void> => {
    if (file.count === 0) return;
    const isTrimmed = await wereTrimmed(log, from, to, options);
    if (!isTrimmed && !file.isConfirmed)
      throw file.refusal(`it ends with message ${file.lastId}, which the log has lost in a rescue or never had`);
    const expectedId = file.trailer?.isStale === false ? file.trailer.nextId : file.lastId + 1;
    if (isTrimmed && to > expectedId) {
      if (restartsLeft-- === 0 || !(await hasRetention(job))) throw overtaken(file, to);
      file.clear();
      warn(`Retention has removed the oldest messages meanwhile, so the backup starts at id ${to}.\n`);
    }
    if (!file.isConfirmed) await confirmByBookmark(file, log, options);
    // A gap that has not stopped the read may be that of a restore, which is no news.
    if (!isTrimmed && knownUpTo >= from) warn(wordsOfMissing(from, to));
  };
  const missed = (from: number, to: number): Promise<void> => {
    knownUpTo = to - 1;
    return checkMissing(from, to);
  };
  for await (const message of readAcrossGaps(log.read.bind(log), { ...options, after: knownUpTo }, missed)) {
    await file.add(message);
    knownUpTo = message.id;
    progress.tell(() => counted(file.count, 'message'));
  }
  if (!file.isConfirmed && isStale) throw file.refusal('it has messages that this node does not have');
  // A list does not show a gap that follows its last message.
  const nextId = await idAfter(log, knownUpTo, options);
  if (nextId > knownUpTo + 1) await checkMissing(knownUpTo + 1, nextId);
  return nextId;
}

async function hasRetention({ target }: BackupJob): Promise<boolean> {
  const view = await currentView(target);
  return view !== undefined && view.keep.bytes + view.keep.seconds > 0;
}

const overtaken = ({ path, firstId, lastId }: BackupFile, startId: number): ExitError =>
  new ExitError(
    'failed',
    `${path} ends with message ${lastId}, but the log now starts at id ${startId}: any messages in between were trimmed before they could be saved.\n` +
      `Keep the file, which holds messages ${firstId} to ${lastId}, and back up to a new one.`,
  );

async function confirmByBookmark(file: BackupFile, log: Log<string>, options: ReadOptions): Promise<void> {
  const { bookmark } = await loadBookmark(file);
  if (bookmark === undefined)
    throw file.refusal(
      `its last message was trimmed from the log, and without ${bookmarkPathOf(file)} nothing shows that this is the same log`,
    );
  try {
    await firstIn(log.session(bookmark), options);
  } catch (error) {
    throw error instanceof LogError && error.code === 'LOG_REPLACED' ? file.refusal('it is from another log') : error;
  }
  file.confirm();
}

/** Returns a client for the one node that has committed the most messages. Throws if no node can be read. */
async function connectToFullestNode({ target, signal }: CommandContext): Promise<Log<string>> {
  const logs = target.urls.map((url) => clientFor({ ...target, urls: [url] }));
  const answers = await Promise.allSettled(logs.map((log) => lastIdIn(log, { signal })));
  const lastIds = answers.map((answer) => (answer.status === 'fulfilled' ? answer.value : -1));
  const newestId = Math.max(...lastIds);
  if (newestId >= 0) return logs[lastIds.indexOf(newestId)] as Log<string>;
  signal.throwIfAborted();
  const errors = answers.map((answer) => (answer as PromiseRejectedResult).reason as LogError);
  const refusal = errors.find(({ code }) => code === 'TOKEN_REQUIRED' || code === 'RIGHT_MISSING');
  throw refusal ? new ExitError('failed', wordsOf(refusal)) : errors[0];
}

async function suggestStale({ target, warn }: CommandContext): Promise<void> {
  const nodes = await askNodes(target);
  if (hasLeader(nodes) || nodes.every(({ health }) => health === undefined)) return;
  warn(`A backup needs a majority. To save what the remaining nodes have: ${called} backup --stale FILE\n`);
}
