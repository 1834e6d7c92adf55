/** The buttons that control a group. Their rows come and go, so the question and the outcome are shown apart from them. */
import { signal } from '@preact/signals';
import type { SentBodyOf } from '../../api/call.ts';
import type { replayDeadLetters } from '../../api/deadLetters.ts';
import type { Grant } from '../../api/rights.ts';
import { may } from '../access.ts';
import { call, send } from '../api.ts';
import { onFirstClick } from '../clicks.ts';
import { Confirm } from '../confirm.tsx';
import { isReadOnly } from '../mounted.ts';
import { format } from '../preferences.ts';
import { useDismissal } from '../useDismissal.ts';
import { words } from './parts.tsx';

export interface Target {
  readonly group: string;
  /** Whether the group is that of a queue, which needs a further right. */
  readonly isQueue?: boolean | undefined;
}

interface ActionProps extends Target {
  readonly action: 'pause' | 'resume' | 'retry' | 'replay' | 'discard';
  /** There is one call for each. Default: one for the whole group. */
  readonly targets?: readonly Pick<SentBodyOf<typeof replayDeadLetters>, 'stream' | 'letter'>[];
  /** A pause or a resume is then only about this tenant of the queue. */
  readonly tenant?: string;
  /** For an action that cannot be undone, the dead letters that it is about, in words. */
  readonly about?: string;
}

const asked = signal<ActionProps | null>(null);
const outcome = signal<{ readonly tone: 'faint' | 'good' | 'bad'; readonly text: string } | null>(null);
/** Increments after each action, so that lists are read again. */
export const actionCount = signal(0);

async function act({ group, action, targets = [{}], tenant, about }: ActionProps): Promise<void> {
  const w = words.value;
  outcome.value = { tone: 'faint', text: w.sending };
  let letters = 0;
  try {
    for (const target of targets) {
      const input = { params: { name: group }, body: target };
      if (tenant)
        await send('POST /v1/queues/:name/tenant', { ...input, body: { tenant, paused: action === 'pause' } });
      else if (action === 'replay' || action === 'discard')
        letters += (await call(`POST /v1/groups/:name/${action}`, input)).letters;
      else await send(`POST /v1/groups/:name/${action}`, input);
    }
    const pauseDone = tenant ? w.tenantPauseDone : targets[0]?.stream ? w.streamPauseDone : w.pauseDone;
    const done = action === 'pause' ? pauseDone : w[`${action}Done`];
    outcome.value = { tone: 'good', text: `✓ ${done} ${about ? format.value.count(letters) : ''}` };
  } catch (error) {
    outcome.value = { tone: 'bad', text: `${w.actionFailed} (${(error as Error).message})` };
  }
  actionCount.value++;
}

/** A right that the user lacks to control the group, if there is one. */
export function missingRight({ group, isQueue }: Target): Grant | undefined {
  const rights: readonly Grant[] = [`write=dead/${group}`, ...(isQueue ? [`write:jobs/${group}/` as const] : [])];
  return rights.find((right) => !may(right));
}

export function Action(props: ActionProps) {
  const w = words.value;
  if (isReadOnly.value) return null;
  const missing = missingRight(props);
  return (
    <button
      type="button"
      class={props.action === 'discard' ? 'small danger' : 'small'}
      disabled={!!missing}
      title={missing && w.needsRight(missing)}
      onClick={props.about ? () => (asked.value = props) : onFirstClick(() => act(props))}
    >
      {w[props.action]}
    </button>
  );
}

/** A page with actions needs one of these. */
export function Outcome() {
  const [w, props] = [words.value, asked.value];
  useDismissal(() => {
    outcome.value = null;
    asked.value = null;
  });
  return (
    <>
      <p role="status" class={outcome.value ? `banner outcome ${outcome.value.tone}` : 'unseen'}>
        {outcome.value?.text}
      </p>
      {props && (
        <Confirm
          ask={`${w[props.action]}: ${props.about}`}
          will={
            props.action === 'replay' ? [w.replayWill] : [w.discardWill, ...(props.isQueue ? [w.discardJobsWill] : [])]
          }
          onConfirm={() => act(props)}
          onClose={() => (asked.value = null)}
        />
      )}
    </>
  );
}
