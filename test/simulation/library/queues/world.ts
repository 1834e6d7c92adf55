/** What the parts of the queue's application share. */
import type { Queue } from '../../../../client/types.ts';
import type { AppProcess } from '../machine.ts';
import type { Journal } from '../promises.ts';
import type { Ledger } from './ledger.ts';
import type { Drafts, QueuePlan, RunId, Value } from './model.ts';

export interface QueueWorld {
  readonly plan: QueuePlan;
  readonly journal: Journal;
  readonly drafts: Drafts;
  readonly ledger: Ledger;
  queueOf(process: AppProcess): Queue<Value, RunId>;
}
