/** The table of queues with their numbers of jobs in each state, for the overview and the Queues page. */
import type { ComponentChildren } from 'preact';
import type { GroupSummary, JobCounts } from '../../client/index.ts';
import type { QueueJson } from '../../client/wire.ts';
import { shownStates } from '../../database/schema/jobNames.ts';
import { queueLink } from '../consumers/kinds.ts';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { listLink } from './address.ts';
import { QueueState, toneOf, words } from './parts.tsx';

export interface CountedQueue {
  readonly group: GroupSummary;
  readonly counts: Partial<JobCounts>;
}

export function withCounts(groups: readonly GroupSummary[], queues: readonly QueueJson[]): CountedQueue[] {
  const counts = new Map(queues.map(({ queue, counts }) => [queue, counts]));
  return groups.map((group) => ({ group, counts: counts.get(group.group) ?? {} }));
}

/** The `children` are rows that go before those of the queues. */
export function QueueTable(props: { readonly queues: readonly CountedQueue[]; readonly children?: ComponentChildren }) {
  const w = words.value;
  return (
    <Table label={w.tableOf(w.queues)} texts={[w.queue]} numbers={shownStates.map((state) => w[state])}>
      {props.children}
      {props.queues.map((queue) => (
        <QueueRow key={queue.group.group} {...queue} />
      ))}
    </Table>
  );
}

function QueueRow({ group, counts }: CountedQueue) {
  return (
    <tr>
      <th scope="row">
        <a href={queueLink(group.group)}>{group.group}</a> <QueueState group={group} />
      </th>
      {shownStates.map((state) => (
        <td key={state} class="number" data-label={words.value[state]}>
          {counts[state] === undefined ? (
            '?'
          ) : (
            <a href={listLink(group.group, state)} class={toneOf(state, counts[state])}>
              {format.value.count(counts[state])}
            </a>
          )}
        </td>
      ))}
    </tr>
  );
}
