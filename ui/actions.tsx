/** The buttons that change groups, jobs and workflows. Their rows come and go, so the progress and the outcome are shown apart from them. */
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import type { Grant } from '../api/rights.ts';
import { words } from './consumers/parts.tsx';
import { isReadOnly } from './mounted.ts';
import { useDismissal } from './useDismissal.ts';

export interface Result {
  readonly tone: 'faint' | 'good' | 'warn' | 'bad';
  readonly text: string;
}

/** How far an operation has come. It has no `bar` until it begins to change something. */
interface Step {
  readonly text: string;
  readonly bar?: { readonly value: number; readonly max: number };
  readonly stop?: AbortController;
}

const outcome = signal<Result | null>(null);
/** There is one operation at a time. It goes on while the user looks at other pages. */
export const progress = signal<Step | null>(null);
/** Increments after each action, so that lists are read again. */
export const actionCount = signal(0);

export const success = (text: string): Result => ({ tone: 'good', text: `✓ ${text}` });
export const failure = (text: string, error: unknown): Result => ({
  tone: 'bad',
  text: `${text} (${(error as Error).message})`,
});

/** Runs a short action. It resolves with null if the page itself shows its effect. */
export async function runAction(action: () => Promise<Result | null>): Promise<void> {
  outcome.value = { tone: 'faint', text: words.value.sending };
  outcome.value = await action().catch((error) => failure(words.value.notConfirmed, error));
  actionCount.value++;
}

function warnOfLeaving(event: Event): void {
  if (progress.value?.bar) event.preventDefault();
}

/** Runs an operation that the browser drives step by step. It sets `progress`, and resolves with null if the user has declined. */
export async function runOperation(operation: () => Promise<Result | null>): Promise<void> {
  addEventListener('beforeunload', warnOfLeaving);
  outcome.value = await operation();
  progress.value = null;
  removeEventListener('beforeunload', warnOfLeaving);
  actionCount.value++;
}

interface ButtonProps {
  /** A right that the user lacks for this action. */
  readonly missing: Grant | undefined;
  readonly isDangerous?: boolean;
  readonly disabled?: boolean;
  readonly onAct: () => unknown;
  readonly children: ComponentChildren;
}

export function ActionButton({ missing, isDangerous, disabled, onAct, children }: ButtonProps) {
  if (isReadOnly.value) return null;
  return (
    <button
      type="button"
      class={isDangerous ? 'small danger' : 'small'}
      disabled={!!missing || disabled}
      title={missing && words.value.needsRight(missing)}
      // The first click of a double click may remove its row, and the second would then land on the next row's button.
      onClick={({ detail }) => detail <= 1 && onAct()}
    >
      {children}
    </button>
  );
}

/** A page with actions needs one of these. */
export function Outcome() {
  const w = words.value;
  const [step, result] = [progress.value, outcome.value];
  useDismissal(outcome);
  return (
    <>
      <div role="status" class={step ? 'banner outcome operation' : 'unseen'}>
        {step && <span>{step.text}</span>}
        {step?.bar && <progress aria-label={w.progress} {...step.bar} />}
        {step?.stop && (
          <button type="button" class="small" onClick={() => step.stop?.abort()}>
            {w.stop}
          </button>
        )}
      </div>
      <p role="status" class={result ? `banner outcome ${result.tone}` : 'unseen'}>
        {result?.text}
      </p>
    </>
  );
}
