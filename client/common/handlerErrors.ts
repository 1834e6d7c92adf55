/** The errors that handlers throw. They are apart from errors.ts, so that a client without workers does not carry them. */

import { shareClass } from '../copies.ts';
import { checkOptions } from './options.ts';

/** The longest wait that nodes accept. */
const maxWaitMs = 30 * 86_400_000;

/** A handler throws this to get its message again after exactly this wait, instead of the back-off. Without `hold`, it uses a try. */
export class RetryLater extends Error {
  override readonly name: string = 'RetryLater';
  readonly afterMs: number;
  /** Starts no other message of the whole group, or of this tenant, during the wait. Use it when another server has responded with 429. */
  declare readonly hold?: 'group' | 'tenant';

  /** @param options `afterMs` is at most 30 days. A negative one counts as 0, because it often comes from another server's date. */
  constructor(options: {
    readonly afterMs: number;
    readonly hold?: 'group' | 'tenant' | undefined;
    readonly reason?: string;
  }) {
    checkOptions('RetryLater', options, ['afterMs', 'hold', 'reason']);
    const { afterMs, hold, reason = 'the handler asked to retry later' } = options;
    if (typeof afterMs !== 'number' || Number.isNaN(afterMs))
      throw new TypeError(
        `afterMs must be a number, not ${typeof afterMs === 'string' ? `the string "${afterMs}"` : afterMs}`,
      );
    if (afterMs > maxWaitMs)
      throw new RangeError(`RetryLater waits at most 30 days, not ${afterMs} ms. Use a timer or a delayed job instead`);
    if (![undefined, 'group', 'tenant'].includes(hold))
      throw new TypeError(`hold must be 'group' or 'tenant', not ${hold}`);
    super(reason);
    if (hold) Object.assign(this, { hold });
    this.afterMs = Math.max(Math.ceil(afterMs), 0);
  }
}
shareClass(RetryLater, 'RetryLater');

/** A handler throws this to make its message a dead letter at once. */
export class PermanentFailure extends Error {
  override readonly name: string = 'PermanentFailure';
}
shareClass(PermanentFailure, 'PermanentFailure');

/** A workflow's worker throws this to make a failed instance a dead letter. It is not an error of the handler. */
export class InstanceFailed extends PermanentFailure {}
shareClass(InstanceFailed, 'InstanceFailed');
