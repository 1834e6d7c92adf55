/** A dialog that shows one message in full: its content, its metadata and, for a violation, the message that it conflicts with. */

import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { StreamLink } from '../consumers/parts.tsx';
import { Fact } from '../controls.tsx';
import { NodeName } from '../nodeName.tsx';
import { format, language, words, wordsOf } from '../preferences.ts';
import { usePolled } from '../usePolled.ts';
import { linkTo, offsetOf } from './address.ts';
import type { Browser } from './browser.ts';
import { hexDump, indented, isJson } from './content.ts';
import { manyLines, type Row } from './rowWindow.ts';
import type { Source } from './source.ts';
import { messageWords } from './words.ts';

/** Rendering a megabyte of text at once would block the page. */
const charactersMost = 50_000;
/** How many messages before a violation we search for its cause. */
const causeWithin = 20;

/** The latest earlier message whose Lamport time is not lower, if there is one nearby. */
const causeOf = async (source: Source, { id, lamport }: Row, signal: AbortSignal): Promise<Row | undefined> =>
  (await source.before(id, causeWithin, signal)).rows.findLast((one) => one.lamport >= lamport);

/** A link to the first trace event that carried this message, if there is one. */
async function traceOf(id: number): Promise<string | undefined> {
  const [{ picture }, { linkOf }] = await Promise.all([import('../trace/store.ts'), import('../trace/record.ts')]);
  const carriers = [...picture.peek().lanes.values()].flatMap((events) =>
    events.filter(({ ids }) => ids !== undefined && ids[0] <= id && id <= ids[1]),
  );
  const first = carriers.sort((a, b) => a.lamport - b.lamport)[0];
  return first && linkOf(first);
}

