/** What a search finds besides the messages of the open source: streams by their names and, for the whole log, their messages. */
import { useEffect, useMemo } from 'preact/hooks';
import type { ListedStream } from '../../client/types.ts';
import { call, listAt } from '../api.ts';
import { Progress as Loading, StreamLink } from '../consumers/parts.tsx';
import { format, words, wordsOf } from '../preferences.ts';
import { Count, Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { prefixSource } from './prefixSource.ts';
import { Search } from './search.ts';
import { Table as MessageTable } from './table.tsx';
import { Progress } from './tools.tsx';
import { messageWords } from './words.ts';

const limit = 1000;
const shownNames = 20;

export function FoundNames({ text, prefixes }: { readonly text: string; readonly prefixes: readonly string[] }) {
  const [w, f] = [{ ...words.value, ...wordsOf(messageWords) }, format.value];
  const read = usePolled((signal) =>
    Promise.all(
      prefixes.map((prefix) => listAt<ListedStream>('/v1/streams', { prefix, contains: text, limit }, signal, 120_000)),
    ),
  );
  // A search for 12 puts `orders/12` before `orders/120`.
  const rankOf = ({ stream }: ListedStream): number => stream.length - 1000 * Number(`/${stream}`.endsWith(`/${text}`));
  const all = read.value?.flat().sort((a, b) => rankOf(a) - rankOf(b)) ?? [];
  const shown = all.slice(0, shownNames);
  return (
    <div class="panel consumers">
      <h3>
        {w.named(text)} {read.value && <Count shown={shown.length} of={all.length} />}{' '}
        {all.length >= limit && <span class="faint">{w.orMore}</span>}
      </h3>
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
    void search.start(prefixSource(call, '*'), { text, onlyViolations: false });
    return () => search.stop();
  }, []);
  const found = search.found.value;
  return (
    found && (
      <div class="panel">
        <h3>{wordsOf(messageWords).allStreams}</h3>
        <Progress search={search} found={found} total={undefined} />
        {found.rows.length > 0 && <MessageTable lines={found.rows} stream="*" />}
      </div>
    )
  );
}
