/** Notifies the application of how a try has gone: in reports (reporter.ts), and through the callbacks of its observer. */
import { streamOf } from '../../database/schema/jobNames.ts';
import { RetryLater } from '../common/handlerErrors.ts';
import type { Held } from './context.ts';
import type { Failure } from './settlement.ts';

/** What reports call the work. A job goes by its id, even if it is delivered in the stream of a sequence or a schedule. */
export function subjectOf({ lease, stream, context }: Held): string {
  const job = lease.messages[0]?.job;
  return job ? streamOf(context.work.group, job.id) : stream;
}

/** The try that has failed, counted from 1. */
const tryOf = ({ settlement, lease }: Held): number => 1 + (settlement.handled === 0 ? lease.failures : 0);

export function isLastTry(held: Held, { fields }: Failure): boolean {
  const tries = held.settlement.tries ?? held.lease.tries ?? 0;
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

/** Reports the lease's failure, if it has one that has not been reported. */
export function reportFailure(held: Held): void {
  const { failure, observer } = held.settlement;
  if (!failure || failure.isReported) return;
  failure.isReported = true;
  const stream = subjectOf(held);
  const { reporter, work } = held.context;
  const { fields, cause, hasRun } = failure;
  const subject = held.lease.messages[0]?.job ? `the job ${stream}` : `a message of ${stream}`;
  reporter.noticeFailure(work.group, `${subject} failed: ${fields.error}`, cause);
  const isLast = isLastTry(held, failure);
  const isOnPurpose = cause instanceof RetryLater && cause.cause === undefined && !isLast;
  if (isOnPurpose || observer?.failed) return;
  const what = hasRun ? 'was handled, but its results cannot be written. It has failed' : 'has failed';
  const next = isLast ? 'is dead' : 'will be tried again';
  reporter.printFailure(`${what} on try ${tryOf(held)}, and ${next}`, stream, cause);
}

/** `isStored` says whether the nodes have stored the end of the try. */
export function notifyObserver(held: Held, isStored: boolean): void {
  const { observer, failure, handled } = held.settlement;
  if (!observer) return;
  const { done, failed } = observer;
  const { callbacks, inContext, reporter } = held.context;
  const report = (name: string) => (error: unknown) =>
    reporter.warn(`has a callback ${name} that has thrown`, subjectOf(held), error);
  if (!failure && isStored && done && handled > 0) callbacks.run(() => inContext(done), report('onDone'));
  if (failure && !failure.fields.hold && failed)
    callbacks.run(
      () => inContext(() => failed(failure.cause, isStored && isLastTry(held, failure))),
      report('onFailed'),
    );
}
