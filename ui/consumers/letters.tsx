/** A group's open dead letters, oldest first, with a filter and paging. */

import type { GroupSummary } from '../../client/index.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { actionCount } from '../actions.tsx';
import { useList } from '../api.ts';
import { SearchBox } from '../controls.tsx';
import { linkTo } from '../messages/address.ts';
import { idIn } from '../messages/parseAddress.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { usePages } from '../pages.tsx';
import { format } from '../preferences.ts';
import { Count, Table } from '../table.tsx';
import { Action, type Target } from './actions.tsx';
import { Progress, StreamLink, words } from './parts.tsx';

export const pageRows = 20;

/** Whoever may write to `dead/GROUP` can put anything there, so only `letter` is trusted. */
export type Letter = Readonly<Record<string, unknown> & { letter: string }>;

/** The letters are read again only when their number changes, because a filter makes the node read them all. */
export const useLetters = ({ group, dead }: GroupSummary, query: RouteQuery<'GET /v1/groups/:name/dead'>) =>
  useList(
    'GET /v1/groups/:name/dead',
    { params: { name: group }, query: { limit: pageRows, ...query } },
    `${dead} ${actionCount.value}`,
  );

export function Letters(summary: GroupSummary) {
  const w = words.value;
  const { group, dead } = summary;
  const target = { group, isQueue: 'queue' in summary };
  const { contains = '', after, pager, search } = usePages<string>('letters', [w.older, w.newer]);
  const read = useLetters(summary, { contains, after });
  const letters = read.value ?? [];
  // A page of large letters ends early, so only another call can tell whether more follow.
  const last = letters.at(-1)?.letter;
  const hasMore = !!useLetters(summary, { contains, limit: 1, after: last }).value?.length;
  const chosen = contains
    ? { about: w.shownLetters(letters.length), targets: letters.map(({ letter }) => ({ letter })) }
    : { about: w.allLetters(group) };
  return (
    <section class="panel" aria-label={w.dead}>
      <div class="panel-head">
        <h3>
          {w.dead} <Count shown={letters.length} of={dead} />
        </h3>
        <SearchBox label={w.filter} initial={contains} onSearch={search} />
      </div>
      <Progress {...read} />
      {read.value?.length === 0 && <p class="faint">{dead === 0 ? w.noLetters : w.noneHere}</p>}
      {letters.length > 0 && <LetterTable {...target} letters={letters} />}
      <div class="panel-head paging">
        {pager(hasMore && last)}
        {letters.length > 0 && (
          <span>
            {chosen.about}: <Action {...target} action="replay" {...chosen} />{' '}
            <Action {...target} action="discard" {...chosen} />
          </span>
        )}
      </div>
    </section>
  );
}

export function LetterTable({ group, isQueue, letters }: Target & { readonly letters: readonly Letter[] }) {
  const w = words.value;
  return (
    <Table kind="letters" label={w.tableOf(`${w.dead} (${group})`)} texts={[w.message, w.error]} numbers={[w.actions]}>
      {letters.map((letter) => (
        <LetterRow key={letter.letter} group={group} isQueue={isQueue} letter={letter} />
      ))}
    </Table>
  );
}

function LetterRow({ group, isQueue, letter }: Target & { readonly letter: Letter }) {
  const [w, f] = [words.value, format.value];
  const { stream, offset, time, failures, error, lost } = letter;
  const name = typeof stream === 'string' && /^\P{Cs}{1,255}$/u.test(stream) ? stream : null;
  const id = (typeof offset === 'string' && idIn(offset)) || undefined;
  const atMs = typeof time === 'string' ? Date.parse(time) : 0;
  const chosen = { group, isQueue, about: oneLine(name ?? letter.letter), targets: [{ letter: letter.letter }] };
  return (
    <tr>
      <th scope="row">
        {name === null ? <i>{w.notALetter}</i> : <StreamLink name={name} id={id} />}
        {atMs > 0 && <small class="faint">{f.moment(atMs)}</small>}
      </th>
      <td>
        {typeof lost === 'number' && <span class="warn">{w.lost(f.count(lost))}</span>}
        {typeof error === 'string' && <bdi class="bad">{oneLine(error.slice(0, 255))}</bdi>}
        <small class="faint">
          {typeof failures === 'number' && `${w.failedTimes(failures)} · `}
          <a href={linkTo(`dead/${group}`, Number.parseInt(letter.letter, 10))}>{w.open}</a>
        </small>
      </td>
      <td class="number buttons">
        {id && <Action action="replay" {...chosen} />} <Action action="discard" {...chosen} />
      </td>
    </tr>
  );
}
