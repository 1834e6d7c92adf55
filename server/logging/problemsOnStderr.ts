/** The log of a node that runs inside an application. It prints only the warnings and errors that somebody must act on. */
import type { LogFields } from '../../actors/ports.ts';
import type { Logger } from './logger.ts';

/** What to print for each event, whatever its level. Null prints nothing, and so does a function that returns it. */
export type Wording = Readonly<Record<string, null | ((message: string, fields: LogFields) => string | null)>>;

/** A busy or suspended machine has a slow write now and then, and a disk that hangs is reported as a sickness. Callers see their own failures. */
const anyNode: Wording = { disk_slow: null, http_request_failed: null };

/** A node without peers elects itself again. */
export const withoutPeers: Wording = { leader_lost: null, leader_stepped_down: null };

/** Warnings and errors for which there is no wording are printed as they are. */
export function problemsOnStderr(special: Wording = {}): Logger {
  const wording = { ...anyNode, ...special };
  const logger: Logger = {
    write: (level, event, message, fields = {}) => {
      const isProblem = level === 'warn' || level === 'error';
      const text = event in wording ? wording[event]?.(message, fields) : isProblem && message;
      if (text) process.stderr.write(`distributed-log: ${text}\n`);
    },
    module: () => logger,
    fatal: (event, message) => logger.write('error', event, message),
    drained: (done) => done(),
    flushSync: () => {},
  };
  return logger;
}
