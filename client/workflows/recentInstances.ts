/** The histories that a process has read or written last. It then needs only the newer messages, and folds each of them once. */

import type { Runtime } from '../runtime/runtime.ts';
import type { Append } from '../types.ts';
import type { History } from './history.ts';
import { isOver } from './instance.ts';
import type { Message } from './messages.ts';

const maxInstances = 2_000;
const maxLength = 64 * 1024 * 1024;
/** A task may begin this long after its state was left. */
const freshMs = 1_000;

interface Entry {
  readonly history: History;
  readonly length: number;
  /** If our own write is the newest that we know, when it was sent and the offsets of its tasks. */
  readonly written?: { readonly at: number; readonly offsets: readonly string[] } | undefined;
}

export class RecentInstances {
  /** Only a process that has workers remembers anything. */
  isUsed = false;
  readonly #runtime: Runtime;
  /** The oldest comes first. */
  readonly #entries = new Map<string, Entry>();
  #length = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get(stream: string): History | undefined {
    return this.#entries.get(stream)?.history;
  }

  /** The history, if we have just queued the task at this offset ourselves. The task cannot have an outcome yet. */
  afterQueueing(stream: string, offset: string): History | undefined {
    const { history, written } = this.#entries.get(stream) ?? {};
    return written?.offsets.includes(offset) && this.#runtime.monotonicNow() < written.at + freshMs
      ? history
      : undefined;
  }

  set(stream: string, history: History, written?: Entry['written']): void {
    this.forget(stream);
    if (!this.isUsed || (history.recorded && isOver(history.recorded))) return;
    this.#entries.set(stream, { history, length: history.length, written });
    this.#length += history.length;
    while (this.#entries.size > maxInstances || this.#length > maxLength)
      this.forget(this.#entries.keys().next().value as string);
  }

  /** Call this before a step is sent, and the function that it returns once the step is written. */
  writing(history: History, [own]: readonly Append[]): (offsets: readonly string[]) => void {
    const { stream, expected, values } = own as Append;
    const at = this.#runtime.monotonicNow();
    return (offsets) => {
      history.addWritten(expected as string, values as Message[], offsets[0] as string, this.#runtime.now());
      this.set(stream, history, { at, offsets });
    };
  }

  forget(stream: string): void {
    this.#length -= this.#entries.get(stream)?.length ?? 0;
    this.#entries.delete(stream);
  }
}
