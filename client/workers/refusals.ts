/** What it means when an acknowledgement with results is refused. Pure. */
import type { LogError } from '../common/errors.ts';

/**
 * - `noSpace`: the write would succeed once an operator has freed up space.
 * - `tooLarge`: the results of fewer messages may fit.
 * - `invalid`: some result can never be written.
 * - `conflict`: some result does not fit its stream as that is now.
 * - `over`: the lease has ended, or nobody knows whether it has.
 * - `other`: no message is to blame. For example, the worker lacks a right.
 */
export type Refusal = 'noSpace' | 'tooLarge' | 'invalid' | 'conflict' | 'over' | 'other';

const byCode: readonly (readonly [RegExp, Refusal])[] = [
  [/^(STREAM_LIMIT|STREAM_FULL|TIMER_LIMIT)$/, 'noSpace'],
  [/^(BODY|BATCH)_TOO_LARGE$/, 'tooLarge'],
  [/^(PARAMETER_|MALFORMED_|NOT_UTF8|MESSAGE_TOO_LARGE|STREAM_NAME_INVALID)/, 'invalid'],
  [/^(STREAM_|OFFSET_|TIMER_NOT_PENDING)/, 'conflict'],
  [/^(LEASE_LOST|KEY_EXPIRED|TIMEOUT)$/, 'over'],
];

export const refusalOf = ({ code, proxyStatus }: LogError): Refusal =>
  proxyStatus === 413 ? 'tooLarge' : (byCode.find(([codes]) => codes.test(code))?.[1] ?? 'other');
