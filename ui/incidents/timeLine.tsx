/** The timeline: client latencies, and below them the cluster's incidents. */

import type { IncidentsView } from '../../api/incidentShapes.ts';
import { sentence } from '../../diagnosis/incidents/words.ts';
import { nameOfOutage } from './address.ts';
import { nameOf } from './answer.ts';
import {
  barAt,
  columnsOf,
  drawnOf,
  type Lane,
  lanesOf,
  type Span,
  shareOf,
  ticksOf,
  topOf,
  untoldOf,
} from './drawing.ts';
import { choose, selection } from './past.ts';
import { boxOf, Strip, Untold } from './strip.tsx';
import { headlineOf } from './summary.ts';
import { words } from './texts.ts';
import { tickText, zone, zoneMsAt } from './times.ts';

interface Shown {
  readonly view: IncidentsView;
  readonly span: Span;
}

export function TimeLine({ view, span }: Shown) {
  const w = words.value;
  const charts = (['writes', 'reads'] as const).flatMap((calls) =>
    view.nodes.map((past) => ({ calls, past, columns: columnsOf(past.slices, calls, span) })),
  );
  // Show a chart of reads only for nodes that served any.
  const drawn = charts.filter(({ calls, columns }) => calls === 'writes' || columns.length > 0);
  const mostMs = topOf(
    drawn.map(({ columns }) => columns),
    drawn.map(({ calls }) => calls),
  );
  return (
    <div class="time-line">
      <ul class="legend">
        {(['p99', 'p50', 'failed', 'leads', 'nobody', 'down', 'slow', 'untold'] as const).map((name) => (
          <li key={name}>
            <span class={`key ${name}`} /> {w[name]}
          </li>
        ))}
      </ul>
      <p class="axis">{w.latencyAxis}</p>
      <div class="drawn">
        {drawn.map(({ calls, past }) => (
          <Strip key={`${calls} ${past.id}`} calls={calls} past={past} span={span} mostMs={mostMs} />
        ))}
        <Lanes view={view} span={span} />
        <Ticks span={span} />
        <Marked span={span} />
      </div>
      <p class="axis time">{w.timeAxis(zone())}</p>
    </div>
  );
}

function Lanes({ view, span }: Shown) {
  const w = words.value;
  const lanes = lanesOf(view);
  return (
    // The cards give the same information as text, and keyboard users select there.
    <div role="img" aria-label={w.line}>
      {lanes.map((lane) => (
        <div class="lane" key={`${lane.kind} ${lane.name}`}>
          <span class="name">{lane.kind === 'changes' || lane.kind === 'outages' ? w[lane.kind] : lane.name}</span>
          <Track lane={lane} view={view} span={span} />
        </div>
      ))}
    </div>
  );
}

function Track({ lane, view, span }: Shown & { readonly lane: Lane }) {
  // For lanes that do not belong to one node, any node's history will do, so use the longest.
  const own = view.nodes.find(({ id }) => `${id}` === lane.name);
  const past = own ?? [...view.nodes].sort((a, b) => (a.since ?? span.to) - (b.since ?? span.to))[0];
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions lint/a11y/useKeyWithClickEvents: keyboard users have the cards.
    <span
      class="track"
      onClick={({ currentTarget, clientX }) => {
        const { left, width } = currentTarget.getBoundingClientRect();
        const { incident, outage } = barAt(lane.bars, span, (clientX - left) / width) ?? {};
        if (outage) choose(nameOfOutage(outage));
        else if (incident) choose(nameOf(incident, view.nodes));
      }}
    >
      {past && <Untold span={span} untold={untoldOf(past, span)} />}
      {drawnOf(lane.bars, span).map((bar) => (
        <span
          key={`${bar.tone} ${bar.from} ${bar.incident?.kind}`}
          class={`piece ${bar.tone}`}
          style={boxOf(bar, span)}
          {...(bar.outage && { title: headlineOf(bar.outage) })}
          {...(bar.incident && { title: sentence(bar.incident, words.value.sentences) })}
        />
      ))}
    </span>
  );
}

const ticksMost = 5;
function Ticks({ span }: { readonly span: Span }) {
  return (
    <div class="ticks" aria-hidden="true">
      {ticksOf(span, ticksMost, zoneMsAt(span.from))
        .filter((at) => shareOf(span, at) > 0.04 && shareOf(span, at) < 0.96)
        .map((at) => (
          <span key={at} style={{ left: `${100 * shareOf(span, at)}%` }}>
            {tickText(at, span.to - span.from)}
          </span>
        ))}
    </div>
  );
}

/** Marks the selection across all lanes. */
function Marked({ span }: { readonly span: Span }) {
  const { answer, outage } = selection.value;
  const marked = answer?.incident ?? outage;
  return (
    <div class="marked" aria-hidden="true">
      {marked && <span style={boxOf(marked, span)} />}
    </div>
  );
}
