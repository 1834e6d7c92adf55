/**
 * Follows the messages of one instance, and knows what the record of its next step must hold (records.ts). Pure.
 *
 * The instance is its last record, plus a fold of the events after that. Invariants:
 * - A record is written only at the tail of the stream, on the condition that the tail has not moved. So it covers all that is before it,
 *   and a recorded step never changes.
 * - A record that lacks a value is only a check. The instance is then folded from the last complete record, and must agree with it.
 * - The messages since the last whole record are smaller than that record. So the stream grows, and is read, in linear time.
 */
import { noOffset } from '../streams/calls.ts';
import type { Envelope } from '../types.ts';
import { type Failure, type Instance, isComplete, isOver, machineStatusOf } from './instance.ts';
import {
  cancelType,
  isEvent,
  isSetback,
  type Message,
  type RecordBody,
  startType,
  type TimedMessage,
} from './messages.ts';
import { isMismatch, mismatch } from './mismatch.ts';
import { instanceIn, withRecord } from './records.ts';
import { isUnstored } from './values.ts';

export type Fold = (instance: Instance | null, message: TimedMessage) => Instance | null;

/** What a machine threw, for the failures that this process has decided. */
export const thrownIn = new WeakMap<Failure, unknown>();

/** A record of up to this length is never a patch, so that most readers need only the last message. */
const smallLength = 4_096;

interface Later extends TimedMessage {
  /** The record after this message, if it lacks a value. */
  check?: Instance;
}

export class History {
  /** The offset of the last message. */
  offset = noOffset;
  /** The last record, and its offset. */
  recorded: Instance | null = null;
  recordedAt = noOffset;
  /** How many messages after the last record may have changed the instance. */
  unrecordedCount = 0;
  fold: Fold;
  #base: Instance | null = null;
  #later: Later[] = [];
  #wholeLength = 0;
  #lengthSinceWhole = 0;
  #pieces: { readonly count: number; readonly texts: string[] } | undefined;

  constructor(fold: Fold) {
    this.fold = fold;
  }

  /** Reads may overlap, so a message that is known already is ignored. */
  add({ offset, time, value }: Omit<Envelope<unknown>, 'stream'>): void {
    if (offset <= this.offset) return;
    this.offset = offset;
    this.#add(Object(value), Number(time ?? 0));
  }

  /** Adds what we have appended after `expected`, which saves reading it. */
  addWritten(expected: string, messages: readonly Message[], tail: string, time: number): void {
    if (this.offset !== expected) return;
    this.offset = tail;
    for (const message of messages) this.#add(message, time);
  }

  get hasUnrecorded(): boolean {
    return this.unrecordedCount > 0;
  }

  /** About how many characters it holds. */
  get length(): number {
    return this.#wholeLength + this.#lengthSinceWhole;
  }

  #add(message: Message, time: number): void {
    if (message.type === startType) {
      this.recorded = null;
      this.#base = null;
      this.#later = [];
    }
    if (isEvent(message) || isSetback(message)) {
      this.#later.push({ message, offset: this.offset, time });
      this.unrecordedCount++;
    }
    if (this.#wholeLength > smallLength) this.#lengthSinceWhole += JSON.stringify(message).length;

    const pieces = this.#pieces;
    this.#pieces = message.$step?.pieces ? { count: message.$step.pieces, texts: [] } : undefined;
    if (message.$step) this.#take(message.$step);
    else if (pieces && typeof message.$piece === 'string') {
      if (pieces.texts.push(message.$piece) < pieces.count) this.#pieces = pieces;
      else this.#take(pieces.texts.join(''));
    }
  }

