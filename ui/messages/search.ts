/** Searches whole messages, newest first. A search for violations runs oldest first, because they depend on earlier messages. */
import { signal } from '@preact/signals';
import { readingsOf } from '../../api/jsonReadings.ts';
import { judged } from '../rings.ts';
import { idIn } from './parseAddress.ts';
import { type Row, shortened } from './rowWindow.ts';
import { firstPageSize, nextPageSize, type Source } from './source.ts';

export const maxFound = 500;
const maxPageSize = 10_000;

export interface Query {
  readonly text: string;
  readonly onlyViolations: boolean;
}
export interface Found {
  readonly query: Query;
  /** Shortened to the text around the match, and oldest first. */
  readonly rows: readonly Row[];
  /** How many messages have been searched, and their lowest and highest id. */
  readonly count: number;
  readonly from: number;
  readonly to: number;
  /** `full` means that the search stopped at `maxFound` results. */
  readonly state: 'searching' | 'done' | 'full' | 'stopped' | 'failed';
  readonly error?: string;
}

/** The rows whose content, id, stream or node matches. Binary content matches in hexadecimal and as text. */
export function matching(rows: readonly Row[], { text, onlyViolations }: Query): readonly Row[] {
  const wanted = text.trim();
  const pattern = new RegExp(wanted.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'i');
  const id = idIn(wanted);
  return rows.flatMap((row) => {
    if (onlyViolations && !row.violation) return [];
    const content = readingsOf(row.content).find((reading) => pattern.test(reading));
    if (content !== undefined) return shortened({ ...row, content }, content.search(pattern));
    const isNamed =
      row.id === id ||
      (row.stream && pattern.test(row.stream)) ||
      (row.origin !== undefined && String(row.origin) === wanted);
    return isNamed || (row.data && pattern.test(new TextDecoder().decode(row.data))) ? shortened(row) : [];
  });
}

async function* pagesOf(source: Source, isForward: boolean, signal: AbortSignal): AsyncGenerator<readonly Row[]> {
  let [id, size, lamport] = [isForward ? 0 : Infinity, firstPageSize, 0];
  // A forward search ends where the log ended when it began, or it could chase a fast writer for ever.
  const lastId = isForward ? ((await source.before(Infinity, 1, signal)).rows.at(-1)?.id ?? 0) : Infinity;
  for (;;) {
    const { rows, start } = isForward
      ? { rows: judged(await source.after(id, size, signal), lamport), start: null }
      : await source.before(id, size, signal);
    if (rows.length === 0) return;
    yield rows;
    id = (rows.at(isForward ? -1 : 0) as Row).id;
    if (start !== null || id >= lastId) return;
    lamport = rows.reduce((highest, row) => Math.max(highest, row.lamport), lamport);
    size = nextPageSize(size, rows, maxPageSize);
  }
}

export class Search {
  /** Null while there is no search. */
  readonly found = signal<Found | null>(null);
  #running = new AbortController();

  async start(source: Source, query: Query): Promise<void> {
    this.#running.abort();
    this.#running = new AbortController();
    const { signal } = this.#running;
    this.found.value = { query, rows: [], count: 0, from: Infinity, to: 0, state: 'searching' };
    const update = (change: (found: Found) => Partial<Found>): void => {
      const found = this.found.peek();
      if (found !== null && !signal.aborted) this.found.value = { ...found, ...change(found) };
    };
    try {
      // A message that is named by its id is fetched first, so that it need not wait for its turn.
      const id = idIn(query.text);
      const named = id === null ? [] : (await source.before(id + 1, 1, signal).catch(() => null))?.rows;
      update(() => ({ rows: matching(named?.filter((row) => row.id === id) ?? [], query) }));
      for await (const page of pagesOf(source, query.onlyViolations, signal)) {
        const known = new Set(this.found.peek()?.rows.map((row) => row.id));
        const more = matching(page, query).filter((row) => !known.has(row.id));
        const room = maxFound - known.size;
        const taken = query.onlyViolations ? more.slice(0, room) : more.slice(Math.max(0, more.length - room));
        // If there are too many matches, the search has only covered the messages up to the first one that is left out.
        const next = more.at(query.onlyViolations ? room : -room - 1)?.id;
        const covered = page.filter(({ id }) => next === undefined || (query.onlyViolations ? id < next : id > next));
        update(({ rows, count, from, to }) => ({
          rows: [...rows, ...taken].sort((a, b) => a.id - b.id),
          count: count + covered.length,
          from: Math.min(from, covered[0]?.id ?? from),
          to: Math.max(to, covered.at(-1)?.id ?? to),
        }));
        if (next !== undefined) return update(() => ({ state: 'full' }));
      }
      update(() => ({ state: 'done' }));
    } catch (error) {
      update(() => ({ state: 'failed', error: (error as Error).message }));
    }
  }

  /** Stops searching, and keeps the results. */
  stop(): void {
    this.#running.abort();
    const found = this.found.peek();
    if (found?.state === 'searching') this.found.value = { ...found, state: 'stopped' };
  }
  clear(): void {
    this.#running.abort();
    this.found.value = null;
  }
  drop(isRemoved: (row: Row) => boolean): void {
    const found = this.found.peek();
    if (found !== null) this.found.value = { ...found, rows: found.rows.filter((row) => !isRemoved(row)) };
  }
}
