/**
 * Calls `onCancelled` for each notice of a queue. The nodes write one when a job has been cancelled after its first start, and it and its
 * children have stopped (R176). A notice only names its job, whose record the nodes keep until the call has succeeded.
 */
import { cancellationsOf, undoGroupOf } from '../../../database/schema/jobNames.ts';
import { asRecord, errorCode } from '../../../protocol/unknown.ts';
import { LogError } from '../../common/errors.ts';
import { readAll } from '../../streams/reader.ts';
import type { Delivery } from '../../types.ts';
import type { GroupWork, LeaseControl } from '../../workers/plan.ts';
import type { WorkerContext } from '../context.ts';
import { isJob, isOutcome, type JobMessage } from '../layout.ts';
import type { CancelledJob, QueueWorkerOptions } from '../types.ts';
import { callbackOptions, callWithJob } from './onDead.ts';

type Options = QueueWorkerOptions<never, never>;

/** A replay, a restore, a restart and a schedule add these fields to a job's first message. */
interface FirstMessage extends JobMessage {
  readonly replay_of?: string;
  readonly added_at?: string;
  readonly due?: string;
}

const oldNodeError = (): LogError =>
  new LogError('FORMAT_TOO_OLD', 'the node is too old for onCancelled', {
    hint: 'Update all nodes, and run "distributed-log upgrade" first.',
  });

export function cancellationsWork(
  context: WorkerContext,
  onCancelled: NonNullable<Options['onCancelled']>,
  settings: Options,
): GroupWork {
  const { name } = context.layout;
  const handle = async ({ value, signal }: Delivery<unknown>, lease: LeaseControl): Promise<void> => {
    const { id, tenant } = asRecord(value);
    if (typeof id !== 'string') return;
    const warning = `names the cancelled job ${id}, whose onCancelled will be called again`;
    lease.observe({ failed: (error) => lease.warn(warning, error) });
    lease.clearDeadline();
    const job = await findCancelled(context, id, signal);
    lease.restartDeadline();
    if (job) await callWithJob(context, 'onCancelled', { ...job, tenant: tenant as string | undefined }, onCancelled);
  };
  return { group: undoGroupOf(name), options: callbackOptions(cancellationsOf(name), settings), handle, oldNodeError };
}

/** Resolves with undefined if somebody has deleted the job, or its value. */
async function findCancelled(
  { source, layout }: WorkerContext,
  id: string,
  signal: AbortSignal,
): Promise<Omit<CancelledJob<unknown>, 'tenant'> | undefined> {
  const messages = await readAll<unknown>(source(), layout.streamOf(id), { after: 'first', signal }).catch((error) =>
    ['STREAM_NOT_FOUND', 'STREAM_GONE'].includes(errorCode(error)) ? [] : Promise.reject(error),
  );
  const [first] = messages;
  const outcome = messages.at(-1)?.value;
  if (!first || !isJob(first.value) || !isOutcome(outcome) || outcome.state !== 'cancelled') return undefined;
  const { value, headers = {}, replay_of: ownId = id, added_at: addedAt, due }: FirstMessage = first.value;
  return {
    id: ownId,
    value,
    headers,
    addedAt: new Date(addedAt ?? first.time ?? 0),
    due: due ? new Date(due) : undefined,
  };
}
