/**
 * This node's throughput over time, and the write latency that its clients see.
 *
 * The throughput includes writes to streams, and the latency includes writes that are still waiting.
 */
import { useSignal } from '@preact/signals';
import { state } from '../live.ts';
import { format, words } from '../preferences.ts';
import type { Point } from '../rings.ts';
import { Chart, type Line } from './chart.tsx';

const windows = { oneMinute: 60, tenMinutes: 600 } as const;
type Window = keyof typeof windows;

const throughput: readonly Line[] = [
  { word: 'messagesPerSecond', colour: '--accent', value: ({ perSecond }: Point) => perSecond },
];
const latency: readonly Line[] = [
  { word: 'medianMs', colour: '--accent', value: ({ medianMs }: Point) => medianMs },
  { word: 'maxMs', colour: '--second', dash: [6, 4], value: ({ maxMs }: Point) => maxMs },
  { word: 'replicationMs', colour: '--faint', dash: [2, 3], value: ({ replicationMs }: Point) => replicationMs },
];

export function Charts() {
  const w = words.value;
  const f = format.value;
  const shown = useSignal<Window>('tenMinutes');
  const seconds = windows[shown.value];
  const newest = state.points.value.at(-1)?.wallMs ?? 0;
  const points = state.points.value.filter(({ wallMs }) => wallMs > newest - seconds * 1000);
  const choice = (
    <select
      aria-label={w.window}
      value={shown.value}
      onChange={({ currentTarget }) => {
        shown.value = currentTarget.value === 'oneMinute' ? 'oneMinute' : 'tenMinutes';
      }}
    >
      <option value="oneMinute">{w.oneMinute}</option>
      <option value="tenMinutes">{w.tenMinutes}</option>
    </select>
  );
  return (
    <div class="charts">
      <Chart
        id="throughput"
        title={w.throughputOverTime}
        lines={throughput}
        points={points}
        say={(value) => w.perSecond(f.ratio(value))}
        choice={choice}
      />
      <Chart
        id="latency"
        title={w.latencyOverTime}
        lines={latency}
        points={points}
        say={f.duration}
        tick={(ms) => (ms === 0 ? '0' : f.duration(ms))}
        note={w.latencyNote}
      />
    </div>
  );
}
