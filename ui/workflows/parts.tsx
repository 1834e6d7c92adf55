/** What the Workflows pages share: an instance's status, its buttons, and the links to the streams and groups behind it. */
import { computed, signal } from '@preact/signals';
import { may } from '../access.ts';
import { onFirstClick } from '../clicks.ts';
import { Confirm } from '../confirm.tsx';
import { words as groupWords, StreamLink } from '../consumers/parts.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { isReadOnly } from '../mounted.ts';
import { wordsOf } from '../preferences.ts';
import { useDismissal } from '../useDismissal.ts';
import { type Glance, repair } from './reading.ts';
import { hasEnded, standingOf } from './steps.ts';
import { workflowWords } from './words.ts';

export const words = computed(() => ({ ...groupWords.value, ...wordsOf(workflowWords) }));

/** A task without a result after this time is shown as a warning, like a group that makes no progress. */
export const slowMs = 30_000;

const tones = {
  failed: 'bad',
  retrying: 'warn',
  unrecorded: 'warn',
  blocked: 'warn',
  done: 'good',
  cancelled: 'faint',
  unknown: 'faint',
  busy: '',
  waiting: '',
};

export function Status({ instance, hasUnrecorded, problem, isSlow }: Glance & { readonly isSlow: boolean }) {
  const recorded = instance ? standingOf(instance) : 'unknown';
  const isBlocked = problem !== undefined && !hasEnded(recorded);
  const standing = isBlocked ? 'blocked' : hasUnrecorded && recorded === 'waiting' ? 'unrecorded' : recorded;
  const isWarning = standing === 'busy' && isSlow;
  return (
    <strong class={`status ${isWarning ? 'warn' : tones[standing]}`}>
      {isWarning && '⚠ '}
      {words.value[`is_${standing}`]}
    </strong>
  );
}

interface Target {
  readonly name: string;
  readonly id: string;
}
const asked = signal<Target | null>(null);
const outcome = signal<{ readonly tone: 'faint' | 'bad'; readonly text: string } | null>(null);
/** Increments after each action, so that the failures are read again. */
export const repairCount = signal(0);

async function act({ name, id }: Target, action: 'retry' | 'cancel'): Promise<void> {
  const w = words.value;
  outcome.value = { tone: 'faint', text: w.sending };
  try {
    outcome.value = { tone: 'faint', text: w[`did_${await repair(name, id, action)}`](oneLine(`${name}/${id}`)) };
  } catch (error) {
    outcome.value = { tone: 'bad', text: `${w.actionFailed} (${(error as Error).message})` };
  }
  repairCount.value++;
}

export function Buttons({ hasFailed, ...target }: Target & { readonly hasFailed: boolean }) {
  const w = words.value;
  const stream = `${target.name}/${target.id}`;
  if (isReadOnly.value) return null;
  const lacking = (['write', 'read'] as const).find((right) => !may(`${right}:${stream}`));
  const shared = { disabled: lacking !== undefined, title: lacking && w.needsRight(`${lacking}:${target.name}/`) };
  return (
    <span class="buttons">
      {hasFailed && (
        <button type="button" class="small" {...shared} onClick={onFirstClick(() => act(target, 'retry'))}>
          {w.retryInstance}
        </button>
      )}{' '}
      <button type="button" class="small danger" {...shared} onClick={() => (asked.value = target)}>
        {w.cancelInstance}
      </button>
    </span>
  );
}

/** Rows come and go, so the question and the outcome of their buttons are shown apart from them. */
export function Outcome() {
  const w = words.value;
  const target = asked.value;
  useDismissal(() => {
    outcome.value = null;
    asked.value = null;
  });
  return (
    <>
      <p role="status" class={outcome.value ? `banner outcome ${outcome.value.tone}` : 'unseen'}>
        {outcome.value?.text}
      </p>
      {target && (
        <Confirm
          ask={w.askCancel(oneLine(`${target.name}/${target.id}`))}
          will={[w.cancelWill]}
          onConfirm={() => act(target, 'cancel')}
          onClose={() => (asked.value = null)}
        />
      )}
    </>
  );
}

export function Helpers({ name, streams }: { readonly name: string; readonly streams: readonly string[] }) {
  const w = words.value;
  return (
    <details class="helpers">
      <summary>{w.helpers}</summary>
      <ul>
        {streams.map((stream) => (
          <li key={stream}>
            {w.stream} <StreamLink name={stream} />
          </li>
        ))}
        {[name, `${name}.tasks`].map((group) => (
          <li key={group}>
            {w.group} <a href={`#consumers/${group}`}>{group}</a>
          </li>
        ))}
      </ul>
    </details>
  );
}
