/** The public types of job queues. ../types.ts exports them. See docs/jobs.md. */
import type { ShownState } from '../../database/schema/jobNames.ts';
import type { Append, CallOptions, Due, Schedule } from '../common/types.ts';
import type { Consumer, Limit, StoredError, WorkerOptions } from '../workers/types.ts';

/** What a value of type `T` is after it has been stored as JSON. For example, a `Date` becomes a string. */
export type Stored<T> = T extends string | number | boolean
  ? T
  : T extends { toJSON(): infer Json }
    ? Json
    : T extends object
      ? { [Key in keyof T]: Stored<T[Key]> }
      : T;

/** The part of [Standard Schema](https://standardschema.dev) that a queue uses. Zod, Valibot and ArkType implement it. */
export interface StandardSchema<Input, Output> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Validation<Output> | Promise<Validation<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}
export type Validation<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly ValidationIssue[] };
export interface ValidationIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Options for `queue()`. */
export interface QueueOptions<Value, Delivered> {
  /** Checks each value when it is added, and again before a handler gets it. The handler gets the schema's output. */
  readonly schema?: StandardSchema<Value, Delivered> | undefined;
  /**
   * A finished job is deleted after `seconds`, or once `count` jobs have finished after it, but never within five seconds. The queue
   * stores these limits. A worker sets them, but never below what a producer has asked for. Raised limits hold for all jobs, and lowered
   * ones for those that finish later. Default: one day, and a count of 100,000 that jobs with your own `id` outlast.
   */
  readonly keepFinished?: { readonly seconds?: number | undefined; readonly count?: number | undefined } | undefined;
}

/** A queue's name, options and types, as returned by `defineQueue()`. `Sent` has the data of each event as `send` takes it. */
export interface QueueDefinition<
  Value = unknown,
  Result = unknown,
  Events = Record<string, unknown>,
  Delivered = Stored<Value>,
  Sent = Events,
> {
  readonly name: string;
  readonly options: QueueOptions<Value, Delivered> & {
    readonly result?: StandardSchema<unknown, Result> | undefined;
    readonly events?: Readonly<Record<string, StandardSchema<unknown, unknown>>> | undefined;
  };
  /** It only carries types, and is never set. */
  readonly '~types'?: { readonly events: Events; readonly sent: Sent };
}

