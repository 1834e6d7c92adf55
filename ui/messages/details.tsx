/** What is happening to a stream: the job or workflow instance that it belongs to, what each group is doing with it, and its timers. */

import type { ListedStream } from '../../client/index.ts';
import { jsonText } from '../../client/stored.ts';
import type { GroupJson } from '../../client/wire.ts';
import { may } from '../access.ts';
import { Outcome } from '../actions.tsx';
import { isStream, useList } from '../api.ts';
import { OwnerLink, useWorkers } from '../consumers/helpers.tsx';
import { LetterTable, pageRows, useLetters } from '../consumers/letters.tsx';
import { ownerOf } from '../consumers/owners.ts';
import { words } from '../consumers/parts.tsx';
import { PositionRow } from '../consumers/position.tsx';
import { format } from '../preferences.ts';
import { Count, Table } from '../table.tsx';
import { oneLine } from './rowWindow.ts';

type Reader = GroupJson & Required<Pick<GroupJson, 'position'>>;
const textOf = (value: unknown): string => oneLine((typeof value === 'string' ? value : jsonText(value)).slice(0, 255));

/** The row of one stream, if it exists. A listing needs the right for a prefix. */
export const useStream = (name: string | null): ListedStream | undefined =>
  useList('GET /v1/streams', name && may(`read:${name}`) ? { query: { prefix: name, limit: 1 } } : null)
    .value?.filter(isStream)
    .find(({ stream }) => stream === name);

export function Details(listed: ListedStream) {
  const w = words.value;
  const groups =
    useList('GET /v1/groups', { query: { stream: listed.stream } }).value?.filter(
      (group): group is Reader => !!group.position,
    ) ?? [];
  const owner = ownerOf(useWorkers() ?? [], listed.stream);
  return (
    <div class="consumers details">
      <Outcome />
      {owner && (
        <p class="banner owner">
          <OwnerLink {...owner} />
          {owner.id !== undefined && <small>{w[`itemPage_${owner.kind}`]}</small>}
        </p>
      )}
      {groups.length > 0 && (
        <Table kind="readers" label={w.tableOf(w.groups)} texts={[w.group, w.status]} numbers={[w.lag, w.actions]}>
          {groups.map((reader) =>
            reader.dead > 0 && may(`read=dead/${reader.group}`) ? (
              <WithLetters key={reader.group} {...reader} />
            ) : (
              <GroupRow key={reader.group} reader={reader} isDead={reader.dead > 0 ? undefined : false} />
            ),
          )}
        </Table>
      )}
      {listed.timers && <Timers {...listed} />}
    </div>
  );
}

/** `isDead` is undefined if we cannot tell whether the stream has dead letters. */
function GroupRow({ reader, isDead }: { readonly reader: Reader; readonly isDead: boolean | undefined }) {
  const w = words.value;
  const done = isDead ? <b class="bad">✕ {w.isDead}</b> : isDead === undefined ? w.mayBeDead : undefined;
  return (
    <PositionRow summary={reader} position={reader.position} done={done}>
      <a href={`#consumers/${reader.group}`}>{reader.group}</a>
    </PositionRow>
  );
}

function WithLetters(reader: Reader) {
  const { group, position } = reader;
  const letters = useLetters(reader, { stream: position.stream }).value;
  return (
    <>
      <GroupRow reader={reader} isDead={letters && letters.length > 0} />
      {!!letters?.length && (
        <tr>
          <td colSpan={4}>
            <LetterTable group={group} letters={letters} />
            {letters.length === pageRows && <a href={`#consumers/${group}/dead`}>{words.value.onlyOldest(pageRows)}</a>}
          </td>
        </tr>
      )}
    </>
  );
}

function Timers({ stream, timers: count }: ListedStream) {
  const w = words.value;
  const timers = useList('GET /v1/timers/*name', { params: { name: stream }, query: { limit: 100 } }).value ?? [];
  return (
    <div>
      <h4>
        {w.timers} <Count shown={timers.length} of={count} />
      </h4>
      <Table label={w.tableOf(w.timers)} texts={[w.name, w.due, w.message]}>
        {timers
          .toSorted((a, b) => a.at.localeCompare(b.at))
          .map(({ timer, at, value }) => (
            <tr key={timer}>
              <th scope="row">{oneLine(timer)}</th>
              <td class="buttons">{format.value.moment(Date.parse(at))}</td>
              <td>
                <code>{textOf(value)}</code>
              </td>
            </tr>
          ))}
      </Table>
    </div>
  );
}
