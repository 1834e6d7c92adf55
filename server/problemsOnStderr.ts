/** The log of a node that runs inside an application. It prints only warnings and errors. */
import type { Logger } from './logger.ts';

/** A busy machine has slow writes now and then, and nobody needs to act on those. */
const minSlowWriteMs = 1_000;

export const problemsOnStderr: Logger = {
  write: (level, event, message, fields) => {
    if (event === 'disk_slow' && Number(fields?.ms) < minSlowWriteMs) return;
    if (level === 'warn' || level === 'error') process.stderr.write(`distributed-log: ${message}\n`);
  },
  module: () => problemsOnStderr,
  fatal: (event, message) => problemsOnStderr.write('error', event, message),
  drained: (done) => done(),
  flushSync: () => {},
};
