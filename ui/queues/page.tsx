/** The Queues page: all queues that the user may read, one of them, or one job. It does not need the feed. */
import { jobStates } from '../../actors/protocol/jobs/names.ts';
import type { GroupSummary, JobCounts } from '../../client/index.ts';
import { may } from '../access.ts';
import { place } from '../address.ts';
import { useList } from '../api.ts';
import { queueLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { listLink, placeIn } from './address.ts';
import { listQueues } from './calls.ts';
import { Job } from './job.tsx';
import { toneOf } from './jobList.tsx';
import { isQueueName, runsQueue, waitingCountOf } from './jobs.ts';
import { QueueState, words } from './parts.tsx';
import { Queue } from './queue.tsx';
import { JobSearch } from './search.tsx';
import { otherQueues, seesGroupOf } from './streams.ts';

export function QueuesPage() {
  const { queue, id } = placeIn(place.value);
  const isValid = isQueueName(queue);
  return (
    <div class="consumers queues">
      {queue && !isValid && <p class="banner warn">{words.value.noSuchQueue}</p>}
      {isValid && id && <Job key={`${queue}/${id}`} queue={queue} id={id} />}
      {isValid && !id && <Queue key={queue} name={queue} />}
      {!isValid && <Queues />}
    </div>
  );
}

const troubleOf = ({ stalled, dead }: GroupSummary): number => (stalled ? 2 : Number(dead > 0));

function Queues() {
  const w = words.value;
  const listed = useList<GroupSummary>('/v1/groups');
  const groups = listed.value?.filter(runsQueue).sort((a, b) => troubleOf(b) - troubleOf(a));
  const known = groups?.map(({ group }) => group).sort();
  const others = usePolled(async (signal) => known && otherQueues(known, signal), {
    pauseMs: () => 3_000,
    inputs: [known?.join()],
  });
  const counted = usePolled(listQueues, { pauseMs: () => 1_000 });
  if (!groups || !known) return <Progress {...listed} />;
  if (!counted.value) return <Progress {...counted} />;
  const counts = new Map(counted.value.map(({ queue, counts }) => [queue, counts]));
  const withoutGroup = others.value?.filter((name) => !known.includes(name)) ?? [];
  const names = [...known, ...withoutGroup];
  return (
    <>
      <Progress {...(listed.error ? listed : others)} />
      {names.length === 0 && others.value && (
        <div class="panel">
          <p>{w.noQueues(may('read'))}</p>
          <pre>{`const mails = log.queue('mails');\nmails.work(({ value }) => console.log(value));\nawait mails.add({ to: 'ann' });`}</pre>
        </div>
      )}
      {names.length > 0 && (
        <>
          <section class="panel queue-list" aria-label={w.queues}>
            <h3>{w.queues}</h3>
            <Table label={w.tableOf(w.queues)} texts={[w.queue]} numbers={jobStates.map((state) => w[state])}>
              {withoutGroup.map((name) => (
                <tr key={name}>
                  <th scope="row" colSpan={1 + jobStates.length}>
                    <a href={queueLink(name)}>{name}</a>
                    <small class="warn">{seesGroupOf(name) ? w.noGroup : w.hidden(name)}</small>
                  </th>
                </tr>
              ))}
              {groups.map((group) => (
                <QueueRow key={group.group} group={group} counts={counts.get(group.group) ?? countsIn(group)} />
              ))}
            </Table>
          </section>
          <JobSearch queues={names} />
        </>
      )}
    </>
  );
}

/** Where the nodes do not count a queue's jobs, its group knows four of the states. */
const countsIn = (group: GroupSummary): Partial<JobCounts> => ({
  waiting: waitingCountOf(group),
  running: group.leased,
  retrying: group.backing_off,
  dead: group.dead,
});

function QueueRow({ group, counts }: { readonly group: GroupSummary; readonly counts: Partial<JobCounts> }) {
  return (
    <tr>
      <th scope="row">
        <a href={queueLink(group.group)}>{group.group}</a> <QueueState group={group} />
      </th>
      {jobStates.map((state) => (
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
