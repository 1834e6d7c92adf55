/** Whole reads of a log, as text that can be compared. An error is its code. */

import { HttpError } from '../../../api/errors.ts';
import type { StreamMessage } from '../../../database/reading/reading.ts';
import type { Reader } from '../../../http/streams/reader.ts';
import { prefixMessagesBefore } from '../../../http/streams/scrollback.ts';
import type { Log, TwoLogs } from './twoLogs.ts';

export const linesOf = (found: readonly StreamMessage[] | HttpError): string[] =>
  found instanceof HttpError
    ? [found.code]
    : found.map(({ row, offset, count, time, value }) => `${row.name} ${offset} ${count} ${time} ${value}`);

export async function readAll(reader: Reader): Promise<string[]> {
  const lines: string[] = [];
  while (!reader.isUpToDate) {
    const found = await reader.next();
    lines.push(...linesOf(found));
    if (found instanceof HttpError) break;
  }
  return lines;
}

export async function readPrefixBackwards(
  { view }: TwoLogs,
  log: Pick<Log, 'streams'>,
  prefix: string,
  end: number,
): Promise<string[]> {
  const lines: string[] = [];
  for (let before: number | null = end; before !== null;) {
    const page = await prefixMessagesBefore(log.streams, view, prefix, before, 7);
    if (page instanceof HttpError) return [page.code, ...lines];
    lines.unshift(...linesOf(page.messages));
    before = page.previous;
  }
  return lines;
}
