/**
 * `distributed-log restore`: writes a backup into a new cluster, each message once, in order and under its old id.
 *
 * Each write has an idempotency key made from its first id, so an interrupted restore can be run again. It succeeds only after
 * it has read the whole log back and found it equal to the file.
 */

import { createHash, type Hash } from 'node:crypto';
import { LogError, type Message } from '../../client/node.ts';
import { leapFrom } from '../../protocol/membership/rescue.ts';
import { type CommandContext, clientCommand, resumeHint, withResumeHint, wordsOf } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, refuseOldNodes } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { isPipe, linesOf, nameOf } from '../shared/inputs.ts';
import { idAfter, lastIdIn, readAcrossGaps } from '../shared/missing.ts';
import { Pieces } from '../shared/pieces.ts';
import type { RestoreJob } from './jobs.ts';
import { checkPairing } from './pairing.ts';
import { BackupParser } from './record.ts';
import { wordsOfTotals } from './streamsFile.ts';
import { planStreams } from './streamsPlan.ts';
import { restoreStreams } from './streamsRestore.ts';

export const restore = clientCommand({
  word: 'restore',
  mayCreateLog: true,
  summary: 'load a backup into a new cluster',
  usage: 'FILE [--partial]',
  help: `The cluster must be new and empty. Ids, order and contents are kept, and so are the times of messages in streams. At the
end, every message is read back and compared. If a restore is interrupted, run it again.
Named streams, groups and queues are restored from FILE.streams, and so never from standard input. New ids and offsets
are far above the old ones. The groups are paused until all is restored, and then continue where they were.

  --partial             restore from standard input, or if a file is missing, was changed, or belongs to another backup
  --json                print JSON: {"count":1000}`,
  flags: ['partial'],
  values: [],
  files: [1, 1],
  plan: (given) => async (context) => {
    const [path = '-'] = given.files;
    const { isJson, out } = context;
    const job = { ...context, path };
    await refuseOldNodes(context.target);
    const plan = await planStreams(job);
    const count = await restoreLog(job, given.has('partial'));
    const streams = plan && (await restoreStreams(plan, job));
    const plainLine = count === 0 && streams?.streams ? '' : `${counted(count, 'message')} restored\n`;
    const words = `${plainLine}${streams ? `${wordsOfTotals(streams)} restored\n` : ''}`;
    await out.say(isJson ? `${JSON.stringify({ count, streams })}\n` : words);
  },
});

/** Returns the number of messages in the backup. */
export async function restoreLog(job: RestoreJob, isPartial = false): Promise<number> {
  const { log, path, signal, progress, warn } = job;
  const total = await checkFile(job, isPartial);
  const options = { linearizable: true, signal };
  const there = await lastIdIn(log, options);
  if (there > 0) warn(`The cluster already has messages up to id ${there}\n`);
  const firstFreeId = await idAfter(log, there, options);
  const existing = messagesIn(job);
  const parser = new BackupParser(nameOf(path));
  const digest = createHash('sha256');
  let [count, nextId] = [0, firstFreeId];
  try {
    for await (const piece of piecesIn(parser, job)) {
      const { firstId, texts } = piece;
      if (firstId < firstFreeId) await compare(piece, existing);
      else {
        if (nextId === firstFreeId) await checkNothingElse(existing, there);
        if (firstId > nextId) await skipTo(firstId, job);
        await write(piece, job);
        nextId = firstId + texts.length;
      }
      for (const [i, text] of texts.entries()) addTo(digest, firstId + i, text);
      count += texts.length;
      progress.tell(() => `${count}${total === undefined ? '' : ` of ${total}`} messages`);
    }
    const { lastId, trailer } = parser;
    if (there > lastId)
      throw new ExitError('failed', `the cluster has message ${there}, but the backup ends at ${lastId}`);
    const { end, leap } = idsToSkipTo(parser);
    if (end > nextId) await skipTo(end, job);
    if (leap > nextId) await skipTo(Math.max(leap, Date.now() * idsPerMs), job);
    await verify(parser, digest, job);
    if (trailer?.isStale) warn(`This backup was made with --stale: messages after id ${lastId} may be missing.\n`);
    return count;
  } catch (error) {
    if (signal.aborted || !(error instanceof LogError)) throw withResumeHint(error, signal);
    if (nextId === firstFreeId && (error.outcome ?? 'not_done') === 'not_done') throw error;
    throw new ExitError('partly', `${wordsOf(error)}\n${resumeHint}`);
  } finally {
    await existing.return(undefined);
  }
}

/** No log gives out ids this fast for long. So a leap that follows the clock also passes the ids of every earlier restore. */
const idsPerMs = 1_000;

/**
 * The old cluster went on after the backup, so the new one continues at `leap` or higher. It first skips to `end`, where the backup's
 * log stood, because a reader at that place has missed nothing. The trailer of a stale backup has leapt already. Zero means no skip.
 */
