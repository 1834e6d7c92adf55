/** Finds the marked jobs in the committed log. Reports a job that is stored twice (L55). */
import type { Operation } from '../../../../database/schema/operations.ts';
import type { Step } from '../../../../database/schema/steps.ts';
import type { Journal } from '../promises.ts';
import { type Job, marksIn, prefix } from './calls.ts';

export interface JobRecord {
  readonly id: string;
  /** The number of the write that has added it. */
  readonly write: number;
}

export class Stored {
  /** By the job's mark, in the order of the log. */
  readonly records = new Map<number, JobRecord>();
  /** The mark of the job that has each id. No job of this world is ever cleaned up. */
  readonly owners = new Map<string, number>();
  /** The marks of the jobs that their sequences have got, in the order of the log. */
  readonly copies = new Set<number>();
  readonly #journal: Journal;
  #writes = 0;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  wrote(steps: readonly Step<Operation>[]): void {
    this.#writes++;
    for (const { head, messages } of steps) {
      if (head.kind !== 'append' || !head.name.startsWith(prefix)) continue;
      const name = head.name.slice(prefix.length);
      for (const mark of messages.flatMap(marksIn))
        if (name.startsWith('sequences/')) this.#copied(mark);
        else this.#added(mark, name);
    }
  }

  /** Counts the writes that have added any of these jobs. */
  countWrites(jobs: readonly Job[]): number {
    return new Set(jobs.flatMap(({ mark }) => this.records.get(mark)?.write ?? [])).size;
  }

  #added(mark: number, id: string): void {
    if (this.records.has(mark)) this.#journal.report('L55', `job ${mark} was added twice`);
    if (this.owners.has(id)) this.#journal.report('L55', `job ${mark} was added, although its id ${id} was known`);
    this.records.set(mark, { id, write: this.#writes });
    this.owners.set(id, mark);
    this.#journal.counts.outboxJobs++;
  }

  #copied(mark: number): void {
    if (this.copies.has(mark)) this.#journal.report('L55', `job ${mark} is in its sequence twice`);
    this.copies.add(mark);
  }
}
