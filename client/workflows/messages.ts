/**
 * The messages in an instance's stream. Pure.
 *
 * An event is stored as plain JSON with a `type`, so any program can read and append events. The library's own data is in fields that
 * begin with `$`. A message without a `type` is not an event.
 */

import { asRecord } from '../../protocol/unknown.ts';
import { isError } from '../runtime/realms.ts';
import { exact, parseJson } from '../values/exact.ts';
import type { Effect, Setbacks } from './instance.ts';
import { isSeal, sealField } from './migration/oldRecords.ts';
import { type Answers, isMismatch } from './mismatch.ts';
import { diff, type Patch, patched } from './patches.ts';
import type { StoredInstance } from './sharedLists.ts';
import type { Classes, StateRecord } from './types.ts';
import { restore, store, type ValueScope } from './values.ts';

export const startType = 'xstate.init';
export const retryType = 'xstate.retry';
export const cancelType = 'xstate.cancel';
/** An operator's `choice` for an instance that waits. */
export const matchType = 'xstate.match';
/** From XState 5.28 on, applications send this event to go to a state that has a `route`. */
const routeType = 'xstate.route';
/** Whether only XState and this library may send events of this type. */
export const isReserved = (type: string): boolean => (type.startsWith('xstate.') && type !== routeType) || type === '*';

export interface Event {
  readonly type: string;
  readonly [field: string]: unknown;
}

export interface Message {
  readonly type?: unknown;
  /** Turns the event's JSON into the stored form of its value (values.ts), if the two differ. */
  readonly $types?: Patch;
  /** The child machine that gets the event. */
  readonly $to?: string;
  readonly $step?: StepRecord;
  /** A part of the record before it, which was too large for one message. */
  readonly $piece?: string;
  readonly $setback?: Setback;
  /** It follows the record of a failure, and becomes the instance's dead letter. */
  readonly $failed?: Pick<StateRecord, 'state' | 'error'>;
  /** A worker says that the work in the stream `by` waits for other code, or without a `problem`, that it no longer does. */
  readonly $waiting?: { readonly by: string } & Partial<Waiting>;
  /** In a message that is not an event, it asks whether any worker can continue the instance (patrol.ts). */
  readonly $probe?: true;
  /** In a message that is not an event, it asks the other writers to wait this long for the next record (race.ts). */
  readonly $yield?: { readonly ms: number };
  readonly [field: string]: unknown;
}

/** A caller that dies after its request to yield holds up the instance for at most this long. */
export const maxYieldMs = 5_000;

export interface Waiting {
  readonly problem: string;
  readonly choices: readonly string[];
}

/** The instance after this message and all before it. It has the whole instance, a patch to the previous record, or pieces of either. */
export interface StepRecord extends Omit<StateRecord, 'offset'>, RecordBody {
  readonly count: number;
  readonly pieces?: number;
  /** Readers may begin at this record: it is not a patch, and lacks no value. */
  readonly isAnchor?: true;
  /** The effects of the events after this one were not started in this write, so the group must start them. */
  readonly deferredAfter?: number;
  /**
   * Programs copy events with their records, but a record is valid only in its own place. That is the stream whose name has the hash
   * `of`, and the write that followed the offset `after`, with `skip` messages before this one. A stored record may lack these.
   */
  readonly of?: number;
  readonly after?: string;
  readonly skip?: number;
  /** The run to which a patch applies. */
  readonly run?: string;
}
export interface RecordBody {
  readonly instance?: StoredInstance;
  readonly patch?: Patch;
}

/** A run of a task has ended without an outcome. */
export interface Setback extends Pick<Setbacks, 'error'> {
  readonly cause: string;
  readonly kind: 'retry' | 'crash' | 'timeout';
}

/** A message with the time at which the leader appended it. */
export interface TimedMessage {
  readonly message: Message;
  readonly time: number;
  /** It is missing until the message is appended. */
  readonly offset?: string;
  /** What an operator has chosen in this message or a later one. */
  readonly answers?: Answers;
  /** It is taken again as a process without `classes` has taken it. */
  readonly ignoresClasses?: true;
}

