/**
 * The latency chart of one node's clients: p50 and p99 over time, on a logarithmic scale.
 *
 * A click selects the highest peak nearby. For the keyboard it is a slider, whose arrow keys step from one column to the next.
 */
import type { NodePast, Slice } from '../../api/incidentShapes.ts';
import type { Calls } from '../../diagnosis/incidents/waits.ts';
import { format } from '../preferences.ts';
import { columnsOf, heightOf, levelsOf, pathOf, peakAt, type Span, shareOf, untoldOf } from './drawing.ts';
import { choose, shownPlace } from './past.ts';
import { words } from './texts.ts';
import { timeOf } from './times.ts';

export function momentText(slice: Slice, calls: Calls): string {
  const { p50_ms, p99_ms, max_ms } = slice[calls];
  const say = (ms: number | null): string => (ms === null ? '–' : format.value.duration(ms));
  return `${timeOf(slice.from)}: ${words.value.moment(say(p50_ms), say(p99_ms), say(max_ms))}`;
}

/** How many columns each key moves. Home and End are clamped to the ends. */
const steps: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -20,
  PageUp: 20,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

interface StripProps {
  readonly past: NodePast;
  readonly calls: Calls;
  readonly span: Span;
  /** The latency at the top of the scale, which all charts share. */
  readonly mostMs: number;
}

export function Strip({ past, calls, span, mostMs }: StripProps) {
  const w = words.value;
  const node = past.id;
  const columns = columnsOf(past.slices, calls, span);
  const { chosen } = shownPlace.value;
  const isHere = chosen?.kind === calls && chosen.node === node;
  const at = isHere ? columns.findIndex(({ from, ms }) => from <= chosen.at && chosen.at < from + ms) : -1;
  const take = (slice: Slice | null | undefined): void => {
    if (slice) choose({ kind: calls, node, at: slice.from });
  };
  const name = calls === 'writes' ? w.writesAt(node) : w.readsAt(node);
  const untold = untoldOf(past, span);
  const levels = levelsOf(mostMs);
  const topOfLevel = (ms: number): number => 100 - 100 * heightOf(ms, mostMs);
  return (
    <div class="strip">
      <span class="name" aria-hidden="true">
        {name}
      </span>
      {columns.length === 0 ? (
        <p class="plot faint">{untold === null ? w.noRequests : w.untold}</p>
      ) : (
        <div
          class="plot"
          role="slider"
          tabIndex={0}
          aria-label={w.chart(name)}
          aria-valuemin={0}
          aria-valuemax={columns.length - 1}
          aria-valuenow={Math.max(0, at)}
          aria-valuetext={momentText(columns[Math.max(0, at)] as Slice, calls)}
          onClick={({ currentTarget, clientX }) => {
            const { left, width } = currentTarget.getBoundingClientRect();
            take(peakAt(columns, calls, span, (clientX - left) / width));
          }}
          onKeyDown={(event) => {
            const step = steps[event.key];
            if (step === undefined) return;
            event.preventDefault();
            take(columns[Math.min(columns.length - 1, Math.max(0, (at < 0 && step < 0 ? columns.length : at) + step))]);
          }}
        >
          <Untold span={span} untold={untold} />
          {levels.map((ms) => (
            <span key={ms} class="level" style={{ top: `${topOfLevel(ms)}%` }} aria-hidden="true">
              {format.value.duration(ms)}
            </span>
          ))}
          <svg viewBox="0 0 1000 100" preserveAspectRatio="none" aria-hidden="true">
            {levels.map((ms) => (
              <path key={ms} class="grid" d={`M0 ${topOfLevel(ms)}H1000`} />
            ))}
            <path class="area" d={pathOf(columns, (slice) => slice[calls].p99_ms, span, mostMs).area} />
            <path class="p99" d={pathOf(columns, (slice) => slice[calls].p99_ms, span, mostMs).line} />
            <path class="p50" d={pathOf(columns, (slice) => slice[calls].p50_ms, span, mostMs).line} />
            {columns
              .filter((slice) => slice[calls].failed > 0)
              .map(({ from }) => (
                <path key={from} class="failed" d={`M${1000 * shareOf(span, from)} 0v14`} />
              ))}
          </svg>
        </div>
      )}
    </div>
  );
}

export function Untold({ span, untold }: { readonly span: Span; readonly untold: Span | null }) {
  return untold && <span class="untold" style={boxOf(untold, span)} title={words.value.untold} />;
}

/** The CSS position of a time range, clipped to the visible span. */
export function boxOf({ from, to }: Span, span: Span): { readonly left: string; readonly width: string } {
  const [left, right] = [from, to].map((at) => 100 * Math.min(1, Math.max(0, shareOf(span, at)))) as [number, number];
  return { left: `${left}%`, width: `${right - left}%` };
}
