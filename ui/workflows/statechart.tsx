/** The statechart of an instance, with its active states and its path, or the reason why there is no chart. */
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { Instance, Structure } from '../../client/workflows/inspection.ts';
import { Chart } from '../actors/chart.tsx';
import { ActiveState, Arrow } from '../actors/legend.tsx';
import { Progress } from '../consumers/parts.tsx';
import { usePolled } from '../usePolled.ts';
import { draw } from './elk.ts';
import { activeIn, chartOf, trailOf } from './machine.ts';
import { words } from './parts.tsx';
import { type Published, readStructure } from './reading.ts';
import { type Step, stateText, tasksOf } from './steps.ts';

interface Shown {
  readonly instance: Instance;
  /** The steps that led to it. */
  readonly steps: readonly Step[];
  readonly isPast: boolean;
  /** The keys of the tasks that have been pending for a long time. */
  readonly slowTasks: readonly string[];
}

export function Statechart({ name, version, ...shown }: Shown & { readonly name: string; readonly version: string }) {
  const read = usePolled<Published>((signal, before) => readStructure(name, version, signal, before), {
    pauseMs: ({ mark }) => (mark ? 10_000 : 2000),
    inputs: [version],
  });
  const { structure, mark } = read.value ?? {};
  if (structure === undefined) return <Progress {...read} />;
  if (typeof structure === 'string') return <p class="faint">{words.value[`no_${structure}`]}</p>;
  return <Drawn key={mark} structure={structure} {...shown} />;
}

function Drawn({ structure, instance, steps, isPast, slowTasks }: Shown & { readonly structure: Structure }) {
  const w = words.value;
  const { value: drawing, error } = usePolled((signal) => draw(chartOf(structure), signal), { retryMs: Infinity });
  const { visited, taken } = useMemo(() => trailOf(structure, steps), [steps]);
  const state = instance.actors[0]?.state;
  const active = activeIn(structure, state);
  const current = [...(active ?? [])].map(String);

  const marks = new Map([...visited].map((id) => [id, 'visited']));
  const notes = new Map<string, string[]>();
  for (const { id, tries } of tasksOf(instance).filter((task) => task.tries > 0 || slowTasks.includes(task.key))) {
    const owner = current.find((at) => structure.states[Number(at)]?.invokes.some((each) => each.id === id));
    if (owner === undefined || notes.has(owner)) continue;
    marks.set(owner, 'troubled');
    notes.set(owner, [tries > 0 ? `⚠ ${tries}×` : '⚠']);
  }
  if (instance.failure) for (const id of current) marks.set(id, 'failed');

  // A large chart scrolls, and its active state may be out of sight.
  const frame = useRef<HTMLElement>(null);
  useEffect(() => {
    const outer = frame.current?.getBoundingClientRect();
    const inner = frame.current?.querySelector('.state.active:not(.outer)')?.getBoundingClientRect();
    if (!outer || !inner) return;
    frame.current?.scrollBy(
      inner.x + inner.width / 2 - outer.x - outer.width / 2,
      inner.y + inner.height / 2 - outer.y - outer.height / 2,
    );
  }, [drawing, current.join()]);

  if (error)
    return (
      <p class="banner warn">
        {w.noLayout} <small lang="en">{error.message}</small>
      </p>
    );
  if (!drawing) return <p class="loading">{w.loading}</p>;
  return (
    <>
      {!active && <p class="banner warn">{w.notInChart}</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard. */}
      <section class="chart-frame" ref={frame} tabIndex={0} aria-label={w.statechart}>
        <Chart
          drawing={drawing}
          name={w.chartOf(stateText(state))}
          active={notes}
          current={current}
          taken={taken}
          marks={marks}
        />
      </section>
      <ul class="legend">
        <li>
          <ActiveState />
          {isPast ? w.stateThen : w.currentState}
        </li>
        <li>
          <Arrow kind="taken" />
          {w.pathTaken}
        </li>
        <li>
          <Arrow kind="timed" />
          {w.byTimer}
        </li>
      </ul>
    </>
  );
}
