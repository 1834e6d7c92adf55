import type { Runtime } from '../runtime/runtime.ts';
import type { Signal } from '../runtime/waiting.ts';
import type { Callbacks } from './callbacks.ts';
import type { Completions } from './completions.ts';
import type { GroupCalls } from './groupCalls.ts';
import type { GroupWork } from './plan.ts';
import type { Reporter } from './reporter.ts';
import type { Yielding } from './yielding.ts';

/** What the claims, leases and runs of a worker share. */
export interface LeaseContext {
  readonly runtime: Runtime;
  readonly calls: GroupCalls;
  readonly completions: Completions;
  readonly work: GroupWork;
  readonly handlerMs: number;
  /** Aborts when the worker begins to stop. */
  readonly stopping: Signal;
  /** Aborts when the client closes. */
  readonly closing: AbortSignal;
  readonly yielding: Yielding;
  readonly reporter: Reporter;
  readonly callbacks: Callbacks;
  /** Waits before an acknowledgement is repeated. */
  pause(): Promise<void>;
}
