/** Retries, cancels, matches and deletes an instance, and checks that it has happened. */
import { setTimeout } from 'node:timers/promises';
import { cancelType, type Instances, type Message, Operator, retryType } from '../../client/workflows/inspection.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { visible } from '../../server/logging/visible.ts';
import { quoted } from '../localCluster/shell.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { ExitError } from '../shared/exitError.ts';
import { hasCode, orUnsure } from '../shared/streamCalls.ts';
import { wordsOf } from './words.ts';

const lookAt = ({ name }: Instances, id: string): string => `${called} workflows ${name} ${quoted(id)}`;
const notTaken = (look: string): ExitError =>
  new ExitError(
    'failed',
    `The request is stored, but no worker has taken it yet. It takes effect when one does. See: ${look}`,
  );

export async function repair(
  instances: Instances,
  id: string,
  action: 'retry' | 'cancel',
  context: CommandContext,
): Promise<void> {
  const { signal } = context;
  const operator = new Operator(instances);
  const stream = instances.streamOf(id);
  const look = lookAt(instances, id);
  const before = await operator.describe(id, { signal });
  if (before.status !== 'failed' && (action === 'retry' || before.status !== 'active'))
    throw new ExitError('failed', `${visible(id, true)} is ${before.status}, so there is nothing to ${action}.`);

  // Events without a record come first, unless the workers have said that they cannot take them.
  const needsWorker = action === 'retry' || (before.problem !== undefined && !before.choices);
  const step = needsWorker
    ? leaveToWorker(stream, action === 'retry' ? retryType : cancelType, look, context)
    : operator.cancel(id, { signal });
  await orUnsure<unknown>(step, look, context);
  const after = await operator.describe(id, { signal });
  if (action === 'cancel' ? after.status !== 'cancelled' : after.status === 'failed')
    throw new ExitError(
      'failed',
      `${action === 'cancel' ? 'It has finished first' : 'It has failed again'}: ${wordsOf(after)}`,
    );
}

export async function match(instances: Instances, id: string, choice: string, context: CommandContext): Promise<void> {
  const { signal, target } = context;
  const operator = new Operator(instances);
  const look = lookAt(instances, id);
  if (!(await orUnsure(operator.match(id, choice, { signal }), look, context)))
    throw new ExitError('failed', `No worker has said that ${visible(id, true)} waits, so there is nothing to match.`);
  for (const until = Date.now() + target.timeoutMs; Date.now() < until; await setTimeout(100, null, { signal })) {
    const { problem, choices } = await operator.describe(id, { signal });
    if (problem === undefined || choices?.includes(choice) === false) return;
  }
  throw notTaken(look);
}

export async function remove(instances: Instances, id: string, context: CommandContext): Promise<void> {
  const { signal } = context;
  const name = visible(id, true);
  await context.confirm(`The instance ${name} of ${instances.name} will be cancelled and permanently deleted.`);
  const existed = await orUnsure(new Operator(instances).delete(id, { signal }), lookAt(instances, id), context);
  if (!existed) throw new ExitError('failed', `The workflow ${instances.name} has no instance ${name}.`);
  await context.report({ id, deleted: true }, `${name} has been deleted.`);
}

/** Appends the event, and waits for its record. */
async function leaveToWorker(
  stream: string,
  type: string,
  look: string,
  { log, signal, target }: CommandContext,
): Promise<void> {
  const events = log.stream<Message>(stream);
  const after = await events.append([{ type }], { signal });
  const late = AbortSignal.timeout(target.timeoutMs);
  try {
    for await (const { value } of events.follow({ after, signal: AbortSignal.any([signal, late]) }))
      if (asRecord(value).$step) return;
  } catch (error) {
    if (!late.aborted || !hasCode(error, 'ABORTED')) throw error;
  }
  throw notTaken(look);
}
