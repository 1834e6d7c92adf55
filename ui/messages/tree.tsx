/** The streams as a tree by prefix. It is one tab stop, and the arrow keys move within it, as in the ARIA tree pattern. */

import { useEffect, useRef, useState } from 'preact/hooks';
import { readablePrefixes } from '../access.ts';
import { SearchBox } from '../controls.tsx';
import { commandOption } from '../mounted.ts';
import { format, words, wordsOf } from '../preferences.ts';
import { linkTo } from './address.ts';
import { nameOf, rootsOf, stepTowards } from './levels.ts';
import { treeWords } from './treeWords.ts';
import { type Level, useLevel } from './useLevel.ts';

const pageRows = 100;
const typingMs = 150;

export function StreamTree({ selected }: { readonly selected: string | null }) {
  const w = wordsOf(treeWords);
  const [typed, setTyped] = useState('');
  const [filter, setFilter] = useState('');
  useEffect(() => {
    // No name contains a star, so `chat/*` can only mean the prefix.
    const timer = setTimeout(() => setFilter(typed.replace(/\*$/, '')), typingMs);
    return () => clearTimeout(timer);
  }, [typed]);
  const roots = rootsOf(readablePrefixes.value, filter);
  return (
    <div class="stream-tree">
      <SearchBox label={w.filter} onSearch={setTyped} />
      <div role="tree" aria-label={w.streams} tabIndex={0} onKeyDown={navigate} onFocus={enter}>
        {roots.length === 0 && <Note depth={1} text={w.notReadable} />}
        {roots.map((prefix) => (
          <Rows key={prefix} prefix={prefix} depth={1} selected={selected} />
        ))}
      </div>
    </div>
  );
}

interface Place {
  readonly depth: number;
  readonly selected: string | null;
}

function Rows({ prefix, depth, selected }: Place & { readonly prefix: string }) {
  const w = wordsOf(treeWords);
  const [limit, setLimit] = useState(pageRows);
  const { rows, isListed, moreAt, error } = useLevel(prefix, limit, stepTowards(selected, prefix));
  if (rows.length === 0) {
    if (error) return <Note depth={depth} text={w.failed(error.message)} isWarning />;
    if (!isListed) return <Note depth={depth} text={words.value.loading} />;
    if (prefix !== '') return <Note depth={depth} text={w.noMatch(prefix)} />;
    return <Note depth={depth} text={w.none} command="echo hello | distributed-log append --stream chat/tea" />;
  }
  const items = rows.map((row) => (
    <Row key={nameOf(row.entry)} {...row} parent={depth > 1 ? prefix : ''} depth={depth} selected={selected} />
  ));
  const showMore = ({ currentTarget }: Event): void => {
    ((currentTarget as Element).previousElementSibling as HTMLElement).focus({ preventScroll: true });
    setLimit(limit + pageRows);
  };
  if (depth > 1)
    items.unshift(
      <a
        key="/all"
        class="more"
        href={linkTo(`${prefix}*`)}
        role="treeitem"
        aria-selected={selected === `${prefix}*`}
        {...itemAt(depth)}
      >
        {w.allMessages}
      </a>,
    );
  if (moreAt !== undefined)
    items.splice(
      moreAt + Number(depth > 1),
      0,
      <button key="/more" type="button" class="more" role="treeitem" {...itemAt(depth)} onClick={showMore}>
        {w.more(format.value.count(moreAt))}
      </button>,
    );
  return (
    <>
      {error && depth === 1 && <Note depth={depth} text={w.old} isWarning />}
      {items}
    </>
  );
}

const itemAt = (depth: number) => ({ tabIndex: -1, 'aria-level': depth, style: { '--depth': depth } });

