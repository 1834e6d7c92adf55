/** The public types of workflows. See docs/workflows.md. */
import type { AnyStateMachine, EventFromLogic, InputFrom, OutputFrom, SnapshotFrom } from 'xstate';
import type { AppendOptions, CallOptions, Consumer, Replica, WorkerOptions } from '../types.ts';

/** Options for `workflows()`. */
export interface WorkflowOptions {
  /** Each new instance stores this, and only a machine of the same version ever runs it. Change it whenever the machine changes. */
  readonly version: string;
  /** The machines of earlier versions that still have instances. */
  readonly older?: Readonly<Record<string, AnyStateMachine>>;
  /** A finished instance is deleted after this many seconds without a read. Default: it stays. */
  readonly finishedTtlSeconds?: number;
}

/** Options for `work()`. */
export interface WorkOptions extends Pick<WorkerOptions, 'leaseMs' | 'worker'> {
  /** How many tasks run at once. Default: 8. */
  readonly concurrency?: number;
  /** Timeout for one run of a task. Default: 300,000 ms. */
  readonly taskMs?: number;
  /** After this many crashes and timeouts, at least 3, a task fails with an error named `TaskCrashed`. Default: 5. */
  readonly crashes?: number;
}

/** What `taskOf()` tells a promise actor or a named action. */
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
  /** Waits for the machine's output, by default without a timeout. Rejects with WORKFLOW_FAILED if it ends with an error. */
  result(id: string, options?: CallOptions): Promise<OutputFrom<M>>;
  /** Runs the timers and tasks of all instances until it is stopped. Any number of processes may do that. */
  work(options?: WorkOptions): Consumer;
}

/** A message of `snapshots/NAME/ID`: the instance after the event at `offset`. Each task has the stream `tasks/NAME/ID/TASK_ID`. */
export interface StateRecord {
  readonly offset: string;
  readonly state: unknown;
  readonly status: string;
  readonly tasks: readonly { readonly id: string; readonly name: string }[];
  readonly error?: string;
}
