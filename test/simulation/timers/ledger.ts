/** Follows timers through the committed log, with a model of its own (I36). The stream ledger shows it every operation. */
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { Invariants } from '../../support/invariants.ts';
import { isDeadLetter, type Logging } from '../groups/ledger.ts';

interface Pending {
  readonly stream: StreamId;
  readonly dueAt: number;
  readonly value: string;
}

export class TimerLedger {
  readonly pending = new Map<string, Pending>();
  readonly counts = { timersFired: 0, timersCancelled: 0 };
  readonly #invariants: Pick<Invariants, 'report'>;

  constructor(invariants: Pick<Invariants, 'report'>) {
    this.#invariants = invariants;
  }

  observe({ head, messages }: Step<Operation>, { at, isOwn }: Logging): void {
    if (head.kind === 'delete' || (head.kind === 'append' && head.close))
      for (const [key, { stream }] of this.pending) if (stream === head.id) this.#cancel(key);
    if (head.kind !== 'append') return;
    if (!isOwn || isDeadLetter(head)) {
      for (const { name, dueAt, value } of head.timers) {
        this.#cancel(`${head.id} ${name}`);
        if (value !== null) this.pending.set(`${head.id} ${name}`, { stream: head.id, dueAt, value });
      }
      return;
    }
    const wrong = (words: string): void => this.#invariants.report('I36', `at ${at}, ${messages} fires, ${words}`);
    const [key, timer] = [...this.pending].find(([, { value }]) => value === `${messages}`) ?? [];
    if (key === undefined || timer?.stream !== head.id) return wrong('but it has fired before or was cancelled');
    if (head.time < timer.dueAt) wrong(`${timer.dueAt - head.time} ms early`);
    if (this.pending.values().some(({ stream, dueAt }) => stream === head.id && dueAt < timer.dueAt))
      wrong('ahead of an earlier timer of its stream');
    this.pending.delete(key);
    this.counts.timersFired++;
  }

  #cancel(key: string): void {
    if (this.pending.delete(key)) this.counts.timersCancelled++;
  }
}
