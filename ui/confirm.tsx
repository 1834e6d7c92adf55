/** A dialog that asks before something is done that cannot be undone. */
import { useEffect, useRef } from 'preact/hooks';
import { wordsOf } from './preferences.ts';
import { dictionary } from './words.ts';

const texts = dictionary({ confirm: 'Confirm', cancel: 'Cancel' }, { confirm: 'Confirmar', cancel: 'Cancelar' });

interface ConfirmProps {
  readonly ask: string;
  /** What will happen, in paragraphs. */
  readonly will: readonly string[];
  readonly onConfirm: () => void;
  readonly onClose: () => void;
}

export function Confirm({ ask, will, onConfirm, onClose }: ConfirmProps) {
  const w = wordsOf(texts);
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  const answer = (isConfirmed: boolean): void => {
    dialog.current?.close(); // This returns the focus to the button that opened it.
    if (isConfirmed) onConfirm();
    onClose();
  };
  return (
    <dialog ref={dialog} aria-labelledby="ask" onClose={onClose}>
      <h3 id="ask">{ask}</h3>
      {will.map((line) => (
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
    </dialog>
  );
}
