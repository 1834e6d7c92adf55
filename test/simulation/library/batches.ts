/** Recognises the batches of jobs in the log (R95). */
import type { Operation } from '../../../database/schema/operations.ts';
import type { Step } from '../../../database/schema/steps.ts';

/** A batch is `empty` if it has taken none of its jobs. Returns undefined for any other write. */
export function batchKindOf([reply, first]: readonly Step<Operation>[]): 'adds' | 'completions' | 'empty' | undefined {
  if (reply?.head.kind !== 'reply' || !reply.messages[0]?.includes('"leftOut"')) return undefined;
  if (first?.head.kind !== 'append') return 'empty';
  return first.head.finish ? 'completions' : 'adds';
}
