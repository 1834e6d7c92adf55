/** What a program has observed in one run. It learns all of this through the public library. Times are in ms since its start. */
import type { Item, Worker } from './program.ts';

/** One call of a handler. */
export interface Run {
  readonly item: Item;
  readonly worker: Worker;
  readonly beganAt: number;
  endedAt: number;
  /** The call that adds the item, if that was made in this process and had not resolved when the handler began. */
  readonly overtook: string | undefined;
}

/** The call that has added an item, or the end of the handler that has attached it. */
export interface Addition {
  readonly call: string;
  readonly process: string;
  readonly calledAt: number;
  resolvedAt?: number;
  isNew?: boolean;
  /** For a new job with a unique key, the last job with that key, if its handler had not begun. */
  twin?: Twin;
}

export interface Twin {
  readonly name: string;
  /** Whether `status()` said `waiting` both before and after the call. */
  readonly wasWaiting: boolean;
  /** For how long after the call `status()` said that one worker was running it, although it had not begun. */
  readonly heldMs: number;
}

/** The library has called the application's code. */
export interface Callback {
  readonly what: string;
  readonly at: number;
  readonly context: string | undefined;
  /** It is missing for `notice`, which belongs to a client. */
  readonly worker: Worker | undefined;
  readonly item: Item | undefined;
}

export interface Line {
  readonly at: number;
  readonly words: string;
}

export class Observations {
  readonly runs: Run[] = [];
  readonly callbacks: Callback[] = [];
  /** By the item's name. */
  readonly additions = new Map<string, Addition>();
  /** What does not depend on timing, by the name of an item or an instance: its tries, callbacks, states and results. */
  readonly facts = new Map<string, string[]>();
  /** When `stop()` has resolved. */
  readonly stoppedAt = new Map<Worker, number>();
  readonly story: Line[] = [];

  noteFact(name: string, fact: string): void {
    this.facts.set(name, [...(this.facts.get(name) ?? []), fact].sort());
  }
}
