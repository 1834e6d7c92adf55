/** The metrics of job queues. Every node knows the jobs by state, but a node counts outcomes and times only while it leads. */

import type { StreamsFacade } from '../../actors/facade.ts';
import { countsOf, isActive } from '../../database/reading/jobState.ts';
import { QueueStats } from '../../database/table/jobs/stats.ts';
import type { Family } from './prometheus.ts';
import { counter, gauge, histogram } from './prometheus.ts';

interface QueueFigures {
  readonly queue: string;
  readonly counts: Readonly<Record<string, number>>;
  readonly stats: QueueStats;
}

/** A series must begin at 0, or Prometheus misses its first increase. */
const noStats = new QueueStats();

function figuresOf(streams: StreamsFacade): QueueFigures[] {
  const view = streams.view();
  if (view.kind !== 'view') return [];
  const { table } = view;
  return table.groups.all
    .filter(({ row }) => row.queue)
    .map((group) => ({
      queue: group.row.name,
      counts: isActive(group) ? countsOf(table, group) : {},
      stats: table.jobs.stats.get(group.row.name) ?? noStats,
    }));
}

export function queueFamilies(streams: StreamsFacade): Family[] {
  const queues = figuresOf(streams);
  const times = (kind: 'waiting' | 'running', help: string): Family => {
    const samples = queues.map(({ queue, stats }) => ({ labels: { queue }, histogram: stats[kind].read() }));
    return histogram(`queue_${kind}_seconds`, help, samples);
  };
  return [
    gauge(
      'queue_jobs',
      'Jobs of the queue, by state.',
      queues.flatMap(({ queue, counts }) =>
        Object.entries(counts).map(([state, value]) => ({ labels: { queue, state }, value })),
      ),
    ),
    counter(
      'queue_outcomes',
      'Jobs that became done, dead or cancelled, and tries that failed, while this node was the leader.',
      queues.flatMap(({ queue, stats }) =>
        Object.entries(stats.outcomes).map(([outcome, value]) => ({ labels: { queue, outcome }, value })),
      ),
    ),
    times('waiting', 'Time from when a job is due until its first try, measured by the leader.'),
    times('running', 'Time from the start of a try until its end, measured by the leader.'),
  ];
}
