/** What the benchmark and its worker processes tell each other. */
import type { QueueSettings } from './library.ts';

/** How a worker's jobs differ from healthy ones. */
export interface Behaviour {
  /** These jobs run until their signal aborts or their process ends. */
  readonly endless?: readonly number[];
  /** This job kills its process halfway through. */
  readonly poisonous?: number;
}

export interface WorkerPlan extends Behaviour {
  readonly side: string;
  readonly settings: QueueSettings;
  readonly jobMs: number;
}

export interface CloseCommand {
  readonly timeoutMs: number;
}

export type WorkerReport =
  | { readonly type: 'ready' | 'closed' }
  | { readonly type: 'started'; readonly job: number; readonly failures: number; readonly at: number }
  | { readonly type: 'ended'; readonly job: number; readonly isDone: boolean; readonly at: number };

/** The machine's monotonic clock in milliseconds. Unlike `performance.now()`, it reads the same in every process. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6;
