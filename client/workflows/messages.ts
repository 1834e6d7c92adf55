/**
 * The messages in an instance's stream. Pure.
 *
 * An event is stored as plain JSON with a `type`, so any program can read and append events. The library's own data is in fields that
 * begin with `$`. A message without a `type` is not an event. Readers of 0.9.0 ignore both.
 */
import type { Effect, Instance, Setbacks } from './instance.ts';
import { diff, type Patch, patched } from './patches.ts';
import type { StateRecord } from './types.ts';
import { type ActorRefs, restore, store } from './values.ts';

export const startType = 'xstate.init';
export const retryType = 'xstate.retry';
export const cancelType = 'xstate.cancel';
export const isReserved = (type: string): boolean => type.startsWith('xstate.') || type === '*';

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
  readonly [field: string]: unknown;
}

/** The instance after this message and all before it. It has the whole instance, a patch to the previous record, or pieces of either. */
export interface StepRecord extends Omit<StateRecord, 'offset'>, RecordBody {
  readonly count: number;
  readonly pieces?: number;
  /** Readers may begin at this record: it is not a patch, and lacks no value. */
  readonly isAnchor?: true;
  /** The effects of the events after this one were not started in this write, so the group must start them. */
  readonly deferredAfter?: number;
}
export interface RecordBody {
  readonly instance?: Instance;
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
}

const ownFields = ['$types', '$to', '$step', '$piece', '$setback', '$failed'];

export const isEvent = ({ type }: Message): boolean => typeof type === 'string';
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

export function messageOf(event: Event, refs?: ActorRefs): Message {
  const reserved = ownFields.find((field) => field in event);
  if (reserved) throw new TypeError(`an event cannot have the field "${reserved}", which the library uses`);
  const fields = Object.entries(event).filter(([, value]) => value !== undefined);
  const stored = store(Object.fromEntries(fields), refs);
  if (!JSON.stringify(stored).includes('"$":')) return stored as Message;
  const json = plainJsonOf(restore(stored) as Event);
  return { ...json, $types: diff(json, stored) as Patch };
}

/** What a program sees that knows nothing of `$types`. */
function plainJsonOf(event: Event): Message {
  function plain(this: Record<string, unknown>, key: string, value: unknown): unknown {
    if (ArrayBuffer.isView(this[key])) return null;
    if (typeof value === 'bigint') return `${value}`;
    return value instanceof Error ? { ...value, name: value.name, message: value.message } : value;
  }
  try {
    return JSON.parse(JSON.stringify(event, plain));
  } catch {
    // The event refers to itself.
    return Object.fromEntries(Object.entries(event).filter(([, value]) => typeof value === 'string'));
  }
}

/** Returns a new copy of a message's event. */
export function eventOf(message: Message, refs?: ActorRefs): Event {
  const json = Object.fromEntries(Object.entries(message).filter(([field]) => !ownFields.includes(field)));
  const typed = message.$types && withTypes(json, message.$types, refs);
  if (typed) return typed;
  const event = JSON.parse(JSON.stringify(json));
  // 0.9.0 stores an error as a plain object.
  const { name, message: text } = Object(event.error);
  const isError = isReserved(event.type) && typeof name === 'string' && typeof text === 'string';
  return isError ? { ...event, error: Object.assign(new Error(text), event.error) } : event;
}

/** Malformed types are ignored, because no retry could ever get past them. */
function withTypes(json: Message, types: Patch, refs: ActorRefs | undefined): Event | undefined {
  try {
    const event = restore(patched(json, types), refs) as Event;
    return event.type === json.type ? event : undefined;
  } catch {
    return undefined;
  }
}
