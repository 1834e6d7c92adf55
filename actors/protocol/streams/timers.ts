/** Timers: values that the leader appends to their streams when they are due (R71). This file has their rows and encodings. */
import type { Lamport } from '../epoch.ts';
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';
import { Heap } from '../heap.ts';
import { timerLimits } from './limits.ts';
import { readOptional, readText, type StreamId, writeOptional, writeText } from './rows.ts';

export interface Timer {
  readonly stream: StreamId;
  readonly name: string;
  /** Wall time in milliseconds. */
  readonly dueAt: number;
  /** The message as JSON. A string takes much less memory than a buffer. */
  readonly value: string;
  /** The time of the write that set it. Timers that are due together fire in this order. */
  readonly setAt: Lamport;
}

/** What a write does to one timer. Without a value, it removes the timer. */
export interface TimerChange {
  readonly name: string;
  readonly value: string | null;
  readonly dueAt: number;
}

/** A change as a client asks for it. The leader turns a delay into a time, so that a repeated request has the same bytes. */
export interface TimerRequest {
  readonly name: string;
  readonly value: string | null;
  readonly ms: number;
  readonly isDelay: boolean;
}

export const noTimers: readonly never[] = [];

export class TimerTable {
  /** Most streams have one timer at most, and a map would take more memory than the timer itself. */
  readonly #byStream = new Map<StreamId, Timer | Map<string, Timer>>();
  size = 0;

  *[Symbol.iterator](): Iterator<Timer> {
    for (const stream of this.#byStream.keys()) yield* this.of(stream);
  }
  of(stream: StreamId): Iterable<Timer> {
    const timers = this.#byStream.get(stream);
    return timers instanceof Map ? timers.values() : timers ? [timers] : noTimers;
  }
  countOf(stream: StreamId): number {
    const timers = this.#byStream.get(stream);
    return timers instanceof Map ? timers.size : timers ? 1 : 0;
  }
  get(stream: StreamId, name: string): Timer | undefined {
    const timers = this.#byStream.get(stream);
    return timers instanceof Map ? timers.get(name) : timers?.name === name ? timers : undefined;
  }

  set(timer: Timer): void {
    const { stream, name } = timer;
    const known = this.#byStream.get(stream);
    if (!this.get(stream, name)) this.size++;
    if (known instanceof Map) known.set(name, timer);
    else if (!known || known.name === name) this.#byStream.set(stream, timer);
    else this.#byStream.set(stream, new Map([known, timer].map((each) => [each.name, each])));
  }
  remove(stream: StreamId, name: string): void {
    if (!this.get(stream, name)) return;
    const known = this.#byStream.get(stream);
    this.size--;
    if (known instanceof Map && known.size > 1) known.delete(name);
    else this.#byStream.delete(stream);
  }
  removeAll(stream: StreamId): void {
    this.size -= this.countOf(stream);
    this.#byStream.delete(stream);
  }
}

/** The timers of a table in the order in which they fire. The leader adds each new one. */
export const queueOf = (timers: TimerTable): Heap<Timer> =>
  new Heap<Timer>(
    (a, b) => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.setAt < b.setAt),
    (timer) => timers.get(timer.stream, timer.name) === timer,
    [...timers],
  );

// ------------------------------------------------------------------------------------------------------- encoding

const readValue = (from: ByteReader): string => from.text(timerLimits.valueBytes);

export function writeTimer(out: ByteWriter, { stream, name, dueAt, value, setAt }: Timer): void {
  out.varint(stream).text(name).varint(dueAt).text(value).varint(setAt);
}
export const readTimer = (from: ByteReader): Timer => ({
  stream: from.varint(),
  name: readText(from),
  dueAt: from.varint(),
  value: readValue(from),
  setAt: from.varint(),
});

export function writeTimerChange(out: ByteWriter, { name, dueAt, value }: TimerChange): void {
  writeOptional(out.text(name).varint(dueAt), value, writeText);
}
export const readTimerChange = (from: ByteReader): TimerChange => ({
  name: readText(from),
  dueAt: from.varint(),
  value: readOptional(from, readValue),
});

export function writeTimerRequest(out: ByteWriter, { name, ms, isDelay, value }: TimerRequest): void {
  writeOptional(out.text(name).varint(ms).bool(isDelay), value, writeText);
}
export const readTimerRequest = (from: ByteReader): TimerRequest => ({
  name: readText(from),
  ms: from.varint(),
  isDelay: from.bool(),
  value: readOptional(from, readValue),
});
