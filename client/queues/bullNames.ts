/** What our options are called, by their names in BullMQ. That does not run in browsers, so only the full client has this. */
export const bullNames: Readonly<Record<string, string>> = {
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
