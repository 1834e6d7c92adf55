/** Six metrics of this node. Each card also shows the other nodes' values, and a hint or a link to details. */
import type { ComponentChildren } from 'preact';
import type { MetricsView } from '../../actors/observation.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { isHeard } from '../cluster.ts';
import { members, own, state } from '../live.ts';
import { format, words } from '../preferences.ts';
import { useWriteWaits } from './waits.ts';

interface CardProps {
  readonly name: string;
  readonly figure: string;
  readonly hint?: ComponentChildren;
  readonly alarm?: boolean;
  readonly others: (metrics: MetricsView, node: NodeId) => string;
}

const withStreams = (metrics: MetricsView): MetricsView => ({
  ...metrics,
  sent: metrics.sent + metrics.streams.sent,
  received: metrics.received + metrics.streams.received,
  perSecond: metrics.perSecond + metrics.streams.perSecond,
});

function Card({ name, figure, hint, alarm = false, others }: CardProps) {
  const self = state.hello.value?.node;
  return (
    <div class={alarm ? 'card bad' : 'card'}>
      <dt>{name}</dt>
      <dd class="figure">{figure}</dd>
      <dd class="hint">{hint}</dd>
      <dd class="others">
        {members.value.map((member) => {
          const { node, view } = member;
          if (node === self || view === null) return null;
          return (
            <span key={node}>
              {node}: {isHeard(member) ? others(withStreams(view.metrics), node) : '?'}
            </span>
          );
        })}
      </dd>
    </div>
  );
}

const SeeThem = () => <a href="#messages/violations">⚠ {words.value.seeThem}</a>;

export function Cards() {
  const w = words.value;
  const f = format.value;
  const metrics = own.value?.view?.metrics;
  const say = (figure: (metrics: MetricsView) => string): string =>
    metrics === undefined ? '–' : figure(withStreams(metrics));
  const waits = useWriteWaits();
  const waitAt = (node: NodeId | undefined, which: 'p50_ms' | 'max_ms' = 'p50_ms'): string => {
    const known = waits.get(node ?? 0);
    return known === undefined ? '?' : known === null ? '–' : f.duration(known[which] ?? 0);
  };
  // The chart's points are newer than `waits`, and the card must not contradict them.
  const point = state.points.value.slice(-10).findLast(({ maxMs }) => maxMs !== null);
  const violations = members.value.reduce((sum, { view }) => Math.max(sum, view?.metrics.violations ?? 0), 0);
  return (
    <section aria-label={w.ownMetrics}>
      <dl class="cards">
        <Card
          name={w.sent}
          figure={say(({ sent }) => f.count(sent))}
          hint={w.sentHint}
          others={({ sent }) => f.short(sent)}
        />
        <Card
          name={w.received}
          figure={say(({ received }) => f.count(received))}
          hint={w.receivedHint}
          others={({ received }) => f.short(received)}
        />
        <Card
          name={w.violations}
          figure={say((own) => f.count(own.violations))}
          hint={metrics && (violations > 0 ? <SeeThem /> : `✓ ${w.noneFound}`)}
          alarm={violations > 0}
          others={(other) => f.count(other.violations)}
        />
        <Card
          name={w.latency}
          figure={point ? f.duration(point.medianMs ?? 0) : waitAt(own.value?.node)}
          hint={w.latencyHint(point ? f.duration(point.maxMs ?? 0) : waitAt(own.value?.node, 'max_ms'))}
          others={(_, node) => waitAt(node)}
        />
        <Card
          name={w.throughput}
          figure={say(({ perSecond }) => w.perSecond(f.ratio(perSecond)))}
          hint={w.lastTenSeconds}
          others={({ perSecond }) => w.perSecond(f.short(perSecond))}
        />
        <Card
          name={w.elections}
          figure={say(({ elections }) => f.count(elections))}
          hint={<a href="#incidents">{w.toTimeline}</a>}
          others={({ elections }) => f.count(elections)}
        />
      </dl>
    </section>
  );
}
