/** What is happening to a stream: the state of its workflow, what each group is doing with it, and its timers. */
import type { GroupPosition, GroupSummary, ListedStream } from '../../client/types.ts';
import type { StateRecord } from '../../client/workflows/types.ts';
import { may } from '../access.ts';
import { useList } from '../api.ts';
import { Outcome } from '../consumers/actions.tsx';
import { LetterTable, pageRows, useLetters } from '../consumers/letters.tsx';
import { words } from '../consumers/parts.tsx';
import { PositionRow } from '../consumers/position.tsx';
import { format } from '../preferences.ts';
import { Count, Table } from '../table.tsx';
import { linkTo, pathOf } from './address.ts';
import { oneLine } from './rowWindow.ts';

type Reader = GroupSummary & { readonly position: GroupPosition };
const textOf = (value: unknown): string =>
  oneLine((typeof value === 'string' ? value : `${JSON.stringify(value)}`).slice(0, 255));

/** The row of one stream, if it exists. A listing needs the right for a prefix. */
export const useStream = (name: string | null): ListedStream | undefined =>
  useList<ListedStream>(name && may(`read:${name}`) ? '/v1/streams' : null, {
    prefix: name ?? '',
    limit: 1,
  }).value?.find(({ stream }) => stream === name);

export function Details(listed: ListedStream) {
  const w = words.value;
  const groups =
    useList<Reader>('/v1/groups', { stream: listed.stream }).value?.filter(({ position }) => position) ?? [];
  return (
    <div class="consumers details">
      <Outcome />
      {groups.length > 0 && <Workflow {...listed} />}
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
  const done = isDead ? <b class="bad">✕ {w.isDead}</b> : isDead === undefined ? w.doneOrDead : undefined;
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
  const timers =
    useList<{ timer: string; at: string; value: unknown }>(`/v1/timers/${pathOf(stream)}`, { limit: 100 }).value ?? [];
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

function Workflow(events: ListedStream) {
  const records = useStream(`snapshots/${events.stream}`);
  return records && <State events={events} records={records} />;
}

/** Replicas keep their snapshots under the same name, and anyone with the right may write there, so no field is trusted. */
function State({ events, records }: Readonly<Record<'events' | 'records', ListedStream>>) {
  const w = words.value;
  const read = useList<{ value: unknown }>(
    `/v1/stream/${pathOf(records.stream)}`,
    { envelope: true, last: 1 },
    records.tail,
  );
  const { offset, state, status, tasks, error }: Record<keyof StateRecord, unknown> = Object(read.value?.[0]?.value);
  // A record from before the stream's creation is about a deleted instance.
  if (!Array.isArray(tasks) || !(Number.parseInt(textOf(offset), 10) > events.id)) return null;
  return (
    <p class="banner faint">
      {w.workflow}: <b class={error ? 'bad' : 'good'}>{textOf(state)}</b> {status === 'done' && `(${w.finished})`}
      {error !== undefined && (
        <small class="bad">
          {w.error}: {textOf(error)}
        </small>
      )}
      {tasks.length > 0 && (
        <small>
          {w.tasks}{' '}
          {tasks.map(Object).map(({ id, name }) => (
            <a key={id} href={linkTo(`tasks/${events.stream}/${textOf(id).replace(/[^\w.]/g, '')}`)}>
              {textOf(name)}{' '}
            </a>
          ))}
        </small>
      )}
      {textOf(offset) < events.tail && <small class="warn">{w.stateIsOld}</small>}
    </p>
  );
}
