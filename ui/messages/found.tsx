/** What a search finds besides the messages of the open source: streams by their names and, for the whole log, their messages. */
import { useEffect, useMemo } from 'preact/hooks';
import type { ListedStream } from '../../client/index.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { place } from '../address.ts';
import { call, listStreams } from '../api.ts';
import { listWorkers, OwnerLink, useWorkers, withoutHelpers } from '../consumers/helpers.tsx';
import type { Worker } from '../consumers/kinds.ts';
import { itemsNamed, pageOf, streamsFor } from '../consumers/owners.ts';
import { words as consumerWords, Progress as Loading, StreamLink } from '../consumers/parts.tsx';
import { format, wordsOf } from '../preferences.ts';
import { Count, Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { soughtIn } from './parseAddress.ts';
import { Search } from './search.ts';
import { streamSource } from './streamSource.ts';
import { Table as MessageTable } from './table.tsx';
import { Progress } from './tools.tsx';
import { messageWords } from './words.ts';

const limit = 1000;
const shownNames = 20;

/** The streams with the text in their name. The streams of jobs and instances with this id are among them, however many there are. */
async function streamsNamed(text: string, prefixes: readonly string[], signal: AbortSignal) {
  const list = (query: RouteQuery<'GET /v1/streams'>) => listStreams({ query, signal, timeoutMs: 120_000 });
  const [workers, lists] = await Promise.all([
    listWorkers(signal),
    Promise.all(prefixes.map((prefix) => list({ prefix, contains: text, limit }))),
  ]);
  const streams = lists.flat();
  const isCut = streams.length >= limit;
  for (const name of streamsFor(workers, text)) {
    // The id of a job may be escaped in the name of its stream.
    const mayBeMissed = (isCut || !name.includes(text)) && !streams.some(({ stream }) => stream === name);
    if (!mayBeMissed || !prefixes.some((prefix) => name.startsWith(prefix))) continue;
    const first = await list({ prefix: name, limit: 1 }).catch(() => []); // The text may be too long for a name.
    streams.push(...first.filter(({ stream }) => stream === name));
  }
  return { workers, streams, isCut, cleanedUp: await findCleanedUp(workers, text, signal) };
}

/** The former streams of the dead jobs with this id, which outlive them. */
async function findCleanedUp(workers: readonly Worker[], id: string, signal: AbortSignal): Promise<string[]> {
  const names: string[] = [];
  for (const queue of workers.filter(({ kind, main }) => kind === 'queue' && main.dead > 0)) {
    const input = { params: { name: queue.name }, query: { id }, signal };
    const job = await call('GET /v1/queues/:name/job', input).catch(() => undefined); // Most queues have no such job.
    if (job?.cleaned_up) names.push(...streamsFor([queue], id));
  }
  return names;
}

export function FoundNames({ text, prefixes }: { readonly text: string; readonly prefixes: readonly string[] }) {
  const [w, f] = [{ ...consumerWords.value, ...wordsOf(messageWords) }, format.value];
  const read = usePolled((signal) => streamsNamed(text, prefixes, signal));
  const { workers = [], streams = [], isCut, cleanedUp = [] } = read.value ?? {};
  const { items, only } = itemsNamed(workers, [...streams.map(({ stream }) => stream), ...cleanedUp], text);
  // Only the header's search goes straight to its one result. The page's own search always shows the list.
  const target = only && soughtIn(place.value) === text ? pageOf(only) : undefined;
  useEffect(() => {
    if (target) location.replace(target);
  }, [target]);
  // A search for 12 puts `orders/12` before `orders/120`.
  const rankOf = ({ stream }: ListedStream): number => stream.length - 1000 * Number(`/${stream}`.endsWith(`/${text}`));
  const { rows: all, toggle } = withoutHelpers(streams, workers);
  const shown = all.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, shownNames);
  return (
    <div class="panel consumers">
      {items.length > 0 && (
        <ul class="banner owner" aria-label={w.items}>
          {items.map((item) => (
            <li key={pageOf(item)}>
              <OwnerLink {...item} />
            </li>
          ))}
        </ul>
      )}
      <div class="panel-head">
        <h3>
          {w.named(text)} {read.value && <Count shown={shown.length} of={all.length} />}{' '}
          {isCut && <span class="faint">{w.orMore}</span>}
        </h3>
        {toggle}
      </div>
      <Loading {...read} />
      {all.length > 0 && (
        <Table label={w.named(text)} texts={[w.stream, w.lastWrite]} numbers={[w.messages]}>
          {shown.map(({ stream, written_at, messages }) => (
            <tr key={stream}>
              <th scope="row">
                <StreamLink name={stream} />
              </th>
              <td>{written_at && f.moment(Date.parse(written_at))}</td>
              <td class="number">{f.count(messages)}</td>
            </tr>
          ))}
        </Table>
      )}
    </div>
  );
}

export function FoundInStreams({ text }: { readonly text: string }) {
  const search = useMemo(() => new Search(), []);
  useEffect(() => {
    void search.start(streamSource('*'), { text, onlyViolations: false });
    return () => search.stop();
  }, []);
  const found = search.found.value;
  const { rows, toggle } = withoutHelpers(found?.rows ?? [], useWorkers());
  return (
    found && (
      <div class="panel">
        <h3>{wordsOf(messageWords).allStreams}</h3>
        <Progress search={search} found={{ ...found, rows }} total={undefined} />
        {toggle}
        {rows.length > 0 && <MessageTable lines={rows} stream="*" />}
      </div>
    )
  );
}