  #take(body: RecordBody | string): void {
    const found = instanceIn(body, this.recorded);
    if (!found) return;
    const { instance: recorded, isWhole } = found;
    this.recorded = recorded;
    this.recordedAt = this.offset;
    this.unrecordedCount = 0;
    if (isWhole) {
      this.#wholeLength = JSON.stringify(recorded).length;
      this.#lengthSinceWhole = 0;
    }
    const last = this.#later.at(-1);
    if (isComplete(recorded)) {
      this.#base = recorded;
      this.#later = [];
    } else if (last) last.check = recorded;
  }

  /** Whether the messages so far include the start or a complete record. */
  get hasBeginning(): boolean {
    return this.#base !== null || this.#later.some(({ message }) => message.type === startType);
  }

  /** The first message, if nothing has been recorded or folded yet. */
  get start(): Message | undefined {
    return this.#base || this.recorded
      ? undefined
      : this.#later.find(({ message }) => message.type === startType)?.message;
  }

  /** The instance, or null if it has not been started. It may lack values, but needs the machine only for unrecorded events. */
  get latest(): Instance | null {
    return this.hasUnrecorded ? this.current : this.recorded;
  }

  /** The instance with all its values. */
  get current(): Instance | null {
    if (this.#later.length === 0) return this.#base;
    const instance = this.#foldAll(this.#base, this.#later);
    // The application could modify a value that is not stored, so such a value is computed anew each time.
    if (instance === null || isComplete(instance)) {
      this.#base = instance;
      this.#later = [];
    }
    return instance;
  }

  /** The instance after these messages, if they were appended now. */
  after(messages: readonly Message[], time: number): Instance | null {
    const next = messages.map((message) => ({ message, time }));
    // A cancellation must work even if the fold cannot reach it.
    const hasCancel = messages.some(({ type }) => type === cancelType);
    return hasCancel ? this.#foldAll(this.#base, [...this.#later, ...next]) : this.#foldAll(this.current, next);
  }

  #foldAll(from: Instance | null, messages: readonly Later[]): Instance | null {
    let instance = from;
    for (let i = 0; i < messages.length; i++) {
      const later = messages[i] as Later;
      try {
        const isIdle = instance?.isCancelled && later.message.type !== startType;
        instance = isIdle ? skipped(instance, [later]) : this.fold(instance, later);
        if (later.check) checkReplay(instance, later.check);
      } catch (error) {
        const end = isMismatch(error)
          ? messages.findIndex(({ message }, j) => j >= i && message.type === cancelType)
          : -1;
        if (end < 0) throw error;
        instance = cancelled(skipped(from, messages.slice(0, end + 1), instance) as Instance);
        i = end;
      }
    }
    return instance;
  }

  /**
   * The instance if it failed at the messages that have no record, without taking them. `fail` gets it with all their events counted.
   * A cancellation among them still takes effect.
   */
  withoutFolding(fail: (instance: Instance, messages: readonly Message[]) => Instance): Instance | null {
    const unrecorded = this.#later.slice(this.#later.length - this.unrecordedCount);
    const messages = unrecorded.map(({ message }) => message);
    const instance = skipped(this.recorded, unrecorded, null);
    if (!instance) return null;
    return messages.some(({ type }) => type === cancelType)
      ? cancelled(instance)
      : fail(instance, messages.filter(isEvent));
  }

  /** Adds the record of `instance` to the messages that lead to it. */
  withRecord(messages: readonly Message[], instance: Instance, deferredAfter: number | undefined): Message[] {
    const wantsPatch = this.#wholeLength > smallLength && this.#lengthSinceWhole < this.#wholeLength;
    return withRecord(messages, instance, { previous: this.recorded, wantsPatch, deferredAfter });
  }
}

/** An instance that has ended stays as it is, unless it has failed. */
export function cancelled(instance: Instance): Instance {
  if (isOver(instance) && !instance.failure) return instance;
  const actors = instance.actors.slice(0, 1).map((root) => ({
    ...root,
    context: isUnstored(root.context) ? {} : root.context,
    output: undefined,
    effects: [],
  }));
  return { ...instance, actors, failure: undefined, isCancelled: true };
}

/** Counts the events of these messages without taking them. The state is that of the last record among them, or else `reached`. */
function skipped(from: Instance | null, messages: readonly Later[], reached = from): Instance | null {
  let instance = from;
  for (const { message } of messages)
    if (message.type === startType)
      instance = { run: `${message.run}`, version: message.version as string, count: 0, actors: [] };
    else if (instance && isEvent(message)) instance = { ...instance, count: instance.count + 1 };
  const known = messages.findLast(({ check }) => check)?.check ?? reached;
  return instance && { ...instance, ...known, count: instance.count };
}

function checkReplay(replayed: Instance | null, recorded: Instance): void {
  const outlineOf = (instance: Instance | null): string =>
    JSON.stringify(
      instance && [
        machineStatusOf(instance),
        instance.actors.map(({ state, effects }) => [state, effects.map(({ id, name }) => `${name} ${id}`)]),
      ],
    );
  if (outlineOf(replayed) === outlineOf(recorded)) return;
  throw mismatch(
    `the instance has a value that cannot be stored, so its events were taken again, but event ${recorded.count} led to ` +
      `${outlineOf(replayed).slice(0, 200)} instead of the recorded ${outlineOf(recorded).slice(0, 200)}`,
    'such an instance needs the machine that it began with, and guards and assignments that are pure',
  );
}