function idsToSkipTo({ lastId, trailer }: BackupParser): { readonly end: number; readonly leap: number } {
  if (!trailer) return { end: 0, leap: lastId === 0 ? 0 : leapFrom(lastId + 1) };
  return trailer.isStale ? { end: 0, leap: trailer.nextId } : { end: trailer.nextId, leap: leapFrom(trailer.nextId) };
}

/** Parses the whole file before anything is written, unless it can be read only once. Returns the number of messages. */
async function checkFile(job: RestoreJob, isPartial: boolean): Promise<number | undefined> {
  if (isPipe(job.path)) {
    if (isPartial) return undefined;
    throw new ExitError(
      'failed',
      `Nothing was restored: ${nameOf(job.path)} has no streams, queues or workflows. Name the backup's file, or add --partial to restore only plain messages.`,
    );
  }
  let count = 0;
  const parser = new BackupParser(nameOf(job.path));
  for await (const { texts } of piecesIn(parser, job)) count += texts.length;
  if (!isPartial) await checkPairing({ path: job.path, firstLine: parser.firstLine }, parser.lastId, job);
  return count;
}

/** Messages with consecutive ids that go into one write. */
interface Piece {
  readonly firstId: number;
  readonly texts: readonly string[];
}

async function* piecesIn(parser: BackupParser, job: RestoreJob): AsyncGenerator<Piece> {
  const pieces = new Pieces();
  let nextId = 1;
  for await (const lines of linesOf(job.path, job)) {
    for (const line of lines) {
      const message = parser.parse(line);
      if (message === undefined) continue;
      const beforeGap = message.id > nextId ? pieces.end() : undefined;
      const texts = pieces.add(message.content) ?? beforeGap ?? [];
      if (texts.length > 0) yield { firstId: nextId - texts.length, texts };
      nextId = message.id + 1;
    }
  }
  const texts = pieces.end();
  if (texts.length > 0) yield { firstId: nextId - texts.length, texts };
}

type Messages = AsyncGenerator<Message<string>, undefined>;

const messagesIn = ({ log, signal }: RestoreJob): Messages =>
  readAcrossGaps(log.read.bind(log), { linearizable: true, signal });

const notNew = (id: number): ExitError =>
  new ExitError('failed', `message ${id} in the cluster does not come from this backup: the cluster is not new`);

/** Checks that an earlier run of this restore has written the piece. */
async function compare({ firstId, texts }: Piece, existing: Messages): Promise<void> {
  for (const [i, text] of texts.entries()) {
    const { value: found } = await existing.next();
    if (found?.id !== firstId + i || found.text !== text) throw notNew(Math.min(firstId + i, found?.id ?? Infinity));
  }
}

/** A message after `lastId` may be a late write of an interrupted run, which its idempotency key will find again. */
async function checkNothingElse(existing: Messages, lastId: number): Promise<void> {
  const { value: found } = await existing.next();
  if (found !== undefined && found.id <= lastId) throw notNew(found.id);
  await existing.return(undefined);
}

/** Makes the cluster skip ids, so that its next message gets `nextId` (R42). */
async function skipTo(nextId: number, context: Pick<CommandContext, 'target' | 'signal'>): Promise<void> {
  const result = await changeCluster(await clusterNow(context), { next_id: nextId }, context);
  if (result.kind === 'done') return;
  const remedy = '\nSkipping the ids of the old cluster needs the right admin. Run restore again with such a token.';
  throw new ExitError('failed', `${result.words}${/^(RIGHT_MISSING|TOKEN_)/.test(result.code) ? remedy : ''}`);
}

async function write({ firstId, texts }: Piece, { log, signal }: RestoreJob): Promise<void> {
  const [found] = await log.appendBatch(texts, { key: `restore:${firstId}`, signal });
  if (found?.id !== firstId)
    throw new ExitError('failed', `message ${firstId} got id ${found?.id}: another client is writing to this cluster`);
}

const addTo = (digest: Hash, id: number, text: string): Hash => digest.update(`${id} ${text.length} ${text}`);

/** Reads the log back. It compares digests because standard input cannot be read a second time. */
async function verify(parser: BackupParser, expected: Hash, job: RestoreJob): Promise<void> {
  const { log, signal, progress } = job;
  const digest = createHash('sha256');
  for await (const { id, text } of messagesIn(job)) {
    addTo(digest, id, text);
    progress.tell(() => `verifying message ${id}`);
  }
  const nextId = await idAfter(log, parser.lastId, { linearizable: true, signal });
  if (nextId < idsToSkipTo(parser).leap || !digest.digest().equals(expected.digest()))
    throw new ExitError(
      'failed',
      'The restored log differs from the backup: it was written to or trimmed meanwhile. Restore into a new cluster that nothing else uses.',
    );
}
