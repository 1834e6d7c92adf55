/** Helps those who come from BullMQ. That does not run in browsers, so only the full client has this. */
import { checkOptions } from './checks.ts';

/** What our options are called, by their names in BullMQ. */
const bullNames: Readonly<Record<string, string>> = {
  jobId: 'id',
  delay: 'afterMs',
  attempts: 'the tries of work()',
  backoff: 'the backoffMs of work()',
  deduplication: 'unique',
  limiter: 'limit',
  pattern: 'cron',
  every: 'everyMs',
  tz: 'timeZone',
  removeOnComplete: 'the keepFinished of queue()',
};

/** Like `checkOptions`, but if the first unknown option is one of BullMQ's, the error says what to use instead. */
export function checkWithBullNames(call: string, options: object, known: readonly string[]): void {
  for (const name in options) {
    if (known.includes(name)) continue;
    if (!Object.hasOwn(bullNames, name) || typeof options !== 'object') break;
    throw new TypeError(`${call} has no option "${name}"; use ${bullNames[name]}`);
  }
  checkOptions(call, options, known);
}
