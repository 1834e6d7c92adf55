/** The controls for choosing the time range, and for sharing it as a link or a file. */

import { useSignal } from '@preact/signals';
import { Select } from '../controls.tsx';
import { format } from '../preferences.ts';
import { longestMs, minuteMs, spanOf } from './address.ts';
import type { Span } from './drawing.ts';
import { linkToThis, look, open, save, shownPlace } from './past.ts';
import { words } from './texts.ts';
import { fieldOf, timeInField } from './times.ts';

const lengthsMs = [1, 10, 60, 6 * 60, 24 * 60].map((minutes) => minutes * minuteMs).concat(longestMs);

export function Controls({ span }: { readonly span: Span }) {
  const w = words.value;
  const { asked, chosen } = shownPlace.value;
  const goesOn = 'lastMs' in asked;
  const lengthMs = goesOn ? asked.lastMs : asked.to - asked.from;
  const choices = [...new Set([...lengthsMs, lengthMs])].sort((a, b) => a - b);
  const move = (from: number, ms = lengthMs): void => look(spanOf(from, from + ms));
  /** Changes the length of the range, and keeps the selection in view. */
  const resize = (ms: number): void => {
    if (goesOn) return look({ lastMs: ms });
    const middle = chosen?.at ?? (span.from + span.to) / 2;
    move(Math.round((middle - ms / 2) / 1000) * 1000, ms);
  };
  return (
    <div class="orders">
      <label>
        {w.from}{' '}
        <input
          type="datetime-local"
          step="1"
          value={fieldOf(span.from)}
          onChange={({ currentTarget }) => {
            const from = timeInField(currentTarget.value);
            if (from !== null) move(from);
          }}
        />
      </label>
      <Select label={w.length} value={lengthMs} choices={choices} textOf={format.value.span} onChoose={resize} />
      <span class="together">
        <button type="button" onClick={() => move(span.from - lengthMs / 2)}>
          ← {w.earlier}
        </button>
        <button type="button" disabled={goesOn} onClick={() => move(span.from + lengthMs / 2)}>
          {w.later} →
        </button>
        <button type="button" aria-pressed={goesOn} onClick={() => look({ lastMs: lengthMs })}>
          {w.now}
        </button>
      </span>
      <span class="together">
        <CopyLink />
        <button type="button" onClick={save}>
          {w.save}
        </button>
        <OpenFile />
      </span>
    </div>
  );
}

function CopyLink() {
  const w = words.value;
  const said = useSignal<'copied' | 'refused' | null>(null);
  const copy = async (): Promise<void> => {
    const isDone = await navigator.clipboard?.writeText(linkToThis()).then(
      () => true,
      () => false,
    );
    said.value = isDone ? 'copied' : 'refused';
  };
  return (
    <>
      <button type="button" onClick={() => void copy()}>
        {said.value === 'copied' ? `✓ ${w.copied}` : w.copyLink}
      </button>
      {said.value === 'refused' && <input readOnly aria-label={w.copyLink} value={linkToThis()} />}
    </>
  );
}

export function OpenFile() {
  const w = words.value;
  return (
    <label class="file">
      {w.open}{' '}
      <input
        type="file"
        accept=".json,application/json"
        onChange={({ currentTarget }) => {
          const [chosen] = currentTarget.files ?? [];
          if (chosen) void open(chosen);
          currentTarget.value = ''; // Allow the same file to be chosen again.
        }}
      />
      <span class="faint">{w.dropHere}</span>
    </label>
  );
}
