/**
 * The virtualized table of messages, newest first. Only the visible rows and the focused row are in the document. Each row is a
 * button that opens its message, and the arrow keys move between rows.
 */
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { MessageView } from '../../actors/observation.ts';
import { format, words } from '../preferences.ts';
import { fetchOlder, freeze, frozen, open } from './reading.ts';
import { isCut, nextRow, oneLine, rowWindow } from './rowWindow.ts';

/** These sizes, in rem, must match the style sheet. In a narrow list, the content gets its own line. */
const narrowBelow = 44;
const rowHeights = { wide: 2, narrow: 3.5 } as const;
const remPixels = (): number => Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
/** Older messages are fetched when the user scrolls within this many rows of the end. */
const nearRows = 20;

interface RowProps {
  readonly row: MessageView;
  readonly index: number;
  readonly top: number;
  readonly choose: (index: number) => void;
}
function Row({ row, index, top, choose }: RowProps) {
  const w = words.value;
  const f = format.value;
  const line = oneLine(row.content);
  return (
    <tr
      class={row.violation ? 'violation' : ''}
      aria-rowindex={index + 2}
      style={{ transform: `translateY(${top}px)` }}
    >
      <td class="number">{f.count(row.lamport)}</td>
      <td class="number id">{f.count(row.id)}</td>
      <td class="number origin">{row.origin}</td>
      <td class="at">{f.clockMs(row.physicalSeconds * 1000)}</td>
      <td class="content" dir="auto">
        <button
          type="button"
          tabIndex={-1}
          aria-haspopup="dialog"
          title={line}
          onClick={() => {
            choose(index); // Some browsers do not focus a clicked button, but the focus must return here.
            void open(row);
          }}
        >
          {line}
          {isCut(row) && <span class="faint">{w.cutContent(f.count(row.bytes))}</span>}
        </button>
      </td>
      <td class="state">{row.violation ? <b>⚠ {w.violation}</b> : w.ok}</td>
    </tr>
  );
}

export function Table({ rows }: { readonly rows: readonly MessageView[] }) {
  const w = words.value;
  const box = useRef<HTMLElement>(null);
  const scroll = useSignal({ top: 0, height: 420, row: 32 });
  /** This is a new object each time, so that selecting the same row again focuses it again. */
  const chosen = useSignal<{ readonly index: number } | null>(null);
  const choose = (index: number): void => {
    freeze();
    chosen.value = { index };
  };
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return;
    const look = (): void => {
      const rem = remPixels();
      const row = rem * rowHeights[element.clientWidth < narrowBelow * rem ? 'narrow' : 'wide'];
      scroll.value = { top: element.scrollTop, height: element.clientHeight, row };
      if (element.scrollTop > 4) freeze();
      const left = element.scrollHeight - element.clientHeight - element.scrollTop;
      if (element.scrollTop > 4 && left < nearRows * row) fetchOlder();
    };
    look();
    const watcher = new ResizeObserver(look);
    watcher.observe(element);
    element.addEventListener('scroll', look, { passive: true });
    return () => {
      watcher.disconnect();
      element.removeEventListener('scroll', look);
    };
  }, []);
  const isFollowing = frozen.value === null;
  // Reset before the browser fires the scroll event for the shorter list, which would freeze the table again.
  useLayoutEffect(() => {
    if (!isFollowing) return;
    chosen.value = null;
    if (box.current !== null) box.current.scrollTop = 0;
  }, [isFollowing]);
  const at = chosen.value;
  useLayoutEffect(() => {
    if (at !== null) box.current?.querySelector<HTMLElement>(`[aria-rowindex="${at.index + 2}"] button`)?.focus();
  }, [at]);

  const { top, height, row: rowPixels } = scroll.value;
  const { first, end } = rowWindow(top, height, rowPixels, rows.length);
  const shown = Array.from({ length: end - first }, (_, i) => first + i);
  if (at !== null && (at.index < first || at.index >= end)) shown.push(at.index);
  const walk = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const from = event.target === box.current ? null : (at?.index ?? null);
    const next = nextRow(event.key, from, { top, height, row: rowPixels, rows: rows.length });
    if (next === null) return;
    event.preventDefault();
    choose(next);
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard.
    <section class="rows" ref={box} tabIndex={0} aria-label={`${w.messages}: ${w.jumpTop}`} onKeyDown={walk}>
      <table aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            <th scope="col" class="number">
              {w.lamport} ↓
            </th>
            <th scope="col" class="number id">
              {w.id}
            </th>
            <th scope="col" class="number origin">
              {w.node}
            </th>
            <th scope="col" class="at">
              {w.at}
            </th>
            <th scope="col" class="content">
              {w.content}
            </th>
            <th scope="col" class="state">
              {w.status}
            </th>
          </tr>
        </thead>
        <tbody style={{ height: `${rows.length * rowPixels}px` }}>
          {shown.map((index) => {
            const row = rows[rows.length - 1 - index];
            return row === undefined ? null : (
              <Row key={`${row.lamport}:${row.id}`} row={row} index={index} top={index * rowPixels} choose={choose} />
            );
          })}
        </tbody>
      </table>
    </section>
  );
}
