/**
 * The virtualized table of messages, newest first. Only the visible rows and the focused row are in the document. Each row links
 * to its message, and the arrow keys move between rows. While the user is reading, new rows do not move the visible ones.
 */
import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { format, words } from '../preferences.ts';
import { isPrefix, linkTo } from './address.ts';
import { isCut, nextRow, oneLine, type Row, rowWindow } from './rowWindow.ts';

/** These sizes, in rem, must match the style sheet. In a narrow list, the content gets its own line. */
const narrowBelow = 44;
const rowHeights = { wide: 2, narrow: 3.5 } as const;
const remPixels = (): number => Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
/** An end of the list is reported as near when the user scrolls within this many rows of it. */
const nearRows = 20;

/** A line that stands for messages that are not in the table. Its id lies between those of its neighbors. */
export interface Mark {
  readonly id: number;
  readonly note: ComponentChildren;
}
/** Adds a mark wherever the ids of these rows, oldest first, are not consecutive. */
export const withGaps = (
  rows: readonly Row[],
  noteOf: (from: number, to: number) => ComponentChildren,
): (Row | Mark)[] =>
  rows.flatMap((row, i) => {
    const from = (rows[i - 1]?.id ?? row.id) + 1;
    return from < row.id ? [{ id: row.id - 0.5, note: noteOf(from, row.id - 1) }, row] : row;
  });

function Cells({ row, stream }: { readonly row: Row; readonly stream: string | null }) {
  const w = words.value;
  const f = format.value;
  const line = oneLine(row.content);
  const content = (
    <td class="content" dir="auto">
      <a
        href={linkTo(stream, row.id)}
        tabIndex={-1}
        title={line}
        aria-label={line.trim() === '' ? f.count(row.id) : undefined}
      >
        {line}
        {stream === null && isCut(row) && <span class="faint">{w.cutContent(f.count(row.bytes))}</span>}
      </a>
    </td>
  );
  return (
    <>
      <td class="number id">{f.count(row.id)}</td>
      {stream === null ? (
        <>
          <td class="number lamport">{f.count(row.lamport)}</td>
          <td class="number origin">{row.origin}</td>
          <td class="at">{f.clockMs((row.physicalSeconds ?? 0) * 1000)}</td>
          {content}
          <td class="state">{row.violation ? <b>⚠ {w.violation}</b> : w.ok}</td>
        </>
      ) : (
        <>
          <td class="at">{row.physicalSeconds && f.moment(row.physicalSeconds * 1000)}</td>
          {content}
          {row.stream === undefined ? (
            <td class="number size">{f.count(row.bytes)} B</td>
          ) : (
            <td class="size name">
              <a href={linkTo(row.stream)} tabIndex={-1} title={row.stream}>
                {oneLine(row.stream)}
              </a>
            </td>
          )}
        </>
      )}
    </>
  );
}

function Head({ stream }: { readonly stream: string | null }) {
  const w = words.value;
  const last = isPrefix(stream) ? { size: w.stream } : { 'number size': w.size };
  const columns =
    stream !== null
      ? { 'number id': `${w.offset} ↓`, at: w.at, content: w.content, ...last }
      : {
          'number id': `${w.id} ↓`,
          'number lamport': w.lamport,
          'number origin': w.node,
          at: w.at,
          content: w.content,
          state: w.status,
        };
  return (
    <thead>
      <tr aria-rowindex={1}>
        {Object.entries(columns).map(([name, title]) => (
          <th key={name} scope="col" class={name}>
            {title}
          </th>
        ))}
      </tr>
    </thead>
  );
}

