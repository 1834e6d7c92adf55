/** What the two applications of a torture run, a job queue and a bank, write to the log and observe. It is all plain data. */
import type { Envelope, Outcome } from '../../../client/node.ts';

/** Whether a stream belongs to the applications. The users of named streams leave these out of their history. */
export const isApplicationStream = (name: string): boolean =>
  /^(churn|jobs|results|dead|accounts|snapshots|_sessions)\//.test(name);

/** A job or a transfer, and what the library reported about its write. */
export interface Sent {
  readonly id: string;
  readonly outcome: Outcome;
  readonly endedAt: number;
}

// ------------------------------------------------------------------------------------------------------------- jobs

export const group = 'workers';
/**
 * The lease is short, so that faults often end one. Each lease that runs out uses up a try, so there are enough
 * tries for a healthy job to outlast any episode of faults. A poison job, which always fails, uses them all in about a second.
 */
export const groupSettings = { streams: 'jobs/*', leaseMs: 2_000, tries: 10, backoffMs: 2 } as const;
export const resultsOf = (jobStream: string): string => jobStream.replace('jobs/', 'results/');

export interface Job {
  readonly id: string;
  /** How long the handler takes. */
  readonly workMs: number;
  readonly isPoison: boolean;
}

export interface JobResult {
  readonly id: string;
  readonly lease: number;
}
export interface DeadLetter {
  readonly stream: string;
  /** Missing in a note about lost messages. */
  readonly value?: Job;
  readonly failures?: number;
}

/** One call of a worker's handler. */
export interface JobDelivery {
  readonly stream: string;
  readonly job: Job;
  readonly lease: number;
  readonly at: number;
}

export interface JobHistory {
  readonly sent: readonly Sent[];
  readonly deliveries: readonly JobDelivery[];
  readonly kills: number;
  readonly pauses: number;
}

/** What one node serves at the end. Messages are in log order. */
export interface JobLog {
  readonly jobs: readonly Envelope<Job>[];
  readonly results: readonly Envelope<JobResult>[];
  readonly letters: readonly Envelope<DeadLetter>[];
  readonly lag: number;
}

// ------------------------------------------------------------------------------------------------------------- bank

export const accounts = ['accounts/a', 'accounts/b', 'accounts/c', 'accounts/d'];
export const openingBalance = 100;
export const total = openingBalance * accounts.length;
/** The id of the first write, which gives each account its balance. */
export const opening = 'opening';

/** One account's part of the transfer `id`. */
export interface Posting {
  readonly id: string;
  readonly amount: number;
}
export interface Account {
  readonly balance: number;
  readonly postings: number;
}
export const emptyAccount: Account = { balance: 0, postings: 0 };
export const withPosting = ({ balance, postings }: Account, { amount }: Posting): Account => ({
  balance: balance + amount,
  postings: postings + 1,
});

export interface BankHistory {
  readonly sent: readonly Sent[];
  /** How many transfers the library refused because they would overdraw an account. */
  readonly overdrafts: number;
  /** Every state that a replica has shown. */
  readonly states: readonly (Account & { readonly stream: string })[];
  /** The sum of all accounts at the end of each complete read during the run. */
  readonly audits: readonly number[];
}
