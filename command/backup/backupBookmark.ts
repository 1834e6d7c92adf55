/**
 * `FILE.bookmark` records which log a backup file came from.
 *
 * A backup normally recognizes its log by the file's last message. The bookmark is needed only when a trim has removed that
 * message. It is a separate file so that the backup stays a plain list of messages, and `restore` never reads it.
 */
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import type { BackupFile } from './backupFile.ts';

export const bookmarkPathOf = ({ path }: BackupFile): string => `${path}.bookmark`;

/** Ties the bookmark to one backup, in case another backup is later moved to the same path. */
const fingerprintOf = ({ firstLine }: BackupFile): string => createHash('sha256').update(firstLine).digest('hex');

export const saveBookmark = (file: BackupFile, bookmark: string): Promise<void> =>
  writeFile(bookmarkPathOf(file), `${bookmark} ${fingerprintOf(file)}\n`, { flush: true });

/** Returns undefined if there is no usable bookmark. That includes one from release 0.1.0, whose nodes do not name their log. */
export async function loadBookmark(file: BackupFile): Promise<string | undefined> {
  const text = await readFile(bookmarkPathOf(file), 'utf8').catch(() => '');
  const [, bookmark, fingerprint] = /^([!-~]{1,100}@\d{1,16}) (\w+)/.exec(text) ?? [];
  return fingerprint === fingerprintOf(file) ? bookmark : undefined;
}
