/** How much is used of each limit at which the cluster refuses new things, for /health and the metrics. */
import type { StreamsFacade } from '../../actors/facade.ts';
import { groupLimits } from '../../actors/protocol/groups/rows.ts';
import { formatOfTimers } from '../../actors/protocol/streams/limits.ts';

export interface LimitUse {
  readonly name: 'streams' | 'timers' | 'groups';
  readonly used: number;
  readonly limit: number;
  readonly remedy: string;
}

/** Empty while this node does not know all streams. */
export function limitUses(streams: StreamsFacade): readonly LimitUse[] {
  const view = streams.view();
  if (view.kind !== 'view') return [];
  const { table, limits, format } = view;
  const raise =
    format < formatOfTimers ? 'run distributed-log upgrade and check MAX_STREAMS' : 'raise MAX_STREAMS on every node';
  return [
    {
      name: 'streams',
      used: table.size,
      limit: limits.streams,
      remedy: `Delete streams, give them a time to live, or ${raise}.`,
    },
    {
      name: 'timers',
      used: table.timers.size,
      limit: limits.timers,
      remedy: 'Cancel timers, or raise MAX_TIMERS on every node.',
    },
    {
      name: 'groups',
      used: table.groups.all.length,
      limit: groupLimits.groups,
      remedy: 'Delete the groups that are no longer needed.',
    },
  ];
}
