/** A dialog that asks before something is done that cannot be undone. */
import { render } from 'preact';
import { wordsOf } from './preferences.ts';
import { dictionary } from './words.ts';

const texts = dictionary({ confirm: 'Confirm', cancel: 'Cancel' }, { confirm: 'Confirmar', cancel: 'Cancelar' });

/** A filter changes the query of the address a moment after the typing, which must not close a question that was opened meanwhile. */
const currentPath = (): string | undefined => location.hash.split('?')[0];

/** `effects` says what will happen, in paragraphs. Going to another address counts as a no. */
export function confirm(question: string, effects: readonly string[]): Promise<boolean> {
  const w = wordsOf(texts);
  const path = currentPath();
  const dialog = document.body.appendChild(document.createElement('dialog'));
  const answered = new AbortController();
  return new Promise((resolve) => {
    const answer = (isConfirmed: boolean): void => {
      answered.abort();
      dialog.close(); // This returns the focus to the button that opened it.
      dialog.remove();
      resolve(isConfirmed);
    };
    render(
      <>
        <h3 id="ask">{question}</h3>
        {effects.map((line) => (
          <p key={line}>{line}</p>
        ))}
        <div class="actions">
          <button type="button" onClick={() => answer(false)}>
            {w.cancel}
          </button>
          <button type="button" class="danger" onClick={() => answer(true)}>
            {w.confirm}
          </button>
        </div>
      </>,
      dialog,
    );
    dialog.setAttribute('aria-labelledby', 'ask');
    dialog.onclose = () => answer(false);
    addEventListener('hashchange', () => currentPath() !== path && answer(false), { signal: answered.signal });
    dialog.showModal();
  });
}
