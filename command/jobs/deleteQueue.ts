/** `distributed-log jobs QUEUE --delete`: deletes a queue with all that it has. It works on full disks too. */
import { deleteQueue, LogError, type QueueContents } from '../../client/node.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { warnOfRelatives } from '../shared/relatives.ts';

const describeContents = ({ jobs, deadLetters, schedules }: QueueContents): string =>
  `${counted(jobs, 'job')}, ${counted(deadLetters, 'dead letter')} and ${counted(schedules, 'schedule')}`;

export async function askAndDelete(queue: string, context: CommandContext): Promise<void> {
  const { log, signal, progress } = context;
  const total = await deleteQueue(log, queue, { dryRun: true, signal });
  if (total.streams + total.groups === 0)
    return context.report({ queue, deleted: false }, `There is no queue ${queue}.`);
  context.warn(
    `The queue ${queue} will be permanently deleted, with ${describeContents(total)}. Its workers will stop.\n`,
  );
  await warnOfRelatives(queue, [{}], context);
  await context.confirm();
  const showProgress = (left: QueueContents): void =>
    progress.tell(() => `Deleting the queue ${queue}: ${counted(left.jobs, 'job')} left`);
  try {
    const deleted = await deleteQueue(log, queue, { signal, progress: showProgress }).finally(() => progress.clear());
    const { jobs, deadLetters, schedules } = deleted;
    await context.report(
      { queue, deleted: true, jobs, dead_letters: deadLetters, schedules },
      `Deleted the queue ${queue}, with ${describeContents(deleted)}.`,
    );
  } catch (error) {
    const advice = `The queue may be partly deleted. To finish: ${called} jobs ${queue} --delete`;
    if (signal.aborted) throw new ExitError('interrupted', advice);
    if (!(error instanceof LogError) || error.outcome === 'not_done') throw error;
    throw new ExitError('partly', `${error.message}\n${error.code === 'QUEUE_IN_USE' ? error.hint : advice}`);
  }
}
