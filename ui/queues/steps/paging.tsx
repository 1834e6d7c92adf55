/** Shows a part of a long list. A job can have 25,000 steps, and a step over 10,000 children. */
import type { ComponentChildren } from 'preact';
import { format } from '../../preferences.ts';
import { useRemembered } from '../../useRemembered.ts';
import { words } from '../parts.tsx';

interface Paged<T> {
  readonly shown: readonly T[];
  /** The buttons, unless everything fits. */
  readonly pager: ComponentChildren;
}

/** At the end of the list, it stays there as the list grows. It returns to its first place when `filter` changes. */
export function usePaged<T>(
  name: string,
  all: readonly T[],
  size: number,
  opening: 'start' | 'end',
  filter: string,
): Paged<T> {
  const w = words.value;
  const { count } = format.value;
  const [chosen, choose] = useRemembered<{ readonly filter: string; readonly start: number } | null>(name, null);
  const lastStart = Math.max(0, all.length - size);
  const wanted = chosen?.filter === filter ? chosen.start : opening === 'start' ? 0 : lastStart;
  const start = Math.min(wanted, lastStart);
  const shown = all.slice(start, start + size);
  const turn = (label: string, to: number) => (
    <button
      type="button"
      class="small"
      disabled={Math.min(to, lastStart) === start}
      onClick={() => choose({ filter, start: to >= lastStart ? Infinity : to })}
    >
      {label}
    </button>
  );
  const pager = all.length > size && (
    <div class="panel-head paging">
      <span class="note">{w.rangeOf(count(start + 1), count(start + shown.length), count(all.length))}</span>
      <span class="job-buttons">
        {turn(w.firstPage, 0)}
        {turn(w.previous, Math.max(0, start - size))}
        {turn(w.next, start + size)}
        {turn(w.lastPage, lastStart)}
      </span>
    </div>
  );
  return { shown, pager };
}
