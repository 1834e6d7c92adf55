/** The errors that handlers throw. They are apart from errors.ts, so that a client without workers does not carry them. */
import { shareClass } from '../copies.ts';

/** Cuts a wait to what nodes accept. */
const acceptedWait = (ms: number): number => Math.min(Math.max(Math.ceil(ms), 0), 30 * 86_400_000);

/** A handler throws this to get its message again after exactly this wait, instead of the back-off. Without `hold`, it uses a try. */
export class RetryLater extends Error {
  override readonly name: string = 'RetryLater';
  readonly afterMs: number;
  /** Starts no other message of the whole group, or of this tenant, during the wait. Use it when another server has responded with 429. */
  declare readonly hold?: 'group' | 'tenant';

  /** @param options `afterMs` is cut to the range from 0 to 30 days, because it often comes from another server. */
  constructor({
    afterMs,
    hold,
    reason = 'the handler asked to retry later',
  }: { readonly afterMs: number; readonly hold?: 'group' | 'tenant' | undefined; readonly reason?: string }) {
    if (typeof afterMs !== 'number' || Number.isNaN(afterMs))
      throw new TypeError(
        `afterMs must be a number, not ${typeof afterMs === 'string' ? `the string "${afterMs}"` : afterMs}`,
      );
    if (![undefined, 'group', 'tenant'].includes(hold))
      throw new TypeError(`hold must be 'group' or 'tenant', not ${hold}`);
    super(reason);
    if (hold) Object.assign(this, { hold });
    this.afterMs = acceptedWait(afterMs);
    if (this.afterMs < afterMs) Object.defineProperty(this, 'isCut', { value: true });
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

/** What a worker reports if a handler has asked for a longer wait than it gets. */
export const cutWaitWarning = (thrown: unknown): string | undefined =>
  thrown instanceof RetryLater && 'isCut' in thrown
    ? 'has asked for a wait of more than 30 days with RetryLater, but waits for only 30. Use a timer or a delayed job for longer waits'
    : undefined;
