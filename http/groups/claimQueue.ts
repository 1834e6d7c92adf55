/**
 * The claims that wait at this node, in the order of their arrival (R52).
 *
 * Every claim that the leader decides becomes a log entry, so a node submits no more of them than it sees ready streams. When it sees
 * none, the first claim of each worker goes on to wait at the leader, which can grant it in the batch of the next message (R80).
 * So the leader also knows who waits, and can share the work among them (R122, R123).
 * Only the leader knows when a limit lets a lease through (R84), so a claim that has met a limit waits there too.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import { isClosedToWorkersWithoutSteps } from '../../database/reading/jobSteps.ts';
import type { GroupId } from '../../database/schema/groupRows.ts';
import { type Task, wait } from '../../protocol/task.ts';
import { AnswerOrder } from './answerOrder.ts';

/** The leader looks at each claim that waits there whenever its group changes. */
const maxWorkersAtLeader = 32;

export interface Wish {
  readonly worker: string;
  readonly leases: number;
  readonly mayWaitAtLeader: boolean;
  readonly hasMetLimit: boolean;
}

/** What a claim may do: ask for this many ready streams, or wait at the leader. With 0, it may do neither. */
export type Turn = number | 'atLeader';

interface Line {
  readonly waiting: Map<(turn: Turn) => void, Wish>;
  /** The number of leases that the claims in flight ask for, except those that wait at the leader. */
  submitted: number;
  /** The workers that have a claim at the leader. */
  readonly atLeader: Set<string>;
  readonly unwatch: () => void;
}

export class ClaimQueue {
  /** When a claim at this node last waited its full time for the archive, and got nothing. */
  archiveHungAt = Number.NEGATIVE_INFINITY;
  readonly answers = new AnswerOrder();
  readonly #streams: StreamsFacade;
  readonly #lines = new Map<GroupId, Line>();
  /** The functions that end the waits of the claims that have a name. */
  readonly #named = new Map<string, () => void>();

  constructor(streams: StreamsFacade) {
    this.#streams = streams;
  }

  /**
   * Calls `submit` when it is the claim's turn. Returns null without calling it if the group is deleted or `until` aborts.
   * A claim whose signal has already aborted is still submitted if it need not wait.
   */
  *inTurn<T>(group: GroupId, wish: Wish, until: AbortSignal, submit: (turn: Turn) => Task<T>): Task<T | null> {
    const line = this.#lineOf(group);
    const turn = yield* wait<Turn>((resume) => {
      const giveUp = (): void => tell(0);
      const tell = (turn: Turn): void => {
        if (!line.waiting.delete(tell)) return;
        until.removeEventListener('abort', giveUp);
        resume(turn);
      };
      line.waiting.set(tell, wish);
      until.addEventListener('abort', giveUp);
      this.#advance(group, line);
      if (until.aborted) giveUp();
    });
    try {
      return turn === 0 ? null : yield* submit(turn);
    } finally {
      if (turn === 'atLeader') line.atLeader.delete(wish.worker);
      else line.submitted -= turn;
      this.#advance(group, line);
      if (line.waiting.size + line.submitted + line.atLeader.size === 0 && this.#lines.get(group) === line) {
        this.#lines.delete(group);
        line.unwatch();
      }
    }
  }

  /** Waits until the group is open to workers without steps, or `until` aborts. The leader would log a refusal for each try (R162). */
  *whileShutOut(id: GroupId, until: AbortSignal): Task {
    if (until.aborted) return;
    yield* wait<void>((resume) => {
      const end = (): void => {
        unwatch();
        until.removeEventListener('abort', end);
        resume();
      };
      const unwatch = this.#streams.watch(id, () => {
        const view = this.#streams.view();
        const group = view.kind === 'view' && view.table.groups.get(id);
        if (!group || !isClosedToWorkersWithoutSteps(view.table, group)) end();
      });
      until.addEventListener('abort', end);
    });
  }

  /** Calls `stopWaiting` if any node is asked to end this claim's wait. Returns the function to call once the claim is over. */
  register(claim: string, stopWaiting: () => void): () => void {
    const unwatch = this.#streams.watch(claim, stopWaiting);
    this.#named.set(claim, stopWaiting);
    return () => {
      unwatch();
      if (this.#named.get(claim) === stopWaiting) this.#named.delete(claim);
    };
  }

  /** Returns false if the claim is not at this node. */
  endWait(claim: string): boolean {
    const stopWaiting = this.#named.get(claim);
    stopWaiting?.();
    return stopWaiting !== undefined;
  }

  #lineOf(group: GroupId): Line {
    const line: Line = this.#lines.get(group) ?? {
      waiting: new Map(),
      submitted: 0,
      atLeader: new Set(),
      unwatch: this.#streams.watch(group, () => this.#advance(group, line)),
    };
    this.#lines.set(group, line);
    return line;
  }

  #advance(group: GroupId, line: Line): void {
    if (line.waiting.size === 0) return;
    const view = this.#streams.view();
    const ready = view.kind === 'view' ? view.table.groups.get(group)?.readyCount : undefined;
    let isFirst = true;
    for (const [tell, { worker, leases, mayWaitAtLeader, hasMetLimit }] of line.waiting) {
      if (ready === undefined) tell(0);
      else if (isFirst && ready > line.submitted && !(hasMetLimit && mayWaitAtLeader)) {
        const count = Math.min(leases, ready - line.submitted);
        line.submitted += count;
        tell(count);
      } else if (line.atLeader.size >= maxWorkersAtLeader) return;
      else if (mayWaitAtLeader && !line.atLeader.has(worker)) {
        line.atLeader.add(worker);
        tell('atLeader');
      } else isFirst = false;
    }
  }
}
