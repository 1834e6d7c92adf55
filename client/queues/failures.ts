/** Words the errors of a queue's calls in terms of jobs. Their codes and fields stay. Pure. */
import { inWordsOfJobs, wordingOf } from '../../database/schema/jobWording.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { hintForSeveral, LogError } from '../common/errors.ts';

const deadHint = 'Its status has the errors of its tries. Once the cause is mended, retry the job.';

/** The nodes see a job as a numbered append, and its delay or schedule as a timer. */
const withoutAppends = (message: string): string =>
  message
    .replace(/^Parameter invalid: append \d+: (the timer "[^"]*")?/, (_, timer) => `invalid job: ${timer ? 'it' : ''}`)
    .replace(/"(after|every)_ms"/, '"$1Ms" ($1_ms)')
    .replace(/a stream name must be Unicode.*/, 'an id or a name must be valid Unicode')
    .replace(/^(Stream conflict|Stream name invalid|Group differs): /, '');

/** Returns anything but a LogError as it is. An error that is already worded, and has been added to, keeps its additions. */
export function asJobError<Thrown>(queue: string, error: Thrown): Thrown | LogError {
  if (!(error instanceof LogError)) return error;
  // Programs read the handler's error from this message.
  if (error.code === 'JOB_DEAD') return Object.assign(error, { hint: deadHint });
  const { problem, hint = error.hint } = wordingOf(queue, error.code, error.stream) ?? {};
  const message =
    problem && !error.message.startsWith(problem) ? problem : inWordsOfJobs(withoutAppends(error.message));
  const isWorded = message === error.message && (error.hint ?? '').startsWith(hint ?? '');
  const newHint = error.code === 'PARAMETER_INVALID' ? 'Nothing was changed. Correct that, and repeat the call.' : hint;
  const advice = isWorded ? error.hint : newHint;
  // An earlier step or attempt of the call may have changed something.
  const trueAdvice = advice && error.outcome === 'unknown' ? hintForSeveral(advice) : advice;
  if (isWorded && trueAdvice === error.hint) return error;
  return new LogError(error.code, message, { ...error, cause: error.cause, hint: trueAdvice });
}

/** Says which job of an `addAll` an error is about. An error of the application's own class stays as it is. */
export function withIndex(error: unknown, index: number): unknown {
  const message = `${asRecord(error).message} (the job at index ${index})`;
  if (error instanceof LogError) return new LogError(error.code, message, { ...error, cause: error.cause });
  return asRecord(error).constructor === TypeError ? new TypeError(message, { cause: error }) : error;
}

/** For the `catch` of a call's promise. */
export const rethrowFor =
  (queue: string) =>
  (error: unknown): never => {
    throw asJobError(queue, error);
  };
