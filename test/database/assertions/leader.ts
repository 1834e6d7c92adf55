/** A leader without a log. It decides on a draft, and commits when it is asked to. */
import { decideWithJobs } from '../../../database/decide/jobs/decide.ts';
import { consequencesOf } from '../../../database/decide/jobs/followUps.ts';
import type { Journal } from '../../../database/decide/streams/journal.ts';
import type { DecisionContext } from '../../../database/decide/streams/lifetime.ts';
import { type StreamLimits, streamLimits } from '../../../database/schema/limits.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { StreamTable } from '../../../database/table/table.ts';

export class Leader implements Journal {
  readonly committed = new StreamTable();
  readonly table = this.committed.draft();
  limits: StreamLimits = streamLimits;
  readonly #uncommitted: Step<Operation>[] = [];

  /** It begins with the queue `q`. */
  constructor() {
    const keep = { keepSeconds: 60, keepStreams: null };
    this.write({ head: { kind: 'putQueue', name: 'q', keep, isRestoring: null }, messages: [] });
  }

  get moment(): DecisionContext {
    return { at: this.table.appliedTo + 1, now: 1_000_000, clock: 1_000_000, start: 0 };
  }
  get group(): number {
    return this.table.groups.named('q')?.row.id ?? 0;
  }

  log(head: Operation, messages: readonly Buffer[] = []): void {
    this.table.apply([{ head, messages }], this.moment.at);
    this.#uncommitted.push({ head, messages });
  }
  write(...requests: Step<StreamRequest>[]): void {
    const { table, moment, limits } = this;
    const { steps, afterwards } = decideWithJobs(table, requests, moment, limits);
    const followUps = consequencesOf({ table, steps, request: requests[0]?.head }, moment.at);
    for (const { head, messages } of steps) this.log(head, messages);
    for (const followUp of followUps) followUp(this);
    afterwards?.(this);
  }
  commit(): void {
    this.committed.apply(this.#uncommitted.splice(0), this.committed.appliedTo + 1);
  }
}
