/** Tells the application how a try has gone: in reports (reporter.ts), and through the callbacks of its observer. */
import { cutWaitWarning, isRetryLater } from '../handlerErrors.ts';
import type { Held } from './context.ts';
import type { Failure } from './settlement.ts';

/** The try that has failed, counted from 1. */
const tryOf = ({ settlement, lease }: Held): number => 1 + (settlement.handled === 0 ? lease.failures : 0);

export function isLastTry(held: Held, { fields }: Failure): boolean {
  const tries = held.context.calls.triesOf(held.lease);
  return fields.permanent === true || fields.isUnwritable || (!fields.hold && tries > 0 && tryOf(held) >= tries);
}

export function reportCrashes({ lease, stream, context }: Held): void {
  const text = lease.alone
    ? 'runs alone, because it may be what crashes its workers. If this one crashes too, it gets the blame'
    : 'runs again, because its last lease ran out: that worker crashed, was blocked or cut off, or never received the lease';
  context.reporter.warn(text, stream);
}

export function reportRunOut({ claim, stream, context }: Held): void {
  const text = `may run again, because this worker could not renew its lease within ${claim.leaseMs} ms`;
  const advice =
    'If handlers block the event loop that long, alone or in a row, move their work to threads, or raise leaseMs';
  context.reporter.print(`${text}. ${advice}`, stream);
}

/** Reports the lease's failure, if it has one that has not been reported. */
export function reportFailure(held: Held): void {
  const { failure, observer } = held.settlement;
  if (!failure || failure.isReported) return;
  failure.isReported = true;
  const { stream } = held;
  const { reporter, work } = held.context;
  const { fields, cause, hasRun } = failure;
  reporter.noticeFailure(work.group, `a message of ${stream} failed: ${fields.error}`, cause);
  const isLast = isLastTry(held, failure);
  const warning = cutWaitWarning(cause);
  if (warning && !isLast) reporter.warn(warning, stream);
  const isOnPurpose = isRetryLater(cause) && cause.cause === undefined && !isLast;
  if (isOnPurpose || observer?.failed) return;
  const what = hasRun ? 'was handled, but its results cannot be written. It has failed' : 'has failed';
  const next = isLast ? 'is dead' : 'will be tried again';
  reporter.printFailure(`${what} on try ${tryOf(held)}, and ${next}`, stream, cause);
}

/** `isStored` says whether the nodes have stored the end of the try. */
export function tellObserver(held: Held, isStored: boolean): void {
  const { observer, failure, handled } = held.settlement;
  if (!observer) return;
  const { done, failed } = observer;
  const { callbacks, reporter } = held.context;
  const report = (name: string) => (error: unknown) =>
    reporter.warn(`has a callback ${name} that has thrown`, held.stream, error);
  if (!failure && isStored && done && handled > 0) callbacks.run(done, report('onDone'));
  if (failure && !failure.fields.hold && failed)
    callbacks.run(() => failed(failure.cause, isStored && isLastTry(held, failure)), report('onFailed'));
}
