/** What the Messages page reads from, a page at a time and in either direction. The source of the whole log is here too. */
import type { LogError, Message, Session } from '../../client/index.ts';
import { judged } from '../rings.ts';
import { bytesIn, type Row } from './rowWindow.ts';

export interface Page {
  /** Whole messages, oldest first. There may be fewer than were asked for, even if older ones exist. */
  readonly rows: readonly Row[];
  /** Set if no older message can be read, either because there never was one or because it was removed. */
  readonly start: 'first' | 'trimmed' | null;
}
export interface Source {
  /** The messages directly before an id, or the newest for `Infinity`. A page without `start` is never empty. */
  before(id: number, count: number, signal: AbortSignal): Promise<Page>;
  /** The messages directly after an id, oldest first. Removed messages are skipped. */
  after(id: number, count: number, signal: AbortSignal): Promise<readonly Row[]>;
  /** Returns undefined if the message does not exist, or no longer does. */
  get(id: number, signal: AbortSignal): Promise<Row | undefined>;
  /** Returns some of the rows that no longer exist. It matters only for a prefix, because the others lose their oldest messages first. */
  findRemoved?(rows: readonly Row[], signal: AbortSignal): Promise<readonly Row[]>;
  /** The first message from this time on. Only streams and prefixes can be read by time. */
  since?(time: Date, signal: AbortSignal): Promise<Row | undefined>;
}

/** After this long, the page says that the node does not answer. It keeps trying. */
export const timeoutMs = 5000;

/** Returns the error if it has this code, and throws it otherwise. */
export function only(code: string, error: unknown): LogError {
  if ((error as LogError).code !== code) throw error;
  return error as LogError;
}

/** `isReported` tells whether a node has reported a message as a violation. */
export function logSource(log: Session<string>, isReported: (id: number) => boolean = () => false): Source {
  const rowOf = ({ id, lamport, nodeId, seen, time, text }: Message<string>): Row => ({
    id,
    lamport,
    origin: nodeId,
    seen,
    physicalSeconds: time.getTime() / 1000,
    content: text,
    bytes: bytesIn(text),
    violation: isReported(id),
  });
  /** Reads up to the first gap in the ids, and returns that gap too. */
  async function read(range: { after: number; limit: number } | { last: number }, signal: AbortSignal) {
    const rows: Row[] = [];
    try {
      for await (const message of log.read({ ...range, signal, timeoutMs })) rows.push(rowOf(message));
      return { rows, gap: null };
    } catch (error) {
      const { lastId = 0, firstId = 0 } = only('MESSAGE_GONE', error);
      return { rows, gap: { lastId, firstId } };
    }
  }
  async function before(id: number, count: number, signal: AbortSignal): Promise<Page> {
    // Detecting a violation needs the previous message, so we read one more and then drop it.
    const after = Math.max(0, id - count - 2);
    const limit = id - 1 - after;
    if (limit <= 0) return { rows: [], start: 'first' };
    let { rows, gap } = await read(id === Infinity ? { last: count + 1 } : { after, limit }, signal);
    let isTrimmed = false;
    while (gap && gap.firstId < id) {
      const next = await read({ after: gap.firstId - 1, limit: Math.min(count + 1, id - gap.firstId) }, signal);
      if (next.rows.length === 0 && next.gap === null) break; // The log ends with this gap.
      [isTrimmed, rows, gap] = [gap.lastId === 0, next.rows, next.gap];
    }
    if (rows[0] !== undefined) {
      const start = rows[0].id === 1 ? 'first' : isTrimmed ? 'trimmed' : null;
      return { rows: judged(rows).slice(start === null && rows.length > count ? 1 : 0), start };
    }
    // A gap may span a billion ids, so it is skipped in one step.
    if (gap) return gap.lastId === 0 ? { rows, start: 'trimmed' } : before(gap.lastId + 1, count, signal);
    if (id < Infinity) return before(Infinity, count, signal); // The id lies beyond the end of the log.
    return { rows, start: (await read({ after: 0, limit: 1 }, signal)).gap ? 'trimmed' : 'first' };
  }
  async function after(id: number, limit: number, signal: AbortSignal): Promise<readonly Row[]> {
    const { rows, gap } = await read({ after: id, limit }, signal);
    return gap && rows.length === 0 ? after(gap.firstId - 1, limit, signal) : rows;
  }
  const get: Source['get'] = (id, signal) =>
    log.get(id, { signal, timeoutMs }).then(
      (message) => message && rowOf(message),
      (error) => void only('MESSAGE_GONE', error),
    );
  return { before, after, get };
}

export const firstPageSize = 4;
const pageBytes = 2_000_000;
/** A message may have a megabyte, so pages start small, and grow while their messages turn out to be small. */
export function nextPageSize(size: number, rows: readonly Row[], max: number): number {
  if (rows.length === 0) return size;
  const bytesEach = rows.reduce((sum, { bytes }) => sum + bytes, 1) / rows.length;
  return Math.min(max, size * 10, Math.ceil(pageBytes / bytesEach));
}
