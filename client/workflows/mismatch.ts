/** The error of an instance that this process cannot continue with its machine. The instance does not fail, but waits for other code. */
import { LogError } from '../errors.ts';

const code = 'MACHINE_MISMATCH';

export const mismatch = (
  reason: string,
  advice = 'bring that back, or give the new machine a new version and add the old one to `older`',
): LogError =>
  new LogError(code, `${reason}; ${advice}`, {
    outcome: 'not_done',
    hint: 'The instance waits until then, and can be cancelled.',
  });

export const isMismatch = (error: unknown): error is LogError => error instanceof LogError && error.code === code;
