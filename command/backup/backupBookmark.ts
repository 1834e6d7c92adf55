/**
 * `FILE.bookmark` records which log a backup file came from, and after a complete run, whether the backup has `FILE.streams`.
 *
 * A backup normally recognizes its log by the file's last message. The bookmark is needed only when a trim has removed that
 * message. It is a separate file so that the backup stays a plain list of messages, and `restore` can do without it.
 */
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import type { BackupFile } from './backupFile.ts';

export type NamedFile = Pick<BackupFile, 'path' | 'firstLine'>;
type Contents = 'plain' | 'streams';

export const bookmarkPathOf = ({ path }: Pick<BackupFile, 'path'>): string => `${path}.bookmark`;

/** Ties the bookmark to one backup, in case another backup is later moved to the same path. */
export const fingerprintOf = ({ firstLine }: NamedFile): string => createHash('sha256').update(firstLine).digest('hex');

export const saveBookmark = (file: NamedFile, bookmark: string, contents?: Contents): Promise<void> =>
  writeFile(bookmarkPathOf(file), `${bookmark} ${fingerprintOf(file)}${contents ? ` ${contents}` : ''}\n`, {
    flush: true,
  });

interface Loaded {
  /** Nodes of release 0.1.0 do not name their log, so a backup of those has neither this nor `logId`. */
  readonly bookmark?: string | undefined;
  readonly logId?: string | undefined;
  readonly contents?: Contents | undefined;
}

/** The result is empty if the bookmark is missing, or belongs to another backup. */
export async function loadBookmark(file: NamedFile): Promise<Loaded> {
  const text = await readFile(bookmarkPathOf(file), 'utf8').catch(() => '');
  const [first = '', fingerprint, contents] = text.trimEnd().split(' ');
  const [bookmark, logId] = /^([!-~]{1,100})@\d{1,16}$/.exec(first) ?? [];
  return fingerprint === fingerprintOf(file) ? { bookmark, logId, contents: contents as Contents | undefined } : {};
}
