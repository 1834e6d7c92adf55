/**
 * The claims that wait at this node (R52). Every claim that reaches the leader becomes a log entry, so a node submits no more of
 * them than it sees ready streams. The others wait here, in the order of their arrival.
 */
import type { StreamsFacade } from '../../actors/facade.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import { type Task, wait } from '../../actors/protocol/task.ts';

interface Line {
  /** Each claim with the number of leases that it wants. It is told how many it may ask for. */
  readonly waiting: Map<(count: number) => void, number>;
  submitted: number;
  readonly unwatch: () => void;
}

export class ClaimQueue {
  /** When a claim at this node last waited its full time for the archive, and got nothing. */
  archiveHungAt = Number.NEGATIVE_INFINITY;
  readonly #streams: StreamsFacade;
  readonly #lines = new Map<GroupId, Line>();

  constructor(streams: StreamsFacade) {
    this.#streams = streams;
  }

  /**
   * Calls `submit` with the number of streams that are ready for it, from 1 to `wanted`.
   * Returns null without calling it if the group is deleted or `until` aborts.
   * A claim whose signal has already aborted is still submitted if it need not wait.
   */
  *inTurn<T>(group: GroupId, wanted: number, until: AbortSignal, submit: (count: number) => Task<T>): Task<T | null> {
    const line = this.#lineOf(group);
    const count = yield* wait<number>((resume) => {
      const giveUp = (): void => tell(0);
      const tell = (count: number): void => {
        if (!line.waiting.delete(tell)) return;
        until.removeEventListener('abort', giveUp);
        resume(count);
      };
      line.waiting.set(tell, wanted);
      until.addEventListener('abort', giveUp);
      this.#advance(group, line);
      if (until.aborted) giveUp();
    });
    try {
      return count > 0 ? yield* submit(count) : null;
    } finally {
      line.submitted -= count;
      this.#advance(group, line);
      if (line.waiting.size + line.submitted === 0 && this.#lines.get(group) === line) {
        this.#lines.delete(group);
        line.unwatch();
      }
    }
  }

  #lineOf(group: GroupId): Line {
    const line: Line = this.#lines.get(group) ?? {
      waiting: new Map(),
      submitted: 0,
      unwatch: this.#streams.watch('*', () => this.#advance(group, line)),
    };
    this.#lines.set(group, line);
    return line;
  }

  #advance(group: GroupId, line: Line): void {
    const view = this.#streams.view();
    const ready = view.kind === 'view' ? view.table.groups.get(group)?.readyCount : undefined;
    for (const [tell, wanted] of line.waiting) {
      const count = ready === undefined ? 0 : Math.min(wanted, ready - line.submitted);
      if (ready !== undefined && count <= 0) return;
      line.submitted += count;
      tell(count);
    }
  }
}
