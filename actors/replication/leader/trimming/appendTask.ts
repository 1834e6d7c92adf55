/**
 * Runs a task that appends entries, one at a time. After a pause or an entry, the task goes on only when the leader asks for its next
 * entry. So it ends with the leader's term, or when its owner forgets it.
 */
import type { Index } from '../../../../protocol/epoch.ts';
import { run, type Task, wait } from '../../../../protocol/task.ts';
import { tell } from '../../../runtime/system.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';

export class AppendTask {
  readonly #core: Core;
  #resume: (() => void) | undefined;
  #entry: (() => InternalEntry) | undefined;
  #awaited: Index;
  #isInTurn = false;

  /** The task begins once the log is committed up to its present end. */
  constructor(core: Core, task: (runner: AppendTask) => Task) {
    this.#core = core;
    this.#awaited = core.log.last.index;
    this.#resume = () => run(task(this), () => this.#wake());
  }

  /** Returns the next entry, which must be appended at once, or null while the task waits. */
  next(): InternalEntry | null {
    const { log } = this.#core;
    if (this.#awaited > log.commit) return null;
    if (!this.#entry) this.#takeTurn();
    const entry = this.#entry?.() ?? null;
    this.#entry = undefined;
    if (entry) this.#awaited = log.last.index + 1;
    return entry;
  }
  #takeTurn(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    this.#isInTurn = true;
    resume?.();
    this.#isInTurn = false;
  }

  /** Waits until the entry is committed. It is made just before it is appended. */
  append(entry: () => InternalEntry): Task {
    return wait((resume) => {
      this.#entry = entry;
      this.#resume = resume;
      this.#wake();
    });
  }

  /** Even without a delay, this gives peers and clients a turn (R76). */
  pause(ms = 0): Task {
    return wait((resume) =>
      this.#core.clock.setTimeout(() => {
        this.#resume = resume;
        this.#wake();
      }, ms),
    );
  }

  #wake(): void {
    if (!this.#isInTurn) tell(this.#core.scope, 'pipeline', { type: 'writes.due' });
  }
}
