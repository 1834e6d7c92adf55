/** Notifies the application of how a try has gone: in reports (reporter.ts), and through the callbacks of its observer. */
import { streamOf } from '../../database/schema/jobNames.ts';
import { LogError } from '../common/errors.ts';
import { RetryLater } from '../common/handlerErrors.ts';
import type { Held, LeaseContext } from './context.ts';
import type { LeasedJob } from './plan.ts';
import { reasonOf } from './reasons.ts';
import type { Failure } from './settlement.ts';

/** What reports call the work. A job goes by its id, even if it is delivered in the stream of a sequence or a schedule. */
export function subjectOf({ lease, stream, context }: Held): string {
  const job = lease.messages[0]?.job;
  return job ? streamOf(context.work.group, job.id) : stream;
}

/** The try that has failed, counted from 1. */
const tryOf = ({ settlement, lease }: Held): number => 1 + (settlement.handled === 0 ? lease.failures : 0);

export function isLastTry(held: Held, { fields }: Failure): boolean {
  const tries = fields.tries ?? held.lease.tries ?? 0;
  return fields.permanent === true || (!fields.hold && tries > 0 && tryOf(held) >= tries);
}

export function reportCrashes(held: Held): void {
  const text = held.lease.alone
    ? 'runs alone, because it may be what crashes its workers. If this one crashes too, it gets the blame'
    : 'runs again, because its last lease ran out: that worker crashed, was blocked or cut off, or never received the lease';
  held.context.reporter.warn(text, subjectOf(held));
}

export function reportRunOut(held: Held): void {
  const text = `may run again, because this worker could not renew its lease within ${held.claim.leaseMs} ms`;
  const advice =
    'If handlers block the event loop that long, alone or in a row, move their work to threads, or raise leaseMs';
  held.context.reporter.print(`${text}. ${advice}`, subjectOf(held));
}

/** The nodes' refusal does not say why a job's lease is lost, so this finds that out. */
export async function reportLoss({ reporter, work }: LeaseContext, job: LeasedJob, error: LogError): Promise<void> {
  if (!reporter.hasListener) return;
  const cause = await work.findCauseOfLoss?.(job).catch(() => undefined);
  const stream = streamOf(work.group, job.id);
  const text = `this worker no longer has the job ${stream}${cause ? `, because ${cause}` : ''}`;
  reporter.notice(work.group, new LogError(error.code, text, { ...error, stream, hint: undefined }));
}

/** Reports the lease's failure, if it has one that has not been reported. */
export function reportFailure(held: Held): void {
  const { failure, isResting } = held.settlement;
  if (!failure || failure.isReported || isResting) return;
  failure.isReported = true;
  const what = failure.hasRun ? 'was handled, but its results cannot be written. It has failed' : 'has failed';
  // The observer gets every failure but a hold.
  if (!held.settlement.observer?.failed || failure.fields.hold)
    report(held, failure.cause, failure.fields.error, `${what} on try ${tryOf(held)}`, isLastTry(held, failure));
}

/** The job's own try goes on, because its other steps do. */
export function reportTryOfStep(held: Held, step: string, number: number, cause: unknown): void {
  const where = `in its step ${JSON.stringify(step)}`;
  const failed = held.settlement.observer?.failed;
  if (failed) runCallback(held, 'onFailed', () => failed(cause, false, step));
  else report(held, cause, `${where}: ${reasonOf(cause)}`, `has failed ${where} on try ${number}`, false);
}

function report(held: Held, cause: unknown, reason: string, what: string, isLast: boolean): void {
  const stream = subjectOf(held);
  const { reporter, work } = held.context;
  const subject = held.lease.messages[0]?.job ? `the job ${stream}` : `a message of ${stream}`;
  if (reporter.hasListener) reporter.notice(work.group, new Error(`${subject} failed: ${reason}`, { cause }));
  const isOnPurpose = cause instanceof RetryLater && cause.cause === undefined && !isLast;
  if (isOnPurpose) return;
  reporter.printFailure(`${what}, and ${isLast ? 'is dead' : 'will be tried again'}`, stream, cause);
}

/** `isStored` says whether the nodes have stored the end of the try. */
export function notifyObserver(held: Held, isStored: boolean): void {
  const { observer, failure, handled, isResting } = held.settlement;
  if (!observer) return;
  const { done, failed } = observer;
  if (!failure && isStored && done && handled > 0) runCallback(held, 'onDone', done);
  if (failure && !failure.fields.hold && !isResting && failed)
    runCallback(held, 'onFailed', () => failed(failure.cause, isStored && isLastTry(held, failure)));
}

function runCallback(held: Held, name: string, callback: () => unknown): void {
  const { callbacks, inContext, reporter } = held.context;
  callbacks.run(
    () => inContext(callback),
    (error) => reporter.warn(`has a callback ${name} that has thrown`, subjectOf(held), error),
  );
}