const ownFields = ['$types', '$to', '$step', '$piece', '$setback', '$failed', '$waiting', sealField];

export const isEvent = (message: Message): boolean => typeof message.type === 'string' && !isSeal(message);
export const isStart = (message: Message): boolean => message.type === startType && !isSeal(message);
export const isSetback = (message: Message): message is Message & { readonly $setback: Setback } =>
  typeof message.$setback?.cause === 'string' && typeof message.$setback.error === 'string';

/** The type of the message that ends an effect. */
export function outcomeTypeOf(effect: Effect, how: 'done' | 'error' = 'done'): string {
  if (effect.kind !== 'timer') return `xstate.${how}.${effect.kind}.${effect.name}`;
  return effect.type.startsWith('xstate.after.') ? effect.type : `xstate.raise.${effect.type}`;
}
export const isOfTimer = (type: string): boolean => /^xstate\.(after|raise)\./.test(type);
export const canEnd = (type: string, { kind }: Effect): boolean =>
  kind === 'timer' ? isOfTimer(type) : /^xstate\.(?:done|error)\.(actor|action)\./.exec(type)?.[1] === kind;

export const withoutStep = ({ $step: _, ...message }: Message): Message => message;

/** An event that a program has read from an instance has fields of ours. Its record is dropped, and its types are kept. */
export function withoutRecord(event: Event, scope: ValueScope): Event {
  if (typeof event.$step !== 'object' && typeof event.$types !== 'object') return event;
  const { $step: _, $types, ...fields } = event;
  return (($types && withTypes(fields, $types as Patch, scope)) || fields) as Event;
}

export function messageOf(event: Event, scope: ValueScope = {}): Message {
  const reserved = ownFields.find((field) => field in event);
  if (reserved) throw new TypeError(`an event cannot have the field "${reserved}", which the library uses`);
  const fields = Object.entries(event).filter(([, value]) => value !== undefined);
  const stored = store(Object.fromEntries(fields), scope);
  if (!JSON.stringify(stored).includes('"$":')) return stored as Message;
  const json = plainJsonOf(restore(stored, { classes: asSaved(scope.classes) }) as Event);
  return { ...json, $types: diff(json, stored) as Patch };
}

const asSaved = (classes: Classes = {}): Classes =>
  Object.fromEntries(Object.entries(classes).map(([name, each]) => [name, { ...each, load: (saved) => saved }]));

/** What a program sees that knows nothing of `$types`. */
function plainJsonOf(event: Event, hasBytes = false): Message {
  function plain(this: Record<string, unknown>, key: string, value: unknown): unknown {
    if (!hasBytes && ArrayBuffer.isView(this[key])) return null;
    if (typeof value === 'bigint') return `${value}`;
    return isError(value) ? { ...value, name: value.name, message: value.message } : value;
  }
  try {
    return JSON.parse(JSON.stringify(event, plain));
  } catch {
    // The event refers to itself.
    return Object.fromEntries(Object.entries(event).filter(([, value]) => typeof value === 'string'));
  }
}

/** Returns a new copy of a message's event. With `isJson`, it has no types. */
export function eventOf(message: Message, scope: ValueScope = {}, isJson = false): Event {
  const json = Object.fromEntries(Object.entries(message).filter(([field]) => !ownFields.includes(field)));
  const typed = message.$types && withTypes(json, message.$types, scope);
  if (typed && !isJson) return typed;
  const event = typed ? plainJsonOf(typed, true) : exact(parseJson(JSON.stringify(json)), 'the event');
  // Without its types, a task's error is a plain object.
  const { name, message: text } = asRecord(event.error);
  const isError = isReserved(event.type) && typeof name === 'string' && typeof text === 'string';
  return isError ? { ...event, error: Object.assign(new Error(text), event.error) } : event;
}

/** Malformed types are ignored, because no retry could ever get past them. */
function withTypes(json: Message, types: Patch, scope: ValueScope): Event | undefined {
  try {
    const event = restore(patched(json, types), scope) as Event;
    return event.type === json.type ? event : undefined;
  } catch (error) {
    if (isMismatch(error)) throw error;
    return undefined;
  }
}