/** What a job and a schedule have in common. */
export interface JobSettings extends Pick<Append, 'tenant' | 'priority'> {
  /** What each run counts against a `rate`, such as its tokens. It is an integer from 1 to 1,000,000,000. Default: 1. */
  readonly cost?: number | undefined;
  /** Strings that travel with the value, such as a trace id. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Options for one job. With `at` or `afterMs`, it does not start earlier than that. */
export type JobOptions = JobSettings &
  (Due | { readonly at?: never; readonly afterMs?: never }) & {
    /** While a job with this id is known, adding it again adds nothing. Default: a new id. */
    readonly id?: string | undefined;
    /** Jobs with the same sequence run one at a time, in the order in which they were added or, if delayed, became due. */
    readonly sequence?: string | undefined;
    /** Adds nothing while a job with this key has yet to start. It has at most 255 bytes, and cannot be combined with `id`. */
    readonly unique?: string | undefined;
    /** Cancels the job that has the key `unique`, and adds this one in the same write. */
    readonly replace?: boolean | undefined;
    /** With `replace`, the job is due at the latest this long after the first of the jobs that have replaced each other was added. */
    readonly maxWaitMs?: number | undefined;
  };

/** A job queue, as returned by `queue()`. `Value` is what you add, and `Delivered` is what a handler gets. */
export interface Queue<Value, Result, Delivered = Stored<Value>> {
  readonly name: string;
  /** Adds a job, and resolves once a majority of the nodes has it on disk. Automatic retries never add it twice. */
  add(value: Value, options?: JobOptions & CallOptions): Promise<AddedJob<Result, Value>>;
  /**
   * Adds any number of jobs, after it has checked them all. They go in several writes, to each of which the timeout applies.
   *
   * @param options The options of all jobs, or a function that returns those of each. It cannot be async.
   */
  addAll(
    values: Iterable<Value>,
    options?: (JobOptions & { readonly id?: never }) | ((value: Value, index: number) => JobOptions),
    callOptions?: CallOptions,
  ): Promise<AddedJob<Result, Value>[]>;
  /** Returns the job as an append, for `appendAll()` or a handler's results. That write adds it, unless its `id` or `unique` key is taken. */
  prepare(value: Value, options?: JobOptions): PreparedJob;
  /** Runs a job at each time of a schedule, but skips the times at which its last run is unfinished. Setting the same again changes nothing. */
  schedule(name: string, value: Value, options: Schedule & JobSettings & CallOptions): Promise<void>;
  /** Ends a schedule, and resolves with whether it existed. A run that is due already still happens. */
  unschedule(name: string, options?: CallOptions): Promise<boolean>;
  /** Iterates over the queue's schedules. You may end them meanwhile. The timeout applies to each page. */
  schedules(options?: CallOptions): AsyncIterable<ListedSchedule<Value>>;
  /** Returns a handle for the job with this id, without contacting a node. */
  job(id: string): Job<Result, Value>;
  /** Counts the jobs in each state. */
  counts(options?: CallOptions): Promise<JobCounts>;
  /** Iterates over the jobs that match the filter, by default over all. The timeout applies to each page. */
  jobs(filter?: JobFilter, options?: CallOptions): AsyncIterable<ListedJob<Value, Result>>;
  /**
   * Lets the chosen jobs run now, and resolves with their number. It works in steps, to each of which the timeout applies. If one
   * fails, the error's `count` says how many jobs the earlier steps have changed.
   */
  retry(selection: JobSelection<'delayed' | 'retrying' | 'dead'>, options?: CallOptions): Promise<number>;
  /** Cancels the chosen jobs, in steps like `retry`. It discards dead jobs only if `state` is `dead`. */
  cancel(selection: JobSelection<Exclude<JobState, 'done' | 'cancelled'>>, options?: CallOptions): Promise<number>;
  /** Gives no further jobs to any worker. Jobs can still be added, and those that workers hold go on. */
  pause(options?: CallOptions): Promise<void>;
  /** Ends a pause. */
  resume(options?: CallOptions): Promise<void>;
  /** Returns a handle for the jobs of one tenant, without contacting a node. */
  tenant(name: string): Tenant;
  /** Runs jobs until it is stopped. Any number of processes may do that. */
  work(handle: JobHandler<Delivered, Result>, options?: QueueWorkerOptions<Delivered, Result>): Consumer;
  /** Like `work`, but the handler gets many jobs at once. Each still has its own tries, signal and outcome. */
  workAll(handle: BatchHandler<Delivered, Result>, options?: BatchWorkerOptions<Delivered, Result>): Consumer;
}

/** One tenant of a queue. Its limit and its pause last until you change them, even while it has no jobs. Both need log format 11. */
export interface Tenant {
  /** Replaces the queue's `tenantLimit` for this tenant. `{}` is no limit at all, and `null` returns to `tenantLimit`. */
  setLimit(limit: Limit | null, options?: CallOptions): Promise<void>;
  /** Gives none of its jobs to any worker. Jobs can still be added, and those that workers hold go on. */
  pause(options?: CallOptions): Promise<void>;
  /** Ends its pause and its hold. */
  resume(options?: CallOptions): Promise<void>;
  /** Counts its jobs in each state. That goes through all jobs of the queue, in steps, to each of which the timeout applies. */
  counts(options?: CallOptions): Promise<JobCounts>;
}

export type JobState = ShownState;
export type JobCounts = Readonly<Record<JobState, number>>;

/** A job must match all fields. A field that is present but undefined is an error, so that a mistake does not choose every job. */
export interface JobFilter<State extends JobState = JobState> {
  readonly state?: State;
  readonly tenant?: string;
  /** A text that the `error` of a retrying or dead job contains. It is case-sensitive. */
  readonly error?: string;
}
/** Chooses the jobs for `retry` or `cancel`. It needs at least one field. An empty `ids` matches nothing. */
export interface JobSelection<State extends JobState = JobState> extends JobFilter<State> {
  readonly ids?: readonly string[];
}

/** A job in a listing. Its value is the stored one, which no schema has seen. */
export interface ListedJob<Value, Result = unknown> {
  readonly id: string;
  readonly value: Stored<Value>;
  readonly status: DetailedJobStatus<Result>;
  readonly addedAt: Date;
  readonly headers: Readonly<Record<string, string>>;
  readonly tenant: string | undefined;
  readonly priority: number | undefined;
  /** It is missing if the job has the default cost. */
  readonly cost?: number;
  readonly sequence: string | undefined;
  /** For a run of a schedule, the schedule's name. */
  readonly schedule: string | undefined;
  readonly unique: string | undefined;
}

/** A schedule in a listing. It has either `cron` and `timeZone`, or `everyMs`. Its value is the stored one, which no schema has seen. */
export interface ListedSchedule<Value> {
  readonly name: string;
  readonly value: Stored<Value>;
  readonly cron: string | undefined;
  readonly timeZone: string | undefined;
  readonly everyMs: number | undefined;
  /** The time of its next run. */
  readonly nextAt: Date;
  readonly headers: Readonly<Record<string, string>>;
  readonly tenant: string | undefined;
  readonly priority: number;
  /** It is missing if the runs have the default cost. */
  readonly cost?: number;
}

export interface PreparedJob extends Append {
  readonly id: string;
  readonly job: NonNullable<Append['job']>;
}

/** A handle for one job. Calls to a job that was never added, or has been cleaned up and is not counted as dead, fail with JOB_NOT_FOUND. */
export interface Job<Result, Value = unknown> {
  readonly id: string;
  /** Waits for what the handler returns, by default without a timeout. Rejects with JOB_DEAD or JOB_CANCELLED. */
  result(options?: CallOptions): Promise<Stored<Result>>;
  /** Says where the job is now. It does not fail for a missing job, but has the state `unknown`. */
  status(options?: CallOptions): Promise<DetailedJobStatus<Result>>;
  /** Resolves with what `jobs()` lists for this job: its status, and all that it was added with. */
  describe(options?: CallOptions): Promise<ListedJob<Value, Result>>;
  /** Resolves with what a handler has last passed to `progress`, or with undefined. */
  progress(options?: CallOptions): Promise<unknown>;
  /**
   * Iterates over the job's output and progress as they come, and last over its end. It goes on through any outage, unless it has a
   * `timeoutMs`. The client for browsers lacks it, because a page can open an `EventSource` on `/v1/queues/NAME/job/events?id=ID`.
   */
  follow(options?: FollowJobOptions): AsyncIterable<JobEvent<Result>>;
  /**
   * Resolves with true if the job is cancelled, and with false if it is done or dead. If its handler has begun, its signal aborts, and
   * neither its result nor what it has attached is written.
   */
  cancel(options?: CallOptions): Promise<boolean>;
}
export interface AddedJob<Result, Value = unknown> extends Job<Result, Value> {
  /** False if nothing was added, because the `id` or the `unique` key was taken. This is then the job that has it. */
  readonly isNew: boolean;
}

export interface FollowJobOptions extends CallOptions {
  /** Start after the event with this offset. Default: from the job's first output. */
  readonly after?: string | undefined;
  /**
   * Fail if no node responds for this long. While it waits for new events, 25 seconds are added. A quiet job never times
   * out, so use `signal` to bound the whole loop. Default: no limit.
   */
  readonly timeoutMs?: number;
}

/** What `follow` yields. Of several values of progress, it may yield only the newest. */
export type JobEvent<Result = unknown> =
  | ({ readonly offset: string; readonly type: 'output'; readonly value: unknown } & OutputSource)
  /** A new try begins. Drop the earlier output of this step, or all of it if there is no `step`. */
  | ({ readonly offset: string; readonly type: 'reset' } & OutputSource)
  | { readonly offset: string; readonly type: 'progress'; readonly value: unknown }
  /** The output has reached its limit. The job goes on, and its values are dropped, but resets still come. */
  | { readonly offset: string; readonly type: 'truncated' }
  | { readonly offset?: undefined; readonly type: 'end'; readonly status: DetailedJobStatus<Result> };

interface OutputSource {
  /** The step that has emitted, or the call that has relayed. */
  readonly step?: string;
  /** If a relaying child has steps, the names that lead to the one that has emitted. A reset voids only what begins with its own. */
  readonly substeps?: readonly string[];
}

export type JobStatus<Result = unknown> =
  | { readonly state: 'unknown' | 'cancelled' }
  | { readonly state: 'delayed'; readonly until: Date }
  /** It waits for an earlier job of its sequence, for the end of a pause, for a limit of the queue or its tenant, or for a free worker. */
  | { readonly state: 'waiting'; readonly waitsFor: 'sequence' | 'pause' | 'limit' | 'worker' }
  | { readonly state: 'running'; readonly worker: string; readonly failures: number; readonly progress?: unknown }
  /** A try has failed, and the next is not before `until`. */
  | { readonly state: 'retrying'; readonly until: Date; readonly failures: number; readonly error: string }
  /** One of its steps waits, and it holds no worker. `until` is the earliest time at which a sleep or a timeout ends. */
  | { readonly state: 'parked'; readonly until?: Date; readonly progress?: unknown }
  | { readonly state: 'done'; readonly result: Stored<Result> }
  | { readonly state: 'dead'; readonly failures: number; readonly error: string };

export type DetailedJobStatus<Result = unknown> = JobStatus<Result> & {
  /** The last five tries that have ended, oldest first. It is not enumerable, so JSON leaves it out. */
  readonly attempts: readonly JobAttempt[];
  /** If a job with steps has ended without some of its events, these are they, oldest first. `jobs()` leaves them out. */
  readonly unreadEvents?: readonly UnreadEvent[];
};

export interface UnreadEvent {
  readonly event: string;
  readonly data?: unknown;
  readonly eventId?: string;
}

/** One try of a job. Its times are by the leader's clock. */
export interface JobAttempt {
  readonly worker: string;
  readonly startedAt: Date;
  readonly endedAt: Date;
  /** A try that has succeeded has none. */
  readonly error?: StoredError;
}

/** Options for `work()`. A setting that you omit returns to its default, unless an operator has set it. */
export interface QueueWorkerOptions<Delivered = unknown, Result = unknown>
  extends Omit<WorkerOptions, 'streams' | 'from' | 'max' | 'concurrency'> {
  /** How many jobs this worker runs at once. Default: 10. */
  readonly concurrency?: number | undefined;
  /** Called in this worker once a job's result is stored, with what the handler has returned. What it throws is only reported. */
  readonly onDone?: ((job: RunningJob<Delivered>, result: Result) => unknown) | undefined;
  /**
   * Called in this worker after each try that has failed or timed out, instead of printing the error. `isLast` says that the job is now
   * dead. If the schema has refused the job, its `value` is the stored one. What this throws is only reported.
   */
  readonly onFailed?: ((job: RunningJob<Delivered>, error: Error, details: FailureDetails) => unknown) | undefined;
  /**
   * Called in one of the workers that have it for every death of a job, also if the job has crashed its workers or has died earlier. It
   * can be called more than once for a death. If it throws, it is called again later.
   */
  readonly onDead?: ((job: DeadJob<Delivered>, error: Error) => unknown) | undefined;
  /**
   * Called in one of the workers that have it for every job that is cancelled after its first start, once its handler and its children
   * have stopped. It can be called more than once for a job. If it throws, it is called again later.
   */
  readonly onCancelled?: ((job: CancelledJob<Delivered>) => unknown) | undefined;
}

/** What `onDead` gets. `failures` counts all of the job's tries. If the schema refuses the job, its `value` is the stored one. */
export type DeadJob<Delivered> = Omit<RunningJob<Delivered>, 'signal' | 'progress' | 'emit' | 'attach'>;

/** What `onCancelled` gets. */
export type CancelledJob<Delivered> = Omit<DeadJob<Delivered>, 'failures'>;

/** Runs one job, and returns its result. If it throws, the job is tried again, unless it throws `PermanentFailure`. */
export type JobHandler<Delivered, Result> = (job: RunningJob<Delivered>) => Result | Promise<Result>;

/**
 * Runs a batch, and returns a result or an `Error` for each job, in their order. If it returns nothing, all jobs are done. If it
 * throws, each has failed once.
 */
export type BatchHandler<Delivered, Result> = (
  jobs: readonly RunningJob<Delivered>[],
) => BatchResults<Result> | Promise<BatchResults<Result>>;
type BatchResults<Result> =
  | readonly (Result | Error | Promise<Result | Error>)[]
  // biome-ignore lint/suspicious/noConfusingVoidType: a function without `return` has this type
  | (undefined extends Result ? void : never);

/** Options for `workAll()`. Limits count jobs, and `handlerMs` is the time for one batch. */
export interface BatchWorkerOptions<Delivered = unknown, Result = unknown>
  extends QueueWorkerOptions<Delivered, Result> {
  /** The most jobs in a batch, up to 1,000. Default: 100. */
  readonly max?: number | undefined;
  /** How long the first job of a batch waits for more, up to an hour. Default: 0, which takes the jobs that are ready. */
  readonly waitMs?: number | undefined;
  /** How many batches this worker runs at once. Default: 1. */
  readonly concurrency?: number | undefined;
}

/** What a handler gets. */
export interface RunningJob<Delivered> {
  /** It is the same in every try, so other systems can use it as an idempotency key. Each run of a schedule has its own. */
  readonly id: string;
  readonly value: Delivered;
  readonly headers: Readonly<Record<string, string>>;
  readonly tenant: string | undefined;
  /** How many tries have failed before this one. */
  readonly failures: number;
  /** When the job was added, by the leader's clock. For a run of a schedule, when the schedule fired. */
  readonly addedAt: Date;
  /** For a run of a schedule, the time for which it was planned. In the replay of a dead run, the time at which the schedule fired. */
  readonly due: Date | undefined;
  /** Aborts if the job is cancelled, has timed out or has gone to another worker, or if `close()` stops waiting for it. */
  readonly signal: AbortSignal;
  /**
   * Publishes any JSON value as the job's progress. You need not await it: while one is being written, only the newest waits. If it
   * cannot be stored, the worker reports that, and the job goes on.
   */
  readonly progress: (progress: unknown) => Promise<void>;
  /**
   * Adds a JSON value of up to 256 KiB to the job's output, which `follow` yields. Values keep their order, and are stored before the
   * job's outcome. If the nodes refuse them, the try fails. The output ends after 100,000 values or 16 MiB, and the job goes on.
   */
  readonly emit: (value: unknown) => void;
  /**
   * Adds appends, such as prepared jobs, to the write that stores the result. So they happen exactly once, and only if the job is done.
   * That write holds up to 100 jobs, and each sequence counts as one more. Beyond that, this throws a `PermanentFailure`.
   */
  readonly attach: (...appends: Append[]) => void;
}

/** How much a queue has, as `deleteQueue()` counts it. */
export interface QueueContents {
  /** The jobs in all states, except for dead ones that have been cleaned up. */
  readonly jobs: number;
  /** The dead jobs that can be retried. */
  readonly deadLetters: number;
  /** The schedules, including those that have ended within the last day. */
  readonly schedules: number;
  /** The streams that hold all of this. */
  readonly streams: number;
  /** The consumer groups. */
  readonly groups: number;
}

/** Options for `deleteQueue()`. */
export interface DeleteQueueOptions extends CallOptions {
  /** Only count what the queue has. Default: false. */
  readonly dryRun?: boolean;
  /** Called after each step, with what is left. */
  readonly progress?: (left: QueueContents) => void;
}

interface FailureDetails {
  readonly isLast: boolean;
  /** In a job with steps, the name of the step that has failed. */
  readonly step?: string;
}
