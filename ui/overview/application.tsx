/** The parts of the overview that only a log with streams or groups has. */
import { useMemo } from 'preact/hooks';
import type { GroupSummary } from '../../client/index.ts';
import { call, listAt } from '../api.ts';
import { GroupsPanel, useGroups } from '../consumers/groups.tsx';
import { showsHelpers, useWorkers, withoutHelpers } from '../consumers/helpers.tsx';
import { queueLink } from '../consumers/kinds.ts';
import { Progress, words } from '../consumers/parts.tsx';
import { own, state } from '../live.ts';
import { linkTo } from '../messages/address.ts';
import { prefixPage } from '../messages/prefixSource.ts';
import { shortened } from '../messages/rowWindow.ts';
import { Table } from '../messages/table.tsx';
import { queueIn } from '../queues/jobs.ts';
import { otherQueues, timeoutMs } from '../queues/streams.ts';
import { usePolled } from '../usePolled.ts';

export { Troubles } from '../consumers/troubles.tsx';
export const Groups = () => <GroupsPanel listed={useGroups()} />;

/** The nodes do not know of a queue that has only prepared jobs, or of any before log format 8, until a worker starts. */
export function QueuesWithoutWorker() {
  const { groups } = state.application.value;
  const find = async (signal: AbortSignal): Promise<string[]> => {
    const known = await listAt<GroupSummary>('/v1/groups', {}, signal, timeoutMs);
    // A plain group may read streams below `jobs/` too.
    const isRead = (name: string): boolean =>
      known.some(({ streams }) => `jobs/${name}/`.startsWith(streams.replace(/\*$/, '')));
    const others = await otherQueues(
      known.flatMap(({ streams }) => queueIn(streams) ?? []),
      signal,
    );
    return others.filter((name) => !isRead(name));
  };
  const names = usePolled(find, { pauseMs: () => 10_000, inputs: [groups] }).value ?? [];
  if (names.length === 0) return null;
  return (
    <p class="banner health warn">
      ⚠ {words.value.withoutWorker}{' '}
      {names.map((name, i) => (
        <span key={name}>
          {i > 0 && ', '}
          <a href={queueLink(name)}>{name}</a>
        </span>
      ))}
    </p>
  );
}

export function StreamMessages() {
  const w = words.value;
  // Among many plain messages this is a long scan, so it is repeated often only while streams are being written to.
  const isBusy = !!own.value?.view?.metrics.streams?.perSecond;
  const hasGroups = state.application.value.groups > 0;
  const workers = useWorkers(hasGroups);
  // Many messages of a workflow or a queue are in its helper streams, which are hidden.
  const count = workers?.some(({ kind }) => kind !== 'group') ? 150 : 50;
  const read = usePolled((signal) => prefixPage(call, '*', `last=${count}`, signal), {
    pauseMs: () => (isBusy ? 1000 : 10_000),
    inputs: [isBusy, count],
  });
  const previous = read.value?.previous;
  const { rows, toggle } = withoutHelpers(read.value?.rows ?? [], workers);
  const isTrimmed = read.error?.code === 'OFFSET_GONE';
  const older = {
    id: 0,
    note: (
      <a href={linkTo('*')} tabIndex={-1}>
        {w.olderMessages}
      </a>
    ),
  };
  const lines = useMemo(
    () => [...(previous ? [older] : []), ...rows.map((row) => shortened(row))],
    [read.value, workers, showsHelpers.value, w],
  );
  return (
    <section class="panel messages" aria-labelledby="stream-messages">
      <div class="panel-head">
        <h3 id="stream-messages">{w.newestInStreams}</h3>
        {toggle}
        <a href={linkTo('*')}>{w.browse}</a>
      </div>
      {isTrimmed ? <p class="faint">{w.trimmed}</p> : <Progress {...read} />}
      {read.value && (workers || !hasGroups) && !isTrimmed && <Table lines={lines} stream="*" />}
    </section>
  );
}
