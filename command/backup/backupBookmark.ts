/**
 * `FILE.bookmark` records which log a backup file came from, and after a complete run, the checksums of the backup's files.
 *
 * A backup normally recognizes its log by the file's last message. The bookmark is needed only when a trim has removed that
 * message. It is a separate file so that the backup stays a plain list of messages, and `restore` can do without it.
 */
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { messageOf } from '../../server/messageOf.ts';
import { decodeFile } from '../../server/textFile.ts';
import { privateFile } from '../../storage/modes.ts';
import { ExitError } from '../shared/exitError.ts';
import type { BackupFile } from './backupFile.ts';
import type { Checksums } from './checksums.ts';

export type NamedFile = Pick<BackupFile, 'path' | 'firstLine'>;

export const bookmarkPathOf = ({ path }: Pick<BackupFile, 'path'>): string => `${path}.bookmark`;

/** Ties the bookmark to one backup, in case another backup is later moved to the same path. */
export const fingerprintOf = ({ firstLine }: NamedFile): string => createHash('sha256').update(firstLine).digest('hex');

export function saveBookmark(file: NamedFile, bookmark: string, sums?: Checksums): Promise<void> {
  const more = sums ? [sums.count, sums.plain, sums.header, sums.streams] : [];
  return writeFile(bookmarkPathOf(file), `${[bookmark, fingerprintOf(file), ...more].join(' ')}\n`, {
    flush: true,
    mode: privateFile,
  });
}

interface Loaded {
  /** A bookmark file that does not name its log has neither this nor `logId`. */
  readonly bookmark?: string | undefined;
  readonly logId?: string | undefined;
  readonly checksums?: Checksums | undefined;
}

/** A file in another encoding is refused, because a restore that ignored it would skip the checksums. */
async function readBookmarkFile(path: string): Promise<string> {
  const bytes = await readFile(path).catch(() => Buffer.alloc(0));
  try {
    return decodeFile(bytes);
  } catch (error) {
    throw new ExitError('failed', `${path}: ${messageOf(error)}, or delete it to do without the checksums`);
  }
}

/** The result is empty if the bookmark is missing, or belongs to another backup. */
export async function loadBookmark(file: NamedFile): Promise<Loaded> {
  const text = await readBookmarkFile(bookmarkPathOf(file));
  const [first = '', fingerprint, count, plain, header = '', streams = ''] = text.trimEnd().split(' ');
  const checksums = plain ? { count: Number(count), plain, header, streams } : undefined;
  const [bookmark, logId] = /^([!-~]{1,100})@\d{1,16}$/.exec(first) ?? [];
  return fingerprint === fingerprintOf(file) ? { bookmark, logId, checksums } : {};
}
