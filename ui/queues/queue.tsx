/** One queue: its jobs by state, its activity, its limits and tenants, and its schedules. */

import type { GroupSummary } from '../../client/index.ts';
import { prefixOf } from '../../database/schema/jobNames.ts';
import { Outcome } from '../actions.tsx';
import { place } from '../address.ts';
import { listStreams, useList } from '../api.ts';
import { Action } from '../consumers/actions.tsx';
import { Progress } from '../consumers/parts.tsx';
import { linkTo } from '../messages/address.ts';
import { Schedules } from '../schedules/list.tsx';
import { usePaced } from '../usePaced.ts';
import { usePolled } from '../usePolled.ts';
import { Activity } from './activity.tsx';
import { filterIn } from './address.ts';
import { countsOf, lacksStates } from './calls.ts';
import { DeleteButton } from './deletion.tsx';
import { Jobs } from './jobList.tsx';
import { isBeingDeleted, runsQueue } from './jobs.ts';
import { QueueState, WithoutStates, words } from './parts.tsx';
import { statusOf } from './reads.ts';
import { JobSearch } from './search.tsx';
import { seesGroupOf } from './streams.ts';
import { Tenants } from './tenants.tsx';

export function Queue({ name }: { readonly name: string }) {
  const w = words.value;
  const prefix = prefixOf(name);
  const listed = useList('GET /v1/groups', {});
  const group = listed.value?.find((each) => each.group === name && runsQueue(each));
  const isDeleting = !!group && isBeingDeleted(group);
  const isReadable = seesGroupOf(name);
  const hasNoGroup = !!listed.value && !group && isReadable;
  const query = { prefix, limit: 1 };
  const streams = usePolled(async (signal) => (hasNoGroup ? listStreams({ query, signal }) : undefined), {
    pauseMs: () => 3_000,
    inputs: [hasNoGroup],
  }).value;
  return (
    <>
      <div>
        <div class="panel-head">
          <h3>
            <a href="#queues">{w.queues}</a> / {name}
          </h3>
          {group && !isDeleting && (
            <Action group={name} isQueue={'queue' in group} action={group.paused ? 'resume' : 'pause'} />
          )}
          {(group || !!streams?.length) && <DeleteButton queue={name} hasBegun={isDeleting} />}
        </div>
        {group && (isDeleting || group.paused || group.stalled) && <QueueState group={group} />}
      </div>
      <Progress {...listed} />
      {!isReadable && <p class="banner warn">{w.hidden(name)}</p>}
      {hasNoGroup && streams && <p class="banner warn">{streams.length > 0 ? w.noGroup : w.noSuchQueue}</p>}
      <Outcome />
      {group && !isDeleting && <Contents group={group} />}
      {!isDeleting && <JobSearch queues={[name]} listsAll={hasNoGroup} />}
      {!isDeleting && <Schedules prefix={`${prefix}schedules/`} />}
      <details>
        <summary>{w.helpers}</summary>
        <ul>
          <li>
            {w.streams}: <a href={linkTo(`${prefix}*`)}>{prefix}*</a>
          </li>
          {group && (
            <li>
              {w.group}: <a href={`#consumers/${name}`}>{name}</a> <code class="faint">{group.streams}</code>
            </li>
          )}
        </ul>
      </details>
    </>
  );
}

function Contents({ group }: { readonly group: GroupSummary }) {
  const queue = group.group;
  const read = usePaced((signal) => countsOf(queue, signal), 1_000);
  const status = usePaced((signal) => statusOf(queue, signal), 1_000).value;
  const hasNoStates = lacksStates(read.error);
  const counts = hasNoStates ? undefined : read.value;
  const tenants = status?.tenants?.map(({ tenant }) => tenant) ?? [];
  return (
    <>
      {hasNoStates ? <WithoutStates queue={queue} error={read.error} /> : !counts && <Progress {...read} />}
      {counts && <Jobs queue={queue} counts={counts} tenants={tenants} {...filterIn(place.value)} />}
      {counts && <Activity queue={queue} counts={counts} />}
      {status && <Tenants status={status} />}
    </>
  );
}
