import type { SentBodyOf } from '../../api/call.ts';
import type { replayDeadLetters } from '../../api/deadLetters.ts';
import type { Grant } from '../../api/rights.ts';
import { may } from '../access.ts';
import { ActionButton, type Result, runAction, success } from '../actions.tsx';
import { call, send } from '../api.ts';
import { confirm } from '../confirm.tsx';
import { format } from '../preferences.ts';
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

async function act({ group, action, targets = [{}], tenant, about }: ActionProps): Promise<Result> {
  const w = words.value;
  let letters = 0;
  for (const target of targets) {
    const input = { params: { name: group }, body: target };
    if (tenant) await send('POST /v1/queues/:name/tenant', { ...input, body: { tenant, paused: action === 'pause' } });
    else if (action === 'replay' || action === 'discard')
      letters += (await call(`POST /v1/groups/:name/${action}`, input)).letters;
    else await send(`POST /v1/groups/:name/${action}`, input);
  }
  const pauseDone = tenant ? w.tenantPauseDone : targets[0]?.stream ? w.streamPauseDone : w.pauseDone;
  const done = action === 'pause' ? pauseDone : w[`${action}Done`];
  return success(`${done} ${about ? format.value.count(letters) : ''}`);
}

async function askAndAct(props: ActionProps): Promise<void> {
  const w = words.value;
  const { action, about, isQueue } = props;
  const effects = action === 'replay' ? [w.replayWill] : [w.discardWill, ...(isQueue ? [w.discardJobsWill] : [])];
  if (!about || (await confirm(`${w[action]}: ${about}`, effects))) await runAction(() => act(props));
}

/** A right that the user lacks to control the group, if there is one. */
export function missingRight({ group, isQueue }: Target): Grant | undefined {
  const rights: readonly Grant[] = [`write=dead/${group}`, ...(isQueue ? [`write:jobs/${group}/` as const] : [])];
  return rights.find((right) => !may(right));
}

export const Action = (props: ActionProps) => (
  <ActionButton missing={missingRight(props)} isDangerous={props.action === 'discard'} onAct={() => askAndAct(props)}>
    {words.value[props.action]}
  </ActionButton>
);
