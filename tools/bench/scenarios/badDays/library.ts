/** What the bad days need from a system's job library. A job's value is its number, counted from 0. */
import type { Endpoint } from '../../systems/systems.ts';
import type { Sizes } from './sizes.ts';

export interface QueueSettings extends Pick<Sizes, 'concurrency' | 'leaseMs' | 'backoffMs'> {
  /** The first address is the leader's. */
  readonly addresses: readonly [Endpoint, ...Endpoint[]];
  readonly name: string;
  readonly tries: number;
  /** How many calls of `result` will wait at once. */
  readonly awaitedJobs?: number;
}

export const pageLength = 100;

/** A queue as its producer and its operator see it. */
export interface JobQueue {
  /** Resolves with the jobs' ids. */
  add(jobs: readonly number[]): Promise<string[]>;
  addOne(job: number): Promise<unknown>;
  /** Whether every job is done or dead. Call it only after a worker has run a job. */
  isFinished(): Promise<boolean>;
  dead(): Promise<number[]>;
  counts(): Promise<{ readonly waiting: number; readonly dead: number }>;
  retryDead(): Promise<unknown>;
  cancelWaiting(): Promise<unknown>;
  result(id: string): Promise<unknown>;
  state(id: string): Promise<string>;
  cancel(id: string): Promise<boolean>;
  /** Fetches up to `pageLength` jobs with their values, and resolves with their number. */
  page(state: 'waiting' | 'done'): Promise<number>;
  /** What the server at the first address has allocated. */
  memoryBytes(): Promise<number>;
  close(): Promise<void>;
}

/** `failures` is the number of tries that the system has counted against the job so far. */
export type Handler = (job: number, failures: number, signal: AbortSignal) => Promise<void>;

export interface JobWorker {
  /** Takes no more jobs, and aborts those that still run after `timeoutMs`. The process may exit once it resolves. */
  close(timeoutMs: number): Promise<void>;
}

export interface JobLibrary {
  open(settings: QueueSettings): JobQueue;
  work(settings: QueueSettings, handle: Handler): JobWorker;
}
