/** Reads the steps and the pending work of an instance from its records. A record is outside input, so its fields are coerced. Pure. */

import type { Envelope } from '../../client/index.ts';
import { jsonText } from '../../client/stored.ts';
import {
  type Child,
  causeOf,
  History,
  type Instance,
  type InstanceStatus,
  isEvent,
  isOver,
  isSetback,
  isStart,
  isTask,
  keyOf,
  type Message,
  startType,
} from '../../client/workflows/inspection.ts';
import { asRecord, isInteger } from '../../protocol/unknown.ts';
import { oneLine } from '../messages/rowWindow.ts';
import { eventLabel, pathsIn, shortId } from './machine.ts';

const maxShownLength = 300;

export function textOf(value: unknown): string {
  if (value === undefined) return '';
  const text = typeof value === 'string' ? value : jsonText(value);
  return oneLine(text.length > maxShownLength ? `${text.slice(0, maxShownLength)}…` : text);
}
export const stateText = (value: unknown): string => textOf(pathsIn(value).join(', '));

/** The name in `setup()`. Inline code has none, and goes by its id. */
export const nameOf = ({ src, name }: Pick<Child, 'src' | 'name'>): string =>
  typeof src === 'string' ? textOf(src) : shortId(textOf(name));

export interface Step {
  readonly offset: string;
  readonly atMs: number | undefined;
  /** What led to the step, for people to read. */
  readonly label: string;
  readonly error: string | undefined;
  /** The events that the root machine may have taken. */
  readonly triggers: readonly string[];
  readonly isStart: boolean;
  /** How many runs of a task have ended alike. They count as one step. */
  readonly times: number;
  readonly state: unknown;
  readonly instance: Instance;
}

function describe(message: Message, before: Instance | null): Pick<Step, 'label' | 'error'> {
  const cause = message.$setback?.cause ?? message.cause;
  const effect = before?.actors.flatMap(({ effects }) => effects).find((each) => causeOf(before, each) === cause);
  const name = effect && isTask(effect) ? nameOf(effect) : undefined;
  if (!isEvent(message)) return { label: name ?? '', error: textOf(message.$setback?.error) };
  const type = message.type as string;
  const label = textOf(eventLabel(type, (id) => name ?? shortId(id)));
  return {
    label,
    error: type.startsWith('xstate.error.') ? textOf(asRecord(message.error).message ?? message.error) : undefined,
  };
}

/** The recorded steps of the newest run among these messages. Patches before the first whole record are left out. */
export function stepsOf(messages: readonly Envelope<unknown>[]): Step[] {
  const history = new History((instance) => instance);
  let steps: Step[] = [];
  let causes: Message[] = [];
  for (const envelope of messages) {
    const message: Message = asRecord(envelope.value);
    const before = history.recorded;
    if (isStart(message)) {
      steps = [];
      causes = [];
    }
    if (isEvent(message) || isSetback(message)) causes.push(message);
    history.add(envelope);
    const instance = history.recorded;
    if (!instance || history.recordedAt !== envelope.offset) continue;

    const told = causes.slice(-3).map((cause) => describe(cause, before));
    const label = `${causes.length > told.length ? '…, ' : ''}${told.map((each) => each.label).join(', ')}`;
    const hasFailed = instance.failure && instance.failure.count !== before?.failure?.count;
    const error = hasFailed ? textOf(instance.failure.reason) : told.findLast((each) => each.error)?.error;
    const events = causes.filter(isEvent);
    const last = steps.at(-1);
    const isRepeat = events.length === 0 && last?.label === label && last.error === error;
    if (isRepeat) steps.pop();
    steps.push({
      offset: isRepeat ? last.offset : envelope.offset,
      atMs: envelope.time?.getTime(),
      label,
      error,
      triggers: instance.failure
        ? []
        : events
            .filter(({ $to, type }) => $to === undefined && type !== startType)
            .map(({ type }) => `${type}`.replace(/^xstate\.raise\./, '')),
      isStart: events[0]?.type === startType,
      times: isRepeat ? last.times + 1 : 1,
      state: instance.actors[0]?.state,
      instance,
    });
    causes = [];
  }
  return steps;
}

export interface Task {
  readonly key: string;
  readonly name: string;
  /** What XState calls it, if the root machine has started it. */
  readonly id: string | undefined;
  readonly child: string | undefined;
  /** The number of the event since which it is in progress. It is missing while the task waits for another, or for a retry. */
  readonly since: number | undefined;
  /** How many runs have ended without an outcome, and the reason for the last. */
  readonly tries: number;
  readonly error: string | undefined;
}

/** Tasks that have had trouble come first. */
export function tasksOf(instance: Instance): Task[] {
  const tasks = instance.actors.flatMap((actor) =>
    actor.effects.filter(isTask).map((task) => {
      const { retries, crashes, timeouts, error } = asRecord(task.setbacks);
      const isOfRoot = actor.parent === undefined;
      return {
        key: keyOf(instance, task),
        name: nameOf(task),
        id: isOfRoot ? task.name : undefined,
        child: isOfRoot ? undefined : nameOf(actor),
        since: task.since,
        tries: [retries, crashes, timeouts].filter((count) => isInteger(count)).reduce((sum, count) => sum + count, 0),
        error: error === undefined ? undefined : textOf(error),
      };
    }),
  );
  return tasks.sort((a, b) => b.tries - a.tries);
}

/** An active instance is `retrying` if a task has had trouble, `busy` if it has any other task, and else `waiting` for an event. */
export type Standing = Exclude<InstanceStatus, 'active'> | 'retrying' | 'busy' | 'waiting';

export const hasEnded = (standing: string): boolean => ['failed', 'done', 'cancelled'].includes(standing);

export function standingOf(instance: Instance): Standing {
  if (instance.failure) return 'failed';
  if (instance.isCancelled) return 'cancelled';
  if (isOver(instance)) return 'done';
  const [first] = tasksOf(instance);
  if (!first) return 'waiting';
  return first.tries > 0 ? 'retrying' : 'busy';
}
