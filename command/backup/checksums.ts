/**
 * Checksums of a backup's files, which its bookmark stores. They cover the text of the lines, so another encoding or other line ends
 * do not change them. They also stay true if a later run is killed before it has replaced the bookmark.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { linesOf, type Reading } from '../shared/inputs.ts';
import { streamsPathOf } from './streamsFile.ts';

export interface Checksums {
  /** `plain` covers this many lines of the first file, which only grows. */
  readonly count: number;
  readonly plain: string;
  /** Each run replaces `FILE.streams`. Its header tells whether `streams` is about the one that is there now. */
  readonly header: string;
  readonly streams: string;
}

async function digestOf(path: string, maxLines: number, reading: Reading): Promise<string> {
  if (!existsSync(path)) return '';
  const hash = createHash('sha256');
  let left = maxLines;
  for await (const lines of linesOf(path, reading)) {
    const texts = lines.flatMap(({ text }) => text.trim() || []).slice(0, left);
    for (const text of texts) hash.update(text);
    left -= texts.length;
    if (left === 0) break;
  }
  return hash.digest('hex');
}

export const checksumsOf = async (path: string, count: number, reading: Reading): Promise<Checksums> => ({
  count,
  plain: await digestOf(path, count, reading),
  header: await digestOf(streamsPathOf(path), 1, reading),
  streams: await digestOf(streamsPathOf(path), Infinity, reading),
});

/** Whether one of the messages that these checksums cover has changed. */
export const hasChangedMessage = async (path: string, saved: Checksums, reading: Reading): Promise<boolean> =>
  (await digestOf(path, saved.count, reading)) !== saved.plain;

/** The path of the file that has changed since these checksums were saved, if any. */
export async function changedFile(path: string, saved: Checksums, reading: Reading): Promise<string | undefined> {
  const found = await checksumsOf(path, saved.count, reading);
  if (found.plain !== saved.plain) return path;
  return found.header === saved.header && found.streams !== saved.streams ? streamsPathOf(path) : undefined;
}