function Content({ message: { content, data } }: { readonly message: Row }) {
  const w = wordsOf(messageWords);
  const indents = useSignal(true);
  const json = useMemo(
    () => (!data && /^\s*[{[]/.test(content) && isJson(content) ? indented(content) : null),
    [content],
  );
  const text = data ? hexDump(data.subarray(0, charactersMost)) : (indents.value && json) || content;
  if (text === '') return <p class="faint">{w.isEmpty}</p>;
  return (
    <>
      {json !== null && (
        <label class="indent">
          <input
            type="checkbox"
            checked={indents.value}
            onChange={() => {
              indents.value = !indents.value;
            }}
          />{' '}
          {w.indent}
        </label>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard. */}
      <section class="whole" tabIndex={0} aria-label={w.text}>
        <pre id="whole" class={data ? 'hex' : ''} dir={data || json ? 'ltr' : 'auto'}>
          {manyLines(text.slice(0, charactersMost))}
        </pre>
      </section>
      {text.length > charactersMost && <p class="faint">{w.cut(format.value.count(charactersMost))}</p>}
    </>
  );
}

/** If the browser refuses, the element with the id `from` is selected instead. */
function Copy({ text, from, label }: { readonly text: string; readonly from: string; readonly label: string }) {
  const w = wordsOf(messageWords);
  const state = useSignal<'no' | 'yes' | 'refused'>('no');
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      state.value = 'yes';
    } catch {
      const shown = document.getElementById(from);
      if (shown !== null) getSelection()?.selectAllChildren(shown);
      state.value = 'refused';
    }
  };
  return (
    <>
      <span role="status" class="faint">
        {state.value === 'yes' && `✓ ${words.value.copied}`}
        {state.value === 'refused' && w.copyRefused}
      </span>
      <button type="button" onClick={copy}>
        {label}
      </button>
    </>
  );
}

function Facts({ message }: { readonly message: Row }) {
  const w = { ...words.value, ...wordsOf(messageWords) };
  const f = format.value;
  const { id, lamport, origin, seen = 0, physicalSeconds = 0, bytes, violation } = message;
  const at = new Date(physicalSeconds * 1000);
  const day = new Intl.DateTimeFormat(language.value, { dateStyle: 'medium' });
  const size = [w.size, w.bytes(f.count(bytes))] as const;
  const written = [
    w.written,
    <time key="" dateTime={at.toISOString()}>{`${day.format(at)}, ${f.clockMs(at.getTime())}`}</time>,
  ] as const;
  const facts: readonly (readonly [string, ComponentChildren])[] =
    origin === undefined
      ? [
          ...(message.stream ? [[w.stream, <StreamLink key="" name={message.stream} />] as const] : []),
          ...(physicalSeconds ? [written] : []),
          size,
          [w.offset, <code key="">{offsetOf(id)}</code>],
        ]
      : [
          [w.id, f.count(id)],
          [w.lamport, f.count(lamport)],
          [w.takenBy, <NodeName key="" node={origin} />],
          written,
          [w.seen, seen > 0 ? w.seenUpTo(f.count(seen)) : w.seenNone],
          size,
          [w.status, violation ? `⚠ ${w.violation}` : w.ok],
        ];
  return (
    <dl>
      {facts.map(([name, fact]) => (
        <Fact key={name} label={name}>
          {fact}
        </Fact>
      ))}
    </dl>
  );
}

function Cause({ message, source }: { readonly message: Row; readonly source: Source }) {
  const w = wordsOf(messageWords);
  const f = format.value;
  const cause = usePolled((signal) => causeOf(source, message, signal), { inputs: [message.id] }).value;
  if (!cause) return null;
  const id = f.count(cause.id);
  return (
    <p class="cause">
      ⚠ {w.broken(f.count(message.lamport), f.count(cause.lamport), id)}{' '}
      <a href={linkTo(null, cause.id)}>{w.messageOf(id)}</a>
    </p>
  );
}

interface DialogProps {
  readonly browser: Browser;
  readonly stream: string | null;
  readonly id: number;
  readonly onClose: () => void;
}
/** The message is always fetched, and again after a trim, so that a removed message is never shown. */
export function MessageDialog({ browser, stream, id, onClose }: DialogProps) {
  const w = wordsOf(messageWords);
  const dialog = useRef<HTMLDialogElement>(null);
  const { source, removals, search, window } = browser;
  const answer = usePolled((signal) => source.get(id, signal), { inputs: [removals.value] });
  const trace = usePolled(async () => (stream === null ? traceOf(id) : undefined)).value;
  useEffect(() => dialog.current?.showModal(), []);
  const violation = (search.found.value ?? window.value)?.rows.some((row) => row.id === id && row.violation) ?? false;
  const message = !answer.error && answer.value && { ...answer.value, violation };
  const isLoading = !answer.atMs && !answer.error;
  /** Following a link to another page closes the dialog, so Back must lead to the list behind it. */
  const leave = ({ target, ctrlKey, metaKey }: MouseEvent): void => {
    if ((target as Element).closest('a:not(.cause a)') && !ctrlKey && !metaKey)
      history.replaceState(null, '', linkTo(stream));
  };
  return (
    <dialog
      ref={dialog}
      onClickCapture={leave}
      class="message"
      aria-labelledby="whole-name"
      {...{ closedby: 'any' }}
      onClose={onClose}
    >
      <div class="panel-head">
        <h3 id="whole-name">{w.messageOf(format.value.count(id))}</h3>
        <button type="button" onClick={() => dialog.current?.close()}>
          {w.close}
        </button>
      </div>
      {isLoading && <p class="faint">{words.value.loading}</p>}
      {!isLoading && !message && (
        <p class="warn">{answer.error ? `${w.readFailed} (${answer.error.message})` : w.absent}</p>
      )}
      {message && (
        <>
          {violation && <Cause message={message} source={source} />}
          <Content message={message} />
          <Facts message={message} />
          <p id="whole-link" class="faint">
            {location.href}
          </p>
          <div class="actions">
            {trace && <a href={`#trace/${trace}`}>{w.toTrace}</a>}
            <Copy text={location.href} from="whole-link" label={w.copyLink} />
            <Copy text={message.content} from="whole" label={w.copy} />
          </div>
        </>
      )}
    </dialog>
  );
}