function Row({ entry, rate, parent, depth, selected }: Place & Level['rows'][number] & { readonly parent: string }) {
  const [w, f] = [wordsOf(treeWords), format.value];
  const name = nameOf(entry);
  const isOnPath = 'folder' in entry ? selected?.startsWith(name) === true : selected === name;
  const [isOpen, setOpen] = useState(isOnPath);
  const link = useRef<HTMLAnchorElement>(null);
  useEffect(() => {
    if (!isOnPath) return;
    setOpen(true);
    if (link.current) reveal(link.current);
  }, [isOnPath && selected]);
  const size = [w.messageCount(f.count(entry.messages)), f.size(entry.bytes)].join(' · ');
  const content = (marks: readonly (string | false)[]) => (
    <>
      <span class="name">
        <bdi>{name.slice(parent.length)}</bdi> {marks.map((mark) => mark && <small key={mark}>{mark} </small>)}
      </span>
      <span class={rate ? 'rate good' : 'rate'}>{rate === undefined ? '?' : f.ratio(rate)}/s </span>
      <span class="size" title={w.totals}>
        {size}
      </span>
    </>
  );
  if ('stream' in entry) {
    return (
      <a ref={link} href={linkTo(name)} role="treeitem" aria-selected={isOnPath} {...itemAt(depth)}>
        {content([entry.closed && w.closed, entry.keep && w.kept])}
      </a>
    );
  }
  return (
    <>
      <button type="button" role="treeitem" aria-expanded={isOpen} {...itemAt(depth)} onClick={() => setOpen(!isOpen)}>
        {content([w.streamCount(f.count(entry.streams))])}
      </button>
      {isOpen && <Rows prefix={name} depth={depth + 1} selected={selected} />}
    </>
  );
}

function Note(note: {
  readonly depth: number;
  readonly text: string;
  readonly command?: string;
  readonly isWarning?: boolean;
}) {
  return (
    <div role="treeitem" class={note.isWarning ? 'warn' : 'faint'} {...itemAt(note.depth)} tabIndex={-1}>
      {note.text} {note.command && <code>{`${note.command} ${commandOption()}`}</code>}
    </div>
  );
}

/** Scrolls only the tree. `scrollIntoView` would move the page too, away from the messages. */
function reveal({ parentElement: tree, offsetTop, offsetHeight }: HTMLElement): void {
  if (tree && (offsetTop < tree.scrollTop || offsetTop + offsetHeight > tree.scrollTop + tree.clientHeight))
    tree.scrollTop = offsetTop - tree.clientHeight / 2;
}

/** Passes the keyboard focus on to an item, unless it is leaving the tree. */
function enter({ target, relatedTarget }: FocusEvent): void {
  const tree = target as HTMLElement;
  if (tree.matches('[role=tree]:focus-visible') && !tree.contains(relatedTarget as Node))
    (tree.querySelector<HTMLElement>('[aria-selected=true]') ?? (tree.firstElementChild as HTMLElement)).focus();
}

function navigate(event: KeyboardEvent): void {
  const tree = event.currentTarget as HTMLElement;
  if (event.key === 'Tab' && event.shiftKey) tree.focus(); // The browser then moves on to what comes before the tree.
  const items = [...tree.children] as HTMLElement[];
  const item = event.target as HTMLElement;
  const at = items.indexOf(item);
  const parent = items.slice(0, at).findLast(({ ariaLevel }) => Number(ariaLevel) < Number(item.ariaLevel));
  const actions: Record<string, () => void> = {
    ArrowDown: () => items[at + 1]?.focus(),
    ArrowUp: () => items[at - 1]?.focus(),
    ArrowRight: () => (item.ariaExpanded === 'false' ? item.click() : item.ariaExpanded && items[at + 1]?.focus()),
    ArrowLeft: () => (item.ariaExpanded === 'true' ? item.click() : parent?.focus()),
    Home: () => items[0]?.focus(),
    End: () => items.at(-1)?.focus(),
  };
  const action = event.altKey || event.metaKey ? undefined : actions[event.key];
  if (action) event.preventDefault();
  action?.();
}
