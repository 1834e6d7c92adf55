/**
 * The state of a workflow instance, as it is recorded. It is JSON, and is never modified. Nothing here needs the machine. Pure.
 *
 * An instance is a tree of *actors*: its machine, and the child machines. What takes time in an actor is an *effect*: a timer, a promise
 * or an action. The last two are *tasks*. An effect ends with a message that names it as its `cause`.
 */

import { asRecord } from '../../protocol/unknown.ts';
import type { Patch } from './patches.ts';
import type { StateValue } from './types.ts';
import { isUnstored, type Stored } from './values.ts';

/** Code of the application: its name in `setup()`, the place of an inline function, or a hole (matching/sources.ts). */
export type Source = string | InlineSource | Stored;
export interface InlineSource {
  readonly state: string;
  readonly list: string;
  readonly index: number;
  readonly length: number;
  readonly hash: number;
  /** Its place among the functions in its list that have the same text, such as `1/2`. A factory makes such functions. */
  readonly rank: string;
  /** The `id` of its invocation. */
  readonly id?: string | undefined;
  /** What else its list and its machine had (matching/inlines.ts). Without this, migration/inlines.ts finds the code. */
  readonly among?: {
    readonly family: string;
    readonly branches: readonly number[];
    readonly branch: number;
    /** If the branches are those of delays, a token for each one's delay. */
    readonly delays?: readonly number[] | undefined;
    /** One for each item of its list, and a hash of their exact texts in no particular order. */
    readonly tokens: readonly number[];
    readonly digest: number;
    /** If a state invokes several actors with one text, tokens for what else tells each of its invocations from the others. */
    readonly traits?: readonly (readonly number[])[] | undefined;
    /** How many functions of the machine have its token, and whether the same function stands in another place too. */
    readonly copies: number;
    readonly isShared?: true;
  };
}

/** What promises and child machines have in common. */
export interface Child {
  /** The number of the event that made it, and its place among that event's actions. */
  readonly id: string;
  /** The id that XState knows it by. */
  readonly name: string;
  readonly src: Source;
  readonly isInvoked?: true | undefined;
  /** Its state, and its place among that state's invocations of the same actor. Without this, migration/invocations.ts finds it. */
  readonly invoked?:
    | {
        readonly state: string;
        readonly tokens: readonly number[];
        readonly outcomes: readonly number[];
        readonly index: number;
      }
    | undefined;
  /** Without `invoked`, the names of the promises that began in the same step and have ended (migration/endedInvocations.ts). */
  readonly endedBeside?: readonly string[] | undefined;
  readonly systemId?: string | undefined;
}

interface EffectBase extends Pick<Child, 'id' | 'name'> {
  /** The number of the event since which it is in progress. It is missing while the effect waits. */
  readonly since?: number | undefined;
}
export interface Timer extends EffectBase {
  readonly kind: 'timer';
  readonly type: string;
  readonly event: Stored;
  /** The actor that gets the event, unless that is the timer's own. */
  readonly to?: string | undefined;
  readonly delayMs: number;
  readonly dueAt: number;
  /** For a state's delay: the state, the delay, and all delays of that state with a token each. Without this, migration/delays.ts finds it. */
  readonly after?: { readonly state: string; readonly delay: string; readonly all: Readonly<Record<string, number>> };
  /** The machine of the last step lacked this delay (matching/delays.ts). If so, how often it has fired in vain. */
  readonly isForeign?: true | undefined;
  readonly misses?: number;
}
interface TaskBase extends EffectBase {
  /** It waits until an operator retries the failed instance. */
  readonly isHeld?: true | undefined;
  readonly setbacks?: Setbacks | undefined;
  /** A random end for its key (nonces.ts). */
  readonly nonce?: string | undefined;
}
/** How often a task has asked to be run later, crashed its worker and timed out, and what happened last. */
export interface Setbacks {
  readonly retries: number;
  readonly crashes: number;
  readonly timeouts: number;
  readonly error: string;
}
export interface PromiseTask extends TaskBase, Child {
  readonly kind: 'actor';
  readonly input?: Stored;
}
export interface ActionTask extends TaskBase {
  readonly kind: 'action';
  readonly src: Source;
  /** It had no implementation when its step was decided. Unless the worker has one, it does nothing, as in XState. */
  readonly isOptional?: true | undefined;
  readonly event: Stored;
  readonly params?: Stored;
  /** Turns the actor's context into the one that the action must see. */
  readonly context?: Patch | undefined;
}
export type TaskEffect = PromiseTask | ActionTask;
export type Effect = Timer | TaskEffect;

