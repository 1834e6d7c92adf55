/** The metrics of named streams and consumer groups. No label holds a stream's name, because there can be millions. */

import type { MetricsReading, StreamsFacade, StreamsView } from '../../actors/facade.ts';
import { countOpenLetters } from '../../database/reading/groupState.ts';
import { limitCauseOf, rateUseOf } from '../../database/reading/limitStatus.ts';
import { isInChosenWait } from '../../database/schema/groupRows.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { type LimitUse, limitUses } from '../../diagnosis/cluster/limitUse.ts';
import type { GroupMonitor } from '../health/groupMonitor.ts';
import { counter, type Family, gauge, type Sample } from './prometheus.ts';

/** A workflow's instance reaches this after about a minute without a worker that can continue it. */
const manyFailures = 50;

function stuckCountOf({ held }: Group): number {
  let count = 0;
  for (const position of held.values())
    if (position.failures >= manyFailures && !position.isPaused && !isInChosenWait(position)) count++;
  return count;
}

/** The gauges have no value while this node does not know all streams. */
export function streamFamilies(
  streams: StreamsFacade,
  monitor: GroupMonitor,
  { streamWrites, streamMessages }: MetricsReading,
): Family[] {
  const view = streams.view();
  const table = view.kind === 'view' ? view.table : undefined;
  const groupSamples = (countOf: (group: Group, view: StreamsView) => number): Sample[] =>
    view.kind === 'view'
      ? view.table.groups.all.map((group) => ({ labels: { group: group.row.name }, value: countOf(group, view) }))
      : [];
  const byGroup = (name: string, help: string, countOf: Parameters<typeof groupSamples>[0]): Family =>
    gauge(name, help, groupSamples(countOf));
  const byLimit = (name: string, help: string, of: (use: LimitUse) => number): Family => {
    const samples = limitUses(streams).map((use) => ({ labels: { limit: use.name }, value: of(use) }));
    return gauge(name, help, samples);
  };
  return [
    byLimit(
      'limit',
      'The most streams, timers, consumer groups or bytes of dead letters in one group that the cluster accepts, and the groups up to which producers can create queues.',
      ({ limit }) => limit,
    ),
    byLimit('limit_used_ratio', 'How much of that limit is used.', ({ used, limit }) => used / limit),
    gauge('streams', 'Number of named streams, including deleted ones that still have forks.', table?.size ?? null),
    gauge(
      'kept_bytes',
      'Size of the messages in kept streams, which retention copies instead of removing.',
      table?.keptBytes ?? null,
    ),
    counter(
      'stream_writes',
      'Stream writes that this node accepted and the leader decided, by result: written, unchanged or refused.',
      Object.entries(streamWrites).map(([result, value]) => ({ labels: { result }, value })),
    ),
    counter('stream_messages_sent', 'Committed stream messages that this node accepted.', streamMessages.sent),
    counter(
      'stream_messages_received',
      'Committed stream messages that other nodes accepted.',
      streamMessages.received,
    ),
    counter(
      'group_handled',
      'Messages that the consumer group has passed.',
      groupSamples(({ handled }) => handled),
    ),
    byGroup(
      'group_stalled_age_seconds',
      'Age of the oldest waiting message if the group has had lag but no progress for 30 seconds, and 0 otherwise.',
      (group, view) => monitor.stallOf(view, group)?.oldest_seconds ?? 0,
    ),
    byGroup('group_lag', 'Messages that the consumer group has not acknowledged.', ({ lag }) => lag),
    byGroup('group_leases', 'Streams that a worker of the consumer group holds.', ({ leased }) => leased),
    byGroup(
      'group_dead_letters',
      'Dead letters and notes of lost messages that are neither replayed nor discarded.',
      (group, view) => countOpenLetters(view.table, group),
    ),
    byGroup('group_replaying', 'Dead letters that wait to be handled again.', ({ letters }) => letters.replaying),
    byGroup('group_backoffs', 'Streams that wait after a failure.', ({ backingOff }) => backingOff),
    byGroup(
      'group_stuck_streams',
      `Streams whose next message has failed ${manyFailures} times or more, such as workflow instances that wait for other code.`,
      stuckCountOf,
    ),
    byGroup('group_paused', 'Whether the whole consumer group is paused.', ({ row }) => Number(row.isPaused)),
    byGroup(
      'group_paused_streams',
      'Streams that are paused in the consumer group.',
      ({ pausedStreams }) => pausedStreams,
    ),
    byGroup(
      'group_limited',
      'Whether all ready streams of the consumer group wait for a limit or a hold.',
      (group, view) => Number(!!limitCauseOf(group, view.streamClock())),
    ),
    byGroup(
      'group_rate_used',
      "Messages that count against the consumer group's rate limit now.",
      (group, view) => rateUseOf(group, null, group.reserved, view.streamClock()) ?? 0,
    ),
    byGroup(
      'group_tenants',
      'Tenants that have lag or leases in the consumer group.',
      ({ tenants }) => tenants.size - 1,
    ),
    gauge('schedules', 'Timers that have a schedule.', table?.timers.schedules ?? null),
    gauge('timers', 'Timers that are pending.', table?.timers.size ?? null),
  ];
}
