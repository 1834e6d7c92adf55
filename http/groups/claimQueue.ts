/**
 * The claims that wait at this node (R52). Every claim that reaches the leader becomes a log entry, so a node submits no more of
 * them than it sees ready streams. The others wait here, in the order of their arrival.
 */
import type { StreamsFacade } from '../../actors/facade.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import { type Task, wait } from '../../actors/protocol/task.ts';

interface Line {
  /** Each is told whether its turn has come. */
  readonly waiting: Set<(hasTurn: boolean) => void>;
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
   * Calls `submit` once a stream is ready for it. Returns null without calling it if the group is deleted or `until` aborts.
   * A claim whose signal has already aborted is still submitted if it need not wait.
   */
  *inTurn<T>(group: GroupId, until: AbortSignal, submit: () => Task<T>): Task<T | null> {
    const line = this.#lineOf(group);
    const hasTurn = yield* wait<boolean>((resume) => {
      const giveUp = (): void => tell(false);
      const tell = (hasTurn: boolean): void => {
        if (!line.waiting.delete(tell)) return;
        until.removeEventListener('abort', giveUp);
        resume(hasTurn);
      };
      line.waiting.add(tell);
      until.addEventListener('abort', giveUp);
      this.#advance(group, line);
      if (until.aborted) giveUp();
    });
    try {
      return hasTurn ? yield* submit() : null;
    } finally {
      if (hasTurn) line.submitted--;
      this.#advance(group, line);
      if (line.waiting.size + line.submitted === 0 && this.#lines.get(group) === line) {
        this.#lines.delete(group);
        line.unwatch();
      }
    }
  }

  #lineOf(group: GroupId): Line {
    const line: Line = this.#lines.get(group) ?? {
      waiting: new Set(),
      submitted: 0,
      unwatch: this.#streams.watch('*', () => this.#advance(group, line)),
    };
    this.#lines.set(group, line);
    return line;
  }

  #advance(group: GroupId, line: Line): void {
    const view = this.#streams.view();
    const ready = view.kind === 'view' ? view.table.groups.get(group)?.ready : undefined;
    for (const tell of line.waiting) {
      if (ready && line.submitted >= ready.size) return;
      if (ready) line.submitted++;
      tell(ready !== undefined);
    }
  }
}
