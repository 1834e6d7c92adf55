/** Keeps one level of the stream tree up to date. */
import { useEffect, useRef } from 'preact/hooks';
import { log } from '../log.ts';
import { type Polled, usePolled } from '../usePolled.ts';
import { nameOf, nextRow, type Row } from './levels.ts';

export interface Level {
  readonly rows: readonly Row[];
  /** Whether the latest listing has succeeded. */
  readonly isListed?: true;
  /** If there are more entries, the number of rows that come before them. */
  readonly moreAt?: number | undefined;
  /** Why the latest listing failed. The rows are then old. */
  readonly error?: Polled<Level>['error'];
}

/** Each listing costs the node a pass over all streams, so a page makes about one a second, however many folders are open. */
let openLevels = 0;
const pauseMs = (): number => Math.max(2, openLevels) * 1000;
/** All levels refresh at the same moments, so that a folder's totals agree with its contents. The 100 ms allow for early timers. */
const untilRefreshMs = (): number => pauseMs() + 100 - ((performance.now() + 100) % pauseMs());

/** Lists the first entries, and after them the wanted one if it comes later. */
async function list(prefix: string, limit: number, wanted: string | undefined, signal: AbortSignal) {
  const options = { prefix, delimiter: '/', signal, timeoutMs: 5_000 } as const;
  const session = log.session(); // An older session would refuse a log that has been replaced.
  const entries = await session.listStreams({ ...options, limit: limit + 1 });
  const [next] = entries.splice(limit);
  if (next && wanted !== undefined && wanted >= nameOf(next)) {
    // A stream is the first name with its own prefix. A folder comes right after the names that have `.` instead of its `/`.
    const start = wanted.endsWith('/') ? { after: `${wanted.slice(0, -1)}.\uffff` } : { prefix: wanted };
    const found = await session.listStreams({ ...options, ...start, limit: 1 });
    entries.push(...found.filter((entry) => nameOf(entry) === wanted));
  }
  return { entries, moreAt: next && limit };
}

export function useLevel(prefix: string, limit: number, wanted: string | undefined): Level {
  const sought = useRef(wanted);
  const shown = useRef<Level>({ rows: [] });
  // Selecting a stream among the first entries needs no new listing.
  const isShown = shown.current.rows.slice(0, shown.current.moreAt).some(({ entry }) => nameOf(entry) === wanted);
  if (wanted !== undefined && !isShown) sought.current = wanted;
  useEffect(() => {
    openLevels++;
    return () => void openLevels--;
  }, []);
  const { value = shown.current, error } = usePolled(
    async (signal): Promise<Level> => {
      const { entries, moreAt } = await list(prefix, limit, sought.current, signal);
      const old = new Map(shown.current.rows.map((row) => [nameOf(row.entry), row]));
      const rows = entries.map((entry) => nextRow(old.get(nameOf(entry)), entry, performance.now(), 5 * pauseMs()));
      return { rows, isListed: true, moreAt };
    },
    { pauseMs: untilRefreshMs, inputs: [prefix, limit, sought.current] },
  );
  shown.current = error ? { rows: value.rows.map(({ entry }) => ({ entry })), error } : value;
  return shown.current;
}
