/** How much is used of each limit at which the cluster refuses new things, for /health and the metrics. */
import type { StreamsFacade } from '../../actors/facade.ts';
import { deadLettersOf, groupLimits } from '../../actors/protocol/groups/rows.ts';
import { formatOfTimers } from '../../actors/protocol/streams/limits.ts';

export interface LimitUse {
  readonly name: 'streams' | 'timers' | 'groups' | 'dead_letter_bytes';
  /** What is counted, if the name does not say that in plain words. */
  readonly unit?: string;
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
  const letterBytes = table.groups.all.map(({ row, letters }) => {
    const dead = table.named(deadLettersOf(row.name));
    return dead?.settings.keep ? letters.unfinishedBytesIn(dead) : 0;
  });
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
    {
      name: 'dead_letter_bytes',
      unit: 'bytes of dead letters in one group or queue',
      used: Math.max(0, ...letterBytes),
      limit: limits.keptBytes,
      remedy:
        'Run distributed-log streams dead/ to find the largest dead/NAME. Then run distributed-log group NAME --replay, or --discard. If that times out, run it again to continue.',
    },
  ];
}