export interface Actor extends Child {
  readonly parent?: string | undefined;
  readonly state: StateValue;
  /** After some transitions, XState is in two sibling states at once. This tells that from a parallel state that a deploy has changed. */
  readonly isCrowded?: true | undefined;
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly context: Stored;
  readonly output?: Stored;
  /** The ids of the states that each history state remembers. */
  readonly history?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly effects: readonly Effect[];
  /** Its parent has an `onSnapshot` for it. */
  readonly sendsSnapshots?: true | undefined;
  /** Its parent has stopped it. It stays only until its last actions have run. */
  readonly isDetached?: true | undefined;
}
export const rootId = '';

/** A failed instance keeps its actors as they were before the step that failed. */
export interface Failure {
  /** The number of the event that failed. */
  readonly count: number;
  readonly error: Stored;
  readonly reason: string;
  /** The messages to take again when the instance is retried. */
  readonly messages: readonly unknown[];
}

/** What a record says about a part that cannot be stored (holes.ts). */
export interface Hole {
  readonly what: string;
  readonly check: number;
  /** For code, the length of its text. */
  readonly length?: number;
}
/** JSON leaves out a field with this key. */
export const liveValues: unique symbol = Symbol();

export interface Instance {
  /** A random text. It tells this instance from an earlier one with the same id that was deleted. */
  readonly run: string;
  readonly version: string;
  /** The number of its newest event. The start has 0. */
  readonly count: number;
  /** The root comes first. There is none if the start has failed. */
  readonly actors: readonly Actor[];
  readonly failure?: Failure | undefined;
  readonly isCancelled?: true | undefined;
  /** It was started with `values: 'json'`. */
  readonly isJson?: true | undefined;
  /** By their ids, in the order in which they were made. */
  readonly holes?: Readonly<Record<string, Hole>> | undefined;
  /** Their values. Only an instance that this process has computed has them. */
  readonly [liveValues]?: ReadonlyMap<string, unknown> | undefined;
}

/** A run ends with this, unless its instance was started without a record (migration/adopted.ts). A stream's name cannot contain it. */
export const runMark = '*';

export const causeOf = ({ run }: Instance, { id }: Effect): string => `${run}.${id}`;
export const keyOf = (instance: Instance, task: TaskEffect): string =>
  `${causeOf(instance, task).replace(runMark, '')}${task.nonce ? `-${task.nonce}` : ''}`;
export const withoutNonce = (key: string): string => key.replace(/(?<=\.\d+)-\w+$/, '');

export const isTask = (effect: Effect): effect is TaskEffect => effect.kind !== 'timer';
export function inProgress(instance: Instance | null): Effect[] {
  const begun: Effect[] = [];
  for (const { effects } of instance?.actors ?? [])
    for (const effect of effects) if (effect.since !== undefined) begun.push(effect);
  return begun;
}

/** An effect with its actor. */
export interface Found<E extends Effect = Effect> {
  readonly actor: Actor;
  readonly effect: E;
}
export function find(instance: Instance, id: string): Found | undefined {
  for (const actor of instance.actors) {
    const effect = actor.effects.find((each) => each.id === id);
    if (effect) return { actor, effect };
  }
  return undefined;
}

/** Replaces an effect, or removes it. */
export function withEffect(instance: Instance, { actor, effect }: Found, changed?: Effect): Instance {
  const effects = actor.effects.toSpliced(actor.effects.indexOf(effect), 1, ...(changed ? [changed] : []));
  return { ...instance, actors: instance.actors.map((each) => (each === actor ? { ...actor, effects } : each)) };
}
export const mapEffects = (instance: Instance, change: (effect: Effect) => Effect): Instance => ({
  ...instance,
  actors: instance.actors.map((actor) => ({ ...actor, effects: actor.effects.map(change) })),
});

/** The status as XState names it. */
export function machineStatusOf({ isCancelled, failure, actors }: Instance): Actor['status'] {
  if (isCancelled) return 'stopped';
  return failure ? 'error' : (actors[0]?.status ?? 'active');
}
/** Whether the machine has ended, and its last actions have run. */
export const isOver = (instance: Instance): boolean =>
  machineStatusOf(instance) !== 'active' && !inProgress(instance).some(isTask);

/** Whether the instance has no value that must be computed again from its events. */
export const isComplete = (instance: Instance): boolean => !instance.holes && !lacksWholeValues(instance);

export function lacksWholeValues({ actors }: Instance): boolean {
  const lacksValue = (effect: Effect): boolean => {
    if (effect.kind === 'timer') return isUnstored(effect.event);
    if (effect.kind === 'actor') return isUnstored(effect.src) || isUnstored(effect.input);
    return [effect.src, effect.event, effect.params, asRecord(effect.context).set].some(isUnstored);
  };
  return actors.some(
    ({ src, context, output, effects }) =>
      isUnstored(src) || isUnstored(context) || isUnstored(output) || effects.some(lacksValue),
  );
}
