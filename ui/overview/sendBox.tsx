/** A form that appends a message to the log or to a stream. Resending a failed text reuses its idempotency key. */

import { computed, signal, useSignal } from '@preact/signals';
import type { Position } from '../../client/index.ts';
import { may, mount, session, showSignIn } from '../access.ts';
import { basePath } from '../basePath.ts';
import { isLive, state } from '../live.ts';
import { linkTo } from '../messages/address.ts';
import { styled } from '../pagesStyle.ts';
import { format, words as sharedWords, wordsOf } from '../preferences.ts';
import { append, curlOf, type Sent, sendOptions, type Unsent, unsent } from './send.ts';
import { sendWords } from './sendWords.ts';

const words = computed(() => ({ ...sharedWords.value, ...wordsOf(sendWords) }));

const historyMost = 10;

/** Where the form writes to. */
export interface Target {
  /** Null for the log. */
  readonly stream: string | null;
  readonly title: string;
  /** Why nothing can be written at the moment. It is empty while the page is still connecting. */
  readonly obstacle: string | false;
  append(text: string, key: string, options: typeof sendOptions): Promise<Position>;
  confirmation(sent: Position): string;
  /** The URL, content type and body of the equivalent request. */
  request(text: string): readonly [string, string, string];
}
function theLog(): Target {
  const [w, f, url] = [words.value, format.value, location.origin + basePath];
  return {
    stream: null,
    title: w.send,
    obstacle: !isLive.value && (state.hello.value === null ? '' : w.notConnected),
    append: (text, key, options) => append(url, text, key, options),
    confirmation: ({ id, lamport }) => w.sentAs(f.count(id), f.count(lamport)),
    request: (text) => [`${url}/`, 'text/plain', text],
  };
}

interface Past {
  readonly text: string;
  readonly sent: Sent;
}
const newKey = (): string =>
  [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, '0')).join('');

const newForm = () => ({
  text: signal(''),
  history: signal<readonly Past[]>([]),
  outcome: signal<Sent | Unsent | 'sending' | null>(null),
  draft: { text: '', key: newKey() },
});
/** The state of each target's form is kept at module level, so that it survives a visit to another page. */
const forms = new Map<string | null, ReturnType<typeof newForm>>();
function formOf({ stream }: Target): ReturnType<typeof newForm> {
  const form = forms.get(stream) ?? newForm();
  forms.set(stream, form);
  return form;
}

async function send(target: Target): Promise<void> {
  const form = formOf(target);
  const { text, history, outcome } = form;
  const message = text.value;
  if (message === '' || outcome.value === 'sending') return;
  if (form.draft.text !== message) form.draft = { text: message, key: newKey() };
  outcome.value = 'sending';
  const result = await target
    .append(message, form.draft.key, sendOptions)
    .then(({ id, lamport }): Sent => ({ kind: 'committed', id, lamport }), unsent);
  outcome.value = result;
  if (result.kind !== 'committed') return;
  styled().catch(() => {}); // The first view lacks the style of the history, which is readable without it too.
  history.value = [{ text: message, sent: result }, ...history.value].slice(0, historyMost);
  form.draft = { text: '', key: newKey() };
  if (text.value === message) text.value = ''; // Unless the user is already typing the next one.
}

function Outcome({ target }: { readonly target: Target }) {
  const w = words.value;
  const now = formOf(target).outcome.value;
  if (now === null) return null;
  if (now === 'sending') return <p class="faint">{w.sending}</p>;
  if (now.kind === 'committed') return <p class="good">✓ {target.confirmation(now)}</p>;
  return (
    <p class="bad">
      ⚠ {w.sendFailed}: {now.error} {now.code !== null && <code>{now.code}</code>} {now.mayBeIn && w.outcomeUnknown}{' '}
      {now.hint !== null && (
        <span class="faint" lang="en">
          {now.hint}
        </span>
      )}
    </p>
  );
}

function CopyCurl({ target }: { readonly target: Target }) {
  const { text } = formOf(target);
  const w = words.value;
  const copied = useSignal<'no' | 'yes' | 'refused'>('no');
  const command = curlOf(...target.request(text.value), state.hello.value?.needsToken ?? session.value !== null);
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(command);
      copied.value = 'yes';
    } catch {
      copied.value = 'refused';
    }
    setTimeout(() => {
      if (copied.value === 'yes') copied.value = 'no';
    }, 2000);
  };
  return (
    <>
      <button type="button" disabled={text.value === ''} onClick={copy}>
        {copied.value === 'yes' ? `✓ ${w.copied}` : w.copyCurl}
      </button>
      {copied.value === 'refused' && (
        <p class="wide">
          {w.copyFailed} <code>{command}</code>
        </p>
      )}
    </>
  );
}

function History({ target }: { readonly target: Target }) {
  const { text, history } = formOf(target);
  const w = words.value;
  const f = format.value;
  if (history.value.length === 0) return null;
  return (
    <details class="history">
      <summary>
        {w.sentBefore} ({history.value.length})
      </summary>
      <ol>
        {history.value.map((past) => (
          <li key={past.sent.id}>
            <button
              type="button"
              title={w.sendAgain}
              onClick={() => {
                text.value = past.text;
                document.getElementById('message')?.focus();
              }}
            >
              ↑<span class="unseen">{w.sendAgain}</span>
            </button>
            <span class="past" dir="auto">
              {past.text.slice(0, 80)}
            </span>
            <a href={linkTo(target.stream, past.sent.id)}>
              {target.stream === null ? w.id : w.offset} {f.count(past.sent.id)}
            </a>
          </li>
        ))}
      </ol>
    </details>
  );
}

export function SendBox({ target = theLog() }: { readonly target?: Target }) {
  const { text, outcome } = formOf(target);
  const w = words.value;
  const grant = target.stream === null ? 'write' : (`write=${target.stream}` as const);
  const refusal = !may(grant) && (session.value ? w.mayNotWrite(session.value.name, grant) : w.signInToWrite);
  if (refusal && mount.value) return null;
  const obstacle = refusal || target.obstacle;
  return (
    <section class="panel" aria-labelledby="send">
      <div class="panel-head">
        <h3 id="send">{target.title}</h3>
      </div>
      <form
        class="send"
        onSubmit={(event) => {
          event.preventDefault();
          void send(target);
        }}
      >
        <label for="message">{w.message}</label>
        <textarea
          id="message"
          rows={2}
          disabled={refusal !== false}
          value={text.value}
          onInput={({ currentTarget }) => {
            text.value = currentTarget.value;
          }}
          onKeyDown={(event) => {
            if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
            event.preventDefault();
            if (obstacle === false) void send(target);
          }}
        />
        <div class="actions">
          <button
            type="submit"
            class="primary"
            disabled={obstacle !== false || text.value === '' || outcome.value === 'sending'}
          >
            {w.sendIt}
          </button>
          {!mount.value && <CopyCurl target={target} />}
          {refusal && (
            <button type="button" onClick={showSignIn}>
              {session.value ? w.otherToken : w.signIn}
            </button>
          )}
        </div>
        {obstacle && <p class="warn">{obstacle}</p>}
        <div role="status">
          <Outcome target={target} />
        </div>
      </form>
      <History target={target} />
    </section>
  );
}
