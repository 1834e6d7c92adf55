/** The histories that a process has read or written last. It then needs only the newer messages, and folds each of them once. */

import type { Runtime } from '../runtime/runtime.ts';
import { type Signal, sleep, within } from '../runtime/waiting.ts';
import type { Append } from '../types.ts';
import type { History } from './history.ts';
import { isOver } from './instance.ts';
import type { Message } from './messages.ts';

const maxInstances = 2_000;
const maxLength = 64 * 1024 * 1024;
/** A task may begin this long after its state was left. */
const freshMs = 1_000;
/** `result()` hears nothing of other processes while it waits for a step of ours. So it gives the task and its write only this long. */
const quickTaskMs = 20;
const quickWriteMs = 250;

/** A step that this process is about to write, because it has begun a task. */
interface ComingStep {
  /** When to stop waiting for it. */
  until: number;
  readonly ended: Promise<void>;
  end(): void;
}

interface Entry {
  readonly history: History;
  readonly length: number;
  /** If our own write is the newest that we know, when it was sent and the offsets of its tasks. */
  readonly written?: { readonly at: number; readonly offsets: readonly string[] } | undefined;
  /** It ends when the task's lease is settled, or the entry is replaced. */
  coming?: ComingStep | undefined;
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
    const coming = this.#entries.get(stream)?.coming;
    if (coming) coming.until = at + quickWriteMs;
    return (offsets) => {
      history.addWritten(expected as string, values as Message[], offsets[0] as string, this.#runtime.now());
      this.set(stream, history, { at, offsets });
    };
  }

  /** Call this when a task begins, and the function that it returns once the task's lease is settled. */
  expectStep(stream: string): (() => void) | undefined {
    const entry = this.#entries.get(stream);
    if (!entry || entry.coming) return entry?.coming?.end;
    let wake: () => void;
    const ended = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const end = (): void => {
      if (entry.coming?.ended === ended) entry.coming = undefined;
      wake();
    };
    entry.coming = { until: this.#runtime.monotonicNow() + quickTaskMs, ended, end };
    return end;
  }

  /** Waits for the step that this process is about to add to the history. Resolves with false if none is coming soon. */
  async waitForStep(stream: string, history: History, signal: Signal | undefined): Promise<boolean> {
    const runtime = this.#runtime;
    if (this.get(stream) !== history) return false;
    // A task's lease is granted in the commit that queues it, so it may be just behind the answer to that write.
    if (!this.#entries.get(stream)?.coming) await sleep(runtime, 0, signal);
    const coming = this.#entries.get(stream)?.coming;
    const leftMs = coming ? coming.until - runtime.monotonicNow() : 0;
    if (!coming || leftMs < 1 || signal?.aborted) return false;
    await within(runtime, leftMs, coming.ended, signal);
    return true;
  }

  forget(stream: string): void {
    this.#entries.get(stream)?.coming?.end();
    this.#length -= this.#entries.get(stream)?.length ?? 0;
    this.#entries.delete(stream);
  }
}
