/** The record of all calls of the queue's handler. */
import type { Lease } from '../leases.ts';
import type { Start } from '../limits.ts';
import type { AppProcess } from '../machine.ts';
import type { Draft } from './drafts.ts';
import type { Entry } from './ledger.ts';

export interface Run extends Start {
  readonly process: AppProcess;
  lease: Lease;
  /** The runs of a schedule have none. */
  readonly entry: Entry | undefined;
  readonly id: string;
  /** How often the job had died when this run began. */
  readonly letters: number;
  /** The job that it has attached. */
  child?: { readonly draft: Draft; readonly id: string };
  /** How the handler has ended, unless it has returned. It has `stopped` at its signal, or `noticed` that only after its work. */
  ending?: 'failed' | 'held' | 'stopped' | 'noticed' | 'crashed';
}

export class Runs {
  /** A run's number is its index. */
  readonly all: Run[] = [];
  readonly #byLease = new Map<Lease, Run>();
  readonly #byJob = new WeakMap<object, Run>();

  /** `job` is what the handler was given. */
  add(run: Run, job: object): void {
    this.#byJob.set(job, run);
    this.all.push(run);
    this.#byLease.set(run.lease, run);
  }
  /** A lease of a queue has one job. */
  under(lease: Lease): Run | undefined {
    return this.#byLease.get(lease);
  }
  /** Call it for a lease that has used a try. `leaseOf` may have put its run under an earlier lease, which had run out. */
  reassignTo(lease: Lease): void {
    const run = this.all.findLast((each) => each.worker === lease.worker && each.lease.stream === lease.stream);
    if (!run || run.at < lease.grantedAt || run.lease.end?.how !== 'ranOut') return;
    run.lease = lease;
    this.#byLease.set(lease, run);
  }
  given(job: object): Run | undefined {
    return this.#byJob.get(job);
  }
  of(entry: Entry): Run[] {
    return this.all.filter((run) => run.entry === entry);
  }
}
