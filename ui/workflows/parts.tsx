/** What the Workflows pages share: an instance's status, its buttons, and the links to the streams and groups behind it. */
import { computed } from '@preact/signals';
import { may } from '../access.ts';
import { ActionButton, runAction } from '../actions.tsx';
import { confirm } from '../confirm.tsx';
import { words as groupWords, StreamLink } from '../consumers/parts.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { wordsOf } from '../preferences.ts';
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

async function act({ name, id }: Target, action: 'retry' | 'cancel'): Promise<void> {
  const w = words.value;
  const subject = oneLine(`${name}/${id}`);
  if (action === 'cancel' && !(await confirm(w.askCancel(subject), [w.cancelWill]))) return;
  await runAction(async () => ({ tone: 'faint', text: w[`did_${await repair(name, id, action)}`](subject) }));
}

export function Buttons({ hasFailed, ...target }: Target & { readonly hasFailed: boolean }) {
  const w = words.value;
  const lacking = (['write', 'read'] as const).find((right) => !may(`${right}:${target.name}/${target.id}`));
  const missing = lacking && (`${lacking}:${target.name}/` as const);
  return (
    <span class="buttons">
      {hasFailed && (
        <ActionButton missing={missing} onAct={() => act(target, 'retry')}>
          {w.retryInstance}
        </ActionButton>
      )}{' '}
      <ActionButton missing={missing} isDangerous onAct={() => act(target, 'cancel')}>
        {w.cancelInstance}
      </ActionButton>
    </span>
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
