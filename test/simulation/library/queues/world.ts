/** What the parts of the queue's application share. */
import type { Queue } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import type { Board } from './board.ts';
import type { Ledger } from './ledger.ts';
import type { Drafts, QueuePlan, RunId, Value, WorkSettings } from './model.ts';
import type { Runs } from './runs.ts';

export interface QueueWorld {
  readonly plan: QueuePlan;
  readonly settings: WorkSettings;
  readonly journal: Journal;
  readonly drafts: Drafts;
  readonly ledger: Ledger;
  readonly board: Board;
  readonly runs: Runs;
  queueOf(process: AppProcess): Queue<Value, RunId>;
}