interface TableProps {
  /** Oldest first. */
  readonly lines: readonly (Row | Mark)[];
  readonly stream: string | null;
  /** The visible rows stay in place, even at the top. When this turns false, the table returns to the top. */
  readonly isPaused?: boolean;
  /** The row to scroll to and focus. A new object with the same id does that again. */
  readonly target?: { readonly id: number } | null;
  /** Called when the user scrolls away from the top, or moves between rows. */
  readonly onRead?: () => void;
  readonly onApproach?: (near: { readonly older: boolean; readonly newer: boolean }) => void;
}
export function Table({ lines, stream, isPaused = false, target, onRead, onApproach }: TableProps) {
  const box = useRef<HTMLElement>(null);
  const scroll = useSignal({ top: 0, height: 420, row: 32 });
  /** This is a new object each time, so that selecting the same row again focuses it again. */
  const chosen = useSignal<{ readonly id: number } | null>(null);
  const list = lines.toReversed();
  const indexOf = (line?: { readonly id: number } | null): number => list.findIndex(({ id }) => id === line?.id);
  const look = (): void => {
    const { scrollTop: top, clientHeight: height, clientWidth, scrollHeight } = box.current as HTMLElement;
    const rem = remPixels();
    const row = rem * rowHeights[clientWidth < narrowBelow * rem ? 'narrow' : 'wide'];
    scroll.value = { top, height, row };
    onApproach?.({ older: scrollHeight - height - top < nearRows * row, newer: top < nearRows * row });
  };
  useLayoutEffect(() => {
    const watcher = new ResizeObserver(look);
    watcher.observe(box.current as HTMLElement);
    return () => watcher.disconnect();
  }, []);
  // Reset before the browser fires the scroll event for the shorter list, which would pause the table again.
  useLayoutEffect(() => {
    if (isPaused) return;
    chosen.value = null;
    box.current?.scrollTo(0, 0);
  }, [isPaused]);
  const drawn = useRef(list);
  useLayoutEffect(() => {
    const element = box.current as HTMLElement;
    const { row } = scroll.peek();
    const before = Math.floor(element.scrollTop / row);
    const now = indexOf(drawn.current[before]);
    const holds = isPaused || element.scrollTop > 4 || element.querySelector(':focus') !== null;
    if (holds && now >= 0 && now !== before) element.scrollTop += (now - before) * row;
    drawn.current = list;
    look();
  }, [lines]);
  useLayoutEffect(() => {
    if (!target || indexOf(target) < 0) return;
    const { top, height, row } = scroll.peek();
    const y = indexOf(target) * row;
    if (y < top || y > top + height - 2 * row) box.current?.scrollTo(0, y - height / 2);
    chosen.value = target;
  }, [target]);
  const at = indexOf(chosen.value);
  useLayoutEffect(() => {
    box.current?.querySelector<HTMLElement>(`[aria-rowindex="${at + 2}"] :is(a, .note:not(:has(a)))`)?.focus();
  }, [chosen.value]);

  const { top, height, row: rowPixels } = scroll.value;
  const { first, end } = rowWindow(top, height, rowPixels, list.length);
  const shown = Array.from({ length: end - first }, (_, i) => first + i);
  if (at >= 0 && at < first) shown.unshift(at);
  if (at >= end) shown.push(at);
  const walk = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const from = event.target === box.current || at < 0 ? null : at;
    const next = list[nextRow(event.key, from, { top, height, row: rowPixels, rows: list.length }) ?? -1];
    if (next === undefined) return;
    event.preventDefault();
    onRead?.();
    chosen.value = { id: next.id };
  };
  const scrolled = (): void => {
    look();
    if (scroll.peek().top > 4) onRead?.();
  };
  return (
    <section
      class={stream === null ? 'rows' : 'rows stream'}
      ref={box}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard.
      tabIndex={0}
      aria-label={`${isPrefix(stream) ? stream : words.value.messages}: ${words.value.jumpTop}`}
      onKeyDown={walk}
      onScroll={scrolled}
    >
      <table aria-rowcount={list.length + 1}>
        <Head stream={stream} />
        <tbody style={{ height: `${list.length * rowPixels}px` }}>
          {shown.map((index) => {
            const line = list[index] as Row | Mark;
            const kind = 'note' in line ? 'mark' : line.violation ? 'violation' : '';
            return (
              <tr
                key={line.id}
                class={line.id === target?.id ? `${kind} target` : kind}
                aria-rowindex={index + 2}
                style={{ transform: `translateY(${index * rowPixels}px)` }}
              >
                {'note' in line ? (
                  <td class="note" colSpan={stream === null ? 6 : 4} tabIndex={-1}>
                    {line.note}
                  </td>
                ) : (
                  <Cells row={line} stream={stream} />
                )}
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}
