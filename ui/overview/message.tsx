/**
 * A dialog that shows one message in full: its content as plain text, its metadata and, for a violation, the message that it
 * conflicts with. This module is loaded when the first message is opened.
 */

import { type Signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { MessageView } from '../../actors/observation.ts';
import { readRange } from '../backlog.ts';
import { basePath } from '../basePath.ts';
import { isObject } from '../json.ts';
import { NodeName } from '../nodeName.tsx';
import { format, language, words, wordsOf } from '../preferences.ts';
import { messageWords } from './messageWords.ts';
import { opened } from './opened.ts';
import { isCut, manyLines } from './rowWindow.ts';

/** Rendering a megabyte of text at once would block the page. */
const charactersMost = 50_000;
/** How many messages before a violation we search for its cause. */
const causeWithin = 20;

async function readText(id: number): Promise<string> {
  const response = await fetch(`${basePath}/messages/${id}?timeout=2000`, { headers: { accept: 'application/json' } });
  const said: unknown = response.ok ? await response.json() : null;
  if (!isObject(said) || typeof said.content !== 'string') throw new Error(`GET /messages/${id}: ${response.status}`);
  return said.content;
}

/** The latest earlier message whose Lamport time is not lower or, failing that, the previous message. */
async function causeOf({ id, lamport }: MessageView): Promise<MessageView | undefined> {
  const before = await readRange(Math.max(0, id - 1 - causeWithin), id - 1);
  return before.findLast((one) => one.lamport >= lamport) ?? before.at(-1);
}

/** A link to the first trace event that carried this message, if there is one. */
async function traceOf(id: number): Promise<string | undefined> {
  const [{ picture }, { linkOf }] = await Promise.all([import('../trace/store.ts'), import('../trace/record.ts')]);
  const carriers = [...picture.peek().lanes.values()].flatMap((events) =>
    events.filter(({ ids }) => ids !== undefined && ids[0] <= id && id <= ids[1]),
  );
  const first = carriers.sort((a, b) => a.lamport - b.lamport)[0];
  return first && linkOf(first);
}

/** Runs `ask` for each new message. The value is null while it is pending, and `otherwise` if it fails. */
function useAsked<T>(message: MessageView, ask: () => Promise<T>, otherwise: T): Signal<T | null> {
  const answer = useSignal<T | null>(null);
  useEffect(() => {
    let isWanted = true;
    answer.value = null;
    void ask()
      .catch(() => otherwise)
      .then((value) => {
        if (isWanted) answer.value = value;
      });
    return () => {
      isWanted = false;
    };
  }, [message]);
  return answer;
}

function Text({ text }: { readonly text: string }) {
  const w = wordsOf(messageWords);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be reachable by keyboard. */}
      <section class="whole" tabIndex={0} aria-label={w.text}>
        <pre id="whole" dir="auto">
          {manyLines(text.slice(0, charactersMost))}
        </pre>
      </section>
      {text.length > charactersMost && <p class="faint">{w.cut(format.value.count(charactersMost))}</p>}
    </>
  );
}

function Copy({ text }: { readonly text: string }) {
  const w = wordsOf(messageWords);
  const state = useSignal<'no' | 'yes' | 'refused'>('no');
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      state.value = 'yes';
    } catch {
      const shown = document.getElementById('whole');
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
        {w.copy}
      </button>
    </>
  );
}

function Facts({ message }: { readonly message: MessageView }) {
  const w = { ...words.value, ...wordsOf(messageWords) };
  const f = format.value;
  const { id, lamport, origin, seen, physicalSeconds, bytes, violation } = message;
  const at = new Date(physicalSeconds * 1000);
  const day = new Intl.DateTimeFormat(language.value, { dateStyle: 'medium' });
  const facts = [
    [w.id, f.count(id)],
    [w.lamport, f.count(lamport)],
    [w.takenBy, <NodeName key="" node={origin} />],
    [w.written, <time key="" dateTime={at.toISOString()}>{`${day.format(at)}, ${f.clockMs(at.getTime())}`}</time>],
    [w.seen, seen > 0 ? w.seenUpTo(f.count(seen)) : w.seenNone],
    [w.size, w.bytes(f.count(bytes))],
    [w.status, violation ? `⚠ ${w.violation}` : w.ok],
  ] as const;
  return (
    <dl>
      {facts.map(([name, fact]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{fact}</dd>
        </div>
      ))}
    </dl>
  );
}

function Cause({ message, show }: { readonly message: MessageView; readonly show: (cause: MessageView) => void }) {
  const w = wordsOf(messageWords);
  const f = format.value;
  const cause = useAsked(message, () => causeOf(message), undefined).value;
  if (!cause) return null;
  const id = f.count(cause.id);
  return (
    <p class="cause">
      ⚠ {w.broken(f.count(message.lamport), f.count(cause.lamport), id)}{' '}
      <button type="button" class="small" onClick={() => show(cause)}>
        {w.messageOf(id)}
      </button>
    </p>
  );
}

export function Message() {
  const { value: message } = opened;
  return message && <Whole message={message} />;
}

function Whole({ message }: { readonly message: MessageView }) {
  const w = wordsOf(messageWords);
  const f = format.value;
  const dialog = useRef<HTMLDialogElement>(null);
  /** The violation from which the user navigated to this message. */
  const consequence = useSignal<MessageView | null>(null);
  const whole = useAsked(message, async () => (isCut(message) ? readText(message.id) : message.content), undefined);
  const trace = useAsked(message, () => traceOf(message.id), undefined);
  useEffect(() => {
    dialog.current?.showModal();
    return () => {
      opened.value = null; // This also runs when the user goes to another page.
    };
  }, []);
  const close = (): void => dialog.current?.close(); // This returns the focus to the row.
  const show = (next: MessageView, from: MessageView | null): void => {
    consequence.value = from;
    opened.value = next;
    dialog.current?.focus();
  };
  const text = whole.value;
  return (
    <dialog
      ref={dialog}
      class="message"
      tabIndex={-1}
      aria-labelledby="whole-name"
      {...{ closedby: 'any' }}
      onClose={() => {
        opened.value = null;
      }}
    >
      <div class="panel-head">
        <h3 id="whole-name">{w.messageOf(f.count(message.id))}</h3>
        <button type="button" onClick={close}>
          {w.close}
        </button>
      </div>
      {message.violation && <Cause message={message} show={(cause) => show(cause, message)} />}
      {text === '' ? <p class="faint">{w.isEmpty}</p> : <Text text={text ?? message.content} />}
      {text === null && isCut(message) && <p class="faint">{w.reading}</p>}
      {text === undefined && <p class="warn">{w.unread}</p>}
      <Facts message={message} />
      <div class="actions">
        {consequence.value !== null && (
          <button type="button" onClick={() => consequence.value && show(consequence.value, null)}>
            {w.backTo(f.count(consequence.value.id))}
          </button>
        )}
        {trace.value && <a href={`#trace/${trace.value}`}>{w.toTrace}</a>}
        {text && <Copy key={message.id} text={text} />}
      </div>
    </dialog>
  );
}
