/** The log of a node that runs inside an application. It prints only warnings and errors. */
import type { Logger } from './logger.ts';

export const problemsOnStderr: Logger = {
  write: (level, _event, message) => {
    if (level === 'warn' || level === 'error') process.stderr.write(`distributed-log: ${message}\n`);
  },
  module: () => problemsOnStderr,
  fatal: (event, message) => problemsOnStderr.write('error', event, message),
  drained: (done) => done(),
  flushSync: () => {},
};
