/** The space-time page (after Lamport 1978): the diagram, its table view, the selected event's causal chain, and exports. */

import { useSignal, useSignalEffect } from '@preact/signals';
import type { AriaAttributes } from 'preact';
import { Select } from '../controls.tsx';
import { spoken, useSubscription } from '../live.ts';
import { SendBox } from '../overview/sendBox.tsx';
import { format, wordsOf } from '../preferences.ts';
import type { AxisKind } from './axis.ts';
import { Diagram, positionWords } from './diagram.tsx';
import { maxRecorded } from './record.ts';
import { ChainPanel, ExportPanel, Legend } from './side.tsx';
import {
  axis,
  chosenOneOf,
  command,
  first,
  followAddress,
  isFollowing,
  look,
  missing,
  ordered,
  picture,
  recordVersion,
  relations,
  selected,
  textContext,
  viewing,
  wantedOneOf,
  watchAddress,
  windowSize,
} from './store.ts';
import { EventTable } from './table.tsx';
import { sayEvent } from './texts.ts';
import { type Command, commandOf } from './viewing.ts';
import { traceWords } from './words.ts';

const everyMs = 200;
const shares: readonly (number | 'auto')[] = ['auto', 1, 16, 256, 4096];

/** Runs a keyboard command and announces the result, since screen readers cannot see the diagram. */
function press(what: Command, nothing: string): void {
  const changed = command(what);
  const event = selected.peek();
  if (!changed) spoken.value = nothing;
  else if (event !== null) spoken.value = sayEvent(event, textContext.peek(), relations.peek()?.(event));
}

function keyDown(event: KeyboardEvent): void {
  const what = commandOf(event.key);
  const isBracket = event.key === '[' || event.key === ']';
  if (what === undefined || (!isBracket && (event.ctrlKey || event.metaKey || event.altKey))) return;
  event.preventDefault();
  const w = wordsOf(traceWords);
  press(what, isBracket ? w.noViolation : what.endsWith('Election') ? w.noElection : '');
}

/** Makes an element focusable and handles its keys. Used for both the diagram and the table. */
const keyed = (name: AriaAttributes) => ({ role: 'group' as const, tabIndex: 0, onKeyDown: keyDown, ...name });

function Tools() {
  const w = wordsOf(traceWords);
  const said = useSignal('');
  const go = (what: Command, nothing: string) => () => {
    said.value = command(what) ? '' : nothing;
    if (said.value !== '') spoken.value = nothing;
  };
  const most = Math.max(0, ordered.value.length - windowSize.value);
  return (
    <>
      <div class="row">
        <button type="button" onClick={() => command('pause')}>
          {isFollowing.value ? `‖ ${w.pause}` : `▸ ${w.follow}`}
        </button>
        <button type="button" aria-label={w.older} title={w.older} onClick={() => command('pageUp')}>
          ⇞
        </button>
        <button type="button" aria-label={w.newer} title={w.newer} onClick={() => command('pageDown')}>
          ⇟
        </button>
        <button type="button" onClick={go('previousViolation', w.noViolation)}>
          [ {w.previousViolation}
        </button>
        <button type="button" onClick={go('nextViolation', w.noViolation)}>
          ] {w.nextViolation}
        </button>
        <button type="button" onClick={go('previousElection', w.noElection)}>
          E {w.previousElection}
        </button>
        <button type="button" onClick={go('nextElection', w.noElection)}>
          e {w.nextElection}
        </button>
        <span class="faint">{said.value}</span>
      </div>
      <label class="slider">
        <span>
          {w.position}: {positionWords.value}
        </span>
        <input
          type="range"
          min={0}
          max={most}
          value={first.value}
          aria-valuetext={positionWords.value}
          disabled={most === 0}
          onInput={({ currentTarget }) => look({ ...viewing.peek(), first: Number(currentTarget.value) })}
        />
      </label>
    </>
  );
}

function Choices() {
  const w = wordsOf(traceWords);
  const describeShare = (share: number | 'auto'): string =>
    share === 'auto' ? w.auto : share === 1 ? w.allShown : w.oneOf(format.value.count(share));
  return (
    <div class="row choices">
      <Select<AxisKind>
        label={w.axis}
        value={axis.value}
        choices={['lamport', 'wall']}
        textOf={(kind) => w[kind]}
        onChoose={(kind) => (axis.value = kind)}
      />
      <Select
        label={w.sampling}
        value={chosenOneOf.value ?? 'auto'}
        choices={shares}
        textOf={describeShare}
        onChoose={(share) => (chosenOneOf.value = share === 'auto' ? null : share)}
      />
    </div>
  );
}

function SamplingNote() {
  const w = wordsOf(traceWords);
  const { oneOf, dropped, graph } = picture.value;
  const count = (value: number): string => format.value.count(value);
  return (
    <p class="faint">
      {oneOf > 1 && <strong>{w.sampleSome(count(oneOf))}</strong>}
      {oneOf === 1 && (graph.isComplete ? w.sampleAll : w.hasGaps)} {dropped > 0 && w.dropped(count(dropped))}{' '}
      {w.kept(count(maxRecorded))} {axis.value === 'wall' && w.wallNote}
    </p>
  );
}

export function TracePage() {
  useSubscription({ trace: true, oneOf: wantedOneOf.value, everyMs });
  useSignalEffect(watchAddress);
  useSignalEffect(() => {
    recordVersion.value; // Subscribes, because the event named in the URL may have just arrived.
    followAddress();
  });
  const w = wordsOf(traceWords);
  return (
    <div class="trace-page">
      <section class="panel" aria-labelledby="trace-title">
        <div class="panel-head">
          <h3 id="trace-title">{w.title}</h3>
          <Choices />
        </div>
        <p class="faint">{w.about}</p>
        <Tools />
        {missing.value !== null && <p class="warn">⚠ {w.notFound(missing.value)}</p>}
        <div class="drawn">
          <Legend />
          <div class="keyed" {...keyed({ 'aria-label': w.region, 'aria-describedby': 'trace-keys' })}>
            <Diagram />
          </div>
        </div>
        <SamplingNote />
        <p class="faint keys" id="trace-keys">
          {w.keys}: {w.keysText}
        </p>
      </section>
      <div class="beside">
        <SendBox />
        <ChainPanel />
        <ExportPanel />
      </div>
      <section class="panel wide" aria-labelledby="events-title">
        <h3 id="events-title">{w.table}</h3>
        <div class="sideways" {...keyed({ 'aria-labelledby': 'events-title' })}>
          <EventTable />
        </div>
      </section>
    </div>
  );
}
