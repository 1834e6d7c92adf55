/** The public types of workflows. See docs/workflows.md. */
import type { AnyStateMachine, EventFromLogic, InputFrom, OutputFrom, SnapshotFrom } from 'xstate';
import type { AppendOptions, CallOptions, Consumer, Replica, WorkerOptions } from '../types.ts';

/** Options for `workflows()`. */
export interface WorkflowOptions {
  /** Each new instance stores this, and only a machine of the same version ever runs it. A changed machine may keep its version. */
  readonly version: string;
  /** The machines of earlier versions that still have instances. */
  readonly older?: Readonly<Record<string, AnyStateMachine>>;
  /** A finished or cancelled instance is deleted after this many seconds without a read. A failed one stays. Default: all stay. */
  readonly finishedTtlSeconds?: number;
  /** How to store instances of your own classes, such as a Decimal. Every process needs the same. */
  readonly classes?: Classes;
  /** With `'json'`, the inputs, events and outputs of new instances arrive as JSON would leave them. Default: `'typed'`. */
  readonly values?: 'typed' | 'json';
}

/** The stored values have the name of their entry, so do not rename one while instances use it. */
export type Classes = Readonly<Record<string, StoredClass>>;
// biome-ignore lint/suspicious/noExplicitAny: each entry has types of its own, which a record cannot infer
export interface StoredClass<Value = any, Saved = any> {
  /** The class. An instance of a subclass needs an entry of its own. */
  readonly type: { readonly prototype: Value };
  /** Returns any value that a workflow can store. */
  save(value: Value): Saved;
  load(saved: Saved): Value;
}

/** Options for `work()`. */
export interface WorkOptions extends Pick<WorkerOptions, 'leaseMs' | 'worker'> {
  /** How many tasks run at once. Default: 8. */
  readonly concurrency?: number;
  /** Timeout for one run of a task. Default: 300,000 ms. */
  readonly taskMs?: number;
  /**
   * After this many crashes and timeouts, at least 3, a task fails with an error named `TaskCrashed`. Crashes count only once the task
   * has crashed while it ran alone, which is in its fifth run. Default: 5.
   */
  readonly crashes?: number;
}

/** What `taskOf()` tells a promise actor or an action. */
export interface Task {
  /** It is the same in every run of this task, and no other task has it. Give it to other systems as their idempotency key. */
  readonly key: string;
  /** Aborts when the task is no longer wanted, has timed out, or has gone to another worker. */
  readonly signal: AbortSignal;
  /** How often this task has thrown `RetryLater`. */
  readonly retries: number;
}

/** The instances of one machine, as returned by `workflows()`. Calls to one that was never started fail with STREAM_NOT_FOUND. */
export interface Workflows<M extends AnyStateMachine> {
  /** Starts an instance, and resolves with true. If it exists, this changes nothing, whatever the input, and resolves with false. */
  start(
    id: string,
    ...rest: undefined extends InputFrom<M>
      ? [input?: InputFrom<M>, options?: CallOptions]
      : [input: InputFrom<M>, options?: CallOptions]
  ): Promise<boolean>;
  /** Appends an event, and resolves with the state directly after it. Rejects with EVENT_REFUSED if the machine cannot take it. */
  send(id: string, event: EventFromLogic<M>, options?: AppendOptions): Promise<SnapshotFrom<M>>;
  /** Resolves with a replica that follows the instance until you close it. */
  open(id: string): Promise<Replica<SnapshotFrom<M>, EventFromLogic<M>>>;
  /** Waits for the machine's output, by default without a timeout. Rejects with WORKFLOW_FAILED or WORKFLOW_CANCELLED. */
  result(id: string, options?: CallOptions): Promise<OutputFrom<M>>;
  /** Iterates over the instances, sorted by id. It reads each of them, so it takes time in proportion to their number. */
  list(options?: ListInstancesOptions): AsyncIterable<InstanceSummary>;
  /** Says where an instance is, and what it waits for. */
  describe(id: string, options?: CallOptions): Promise<InstanceDescription>;
  /** Continues a failed instance from the step that failed, with the deployed code. Resolves with false if it has not failed. */
  retry(id: string, options?: CallOptions): Promise<boolean>;
  /** Ends an active or failed instance, with its timers, tasks and children. Resolves with false if it has finished already. */
  cancel(id: string, options?: CallOptions): Promise<boolean>;
  /**
   * Says which match is right for an instance that waits after a deploy. `choice` is one of the `choices` that `describe` and `list`
   * show. The instance may then have a further question. Resolves with false if it does not wait.
   */
  match(id: string, choice: string, options?: CallOptions): Promise<boolean>;
  /** Cancels an instance unless it has finished, and deletes it with its tasks and states. Resolves with false if it did not exist. */
  delete(id: string, options?: CallOptions): Promise<boolean>;
  /** Runs the timers and tasks of all instances until it is stopped. Any number of processes may do that. */
  work(options?: WorkOptions): Consumer;
}

/** An instance is `active` until its machine is done and its last actions have run. */
export type InstanceStatus = 'active' | 'done' | 'failed' | 'cancelled';
/** The active states of a machine, as in XState's `snapshot.value`. */
export type StateValue = string | { readonly [state: string]: StateValue | undefined };

/** Options for `list()`. The timeout applies to each of its requests. */
export interface ListInstancesOptions extends CallOptions {
  /** List only the instances with this status. Default: all. */
  readonly status?: InstanceStatus | undefined;
}
export interface InstanceSummary {
  readonly id: string;
  readonly version: string;
  readonly status: InstanceStatus;
  /** A failed instance is still in the state from before the step that failed. */
  readonly state: StateValue;
  /** Why the instance has failed. */
  readonly error?: string;
  /** Why the machine of this process cannot continue the instance, which therefore waits. */
  readonly problem?: string;
  /** For an instance that waits, what you can pass to `match`. It is empty if only other code can help. */
  readonly choices?: readonly string[];
}
export interface InstanceDescription extends InstanceSummary {
  /** The next to fire comes first. `child` names the child machine that set it. */
  readonly timers: readonly { readonly event: string; readonly at: Date; readonly child?: string }[];
  readonly tasks: readonly PendingTask[];
  readonly children: readonly { readonly name: string; readonly state: StateValue; readonly status: string }[];
}
export interface PendingTask {
  readonly name: string;
  readonly key: string;
  /** A task that is `due` runs, or needs a worker. It is `delayed` after `RetryLater`, and `waiting` for an earlier action or a retry. */
  readonly status: 'due' | 'delayed' | 'waiting';
  /** How many runs have ended without an outcome, and the reason for the last. */
  readonly tries: number;
  readonly error?: string;
  readonly nextRunAt?: Date;
  /** The child machine that started it. */
  readonly child?: string;
}

/** A message of `snapshots/NAME/ID`: the instance after the step at `offset`, with its first 100 tasks. */
export interface StateRecord {
  readonly offset: string;
  readonly state: unknown;
  readonly status: string;
  readonly tasks: readonly { readonly id: string; readonly name: string }[];
  readonly error?: string;
}
