/**
 * The appends that start an instance's effects. Pure.
 *
 * A timer is a timer of the instance's own stream. A task gets the stream `tasks/NAME/ID/KEY`, whose message is null, and only says
 * that it is due.
 */
import { byteLength } from '../messages/write.ts';
import { hashOf } from '../streams/calls.ts';
import type { Append, Due } from '../types.ts';
import { causeOf, type Effect, type Instance, isTask, keyOf, type Timer, withoutNonce } from './instance.ts';
import { outcomeTypeOf } from './messages.ts';

export type Timers = NonNullable<Append['timers']>;

export const taskTtlSeconds = 60;
/** The limits of a write, less the instance's own stream and the stream of its states. */
const maxTasksInWrite = 98;
export const maxTimersInWrite = 1_000;

export const taskStreamOf = (stream: string, key: string): string => `tasks/${stream}/${withoutNonce(key)}`;
export const instanceStreamOf = (task: string): string => task.slice('tasks/'.length, task.lastIndexOf('/'));

export function fitsInOneWrite(effects: readonly Effect[]): boolean {
  const tasks = effects.filter(isTask).length;
  return tasks <= maxTasksInWrite && effects.length - tasks <= maxTimersInWrite / 2;
}

export const inWrites = (effects: readonly Effect[]): Effect[][] =>
  Array.from({ length: Math.ceil(effects.length / maxTasksInWrite) }, (_, i) =>
    effects.slice(i * maxTasksInWrite, (i + 1) * maxTasksInWrite),
  );

export const tasksOf = (stream: string, instance: Instance, effects: readonly Effect[]): Append[] =>
  effects.filter(isTask).map((task) => ({
    stream: taskStreamOf(stream, keyOf(instance, task)),
    values: [null],
    keep: true,
    ttlSeconds: taskTtlSeconds,
  }));

/** With more tasks in progress than this, an instance has *fanned out*. */
const maxFewTasks = 8;

export function hasFannedOut(instance: Instance | null): boolean {
  let count = 0;
  const isOneTooMany = (effect: Effect): boolean =>
    isTask(effect) && effect.since !== undefined && ++count > maxFewTasks;
  return instance?.actors.some(({ effects }) => effects.some(isOneTooMany)) ?? false;
}

const maxTenantBytes = 128;

/**
 * An instance that has fanned out is the tenant of its tasks, so it takes turns with the others (R83). Those share one tenant queue,
 * because the nodes keep each such queue in memory.
 */
export function withTenant(stream: string, instance: Instance, appends: Append[]): Append[] {
  if (!hasFannedOut(instance)) return appends;
  const tenant = byteLength(stream) <= maxTenantBytes ? stream : `${hashOf(stream)}`;
  return appends.map((append) => (append.stream === stream ? append : { ...append, tenant }));
}

export const timersOf = (instance: Instance, effects: readonly Effect[], dueOf: (timer: Timer) => Due): Timers =>
  Object.fromEntries(
    effects.flatMap((effect) => {
      const cause = causeOf(instance, effect);
      return isTask(effect) ? [] : [[cause, { ...dueOf(effect), value: { type: outcomeTypeOf(effect), cause } }]];
    }),
  );

/** A timer that is left out fires without effect. */
export const cancellationsOf = (names: readonly string[]): Timers =>
  Object.fromEntries(names.slice(0, maxTimersInWrite / 2).map((name) => [name, null]));
