/** What the parts of the queue's application share. */
import type { Queue } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import type { Board } from './board.ts';
import type { Drafts, QueuePlan, RunId, Value, WorkSettings } from './drafts.ts';
import type { Ledger } from './ledger.ts';
import type { Model } from './model/model.ts';
import type { Runs } from './runs.ts';

/** The operator's calls outlast every fault, so that their outcome is always known. */
export const operatorTimeoutMs = 600_000;

export interface QueueWorld {
  readonly plan: QueuePlan;
  readonly settings: WorkSettings;
  readonly journal: Journal;
  readonly drafts: Drafts;
  readonly ledger: Ledger;
  readonly model: Model;
  readonly board: Board;
  readonly runs: Runs;
  queueOf(process: AppProcess): Queue<Value, RunId>;
}
