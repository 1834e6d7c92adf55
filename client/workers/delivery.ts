/** Builds what a handler gets for one message of a lease. */
import { PermanentFailure } from '../common/handlerErrors.ts';
import { envelopeOf } from '../streams/envelope.ts';
import type { Delivery } from '../types.ts';
import { exact } from '../values/exact.ts';
import type { Lease, LeasedMessage } from '../wire.ts';
import { reasonOf } from './reasons.ts';

interface Holder {
  readonly lease: Lease;
  readonly signal: AbortSignal;
}

const holderKey = Symbol();

/** All deliveries share this getter. V8 would keep a getter of their own, and with it the whole lease, until a full collection. */
const signalProperty = {
  enumerable: true,
  configurable: true,
  get(this: { readonly [holderKey]: Holder }): AbortSignal {
    return this[holderKey].signal;
  },
};

export function deliveryOf(message: LeasedMessage, holder: Holder): Delivery<unknown> {
  const { lease, failures, replayed = false, tenant } = holder.lease;
  const delivery = Object.assign(
    envelopeOf<unknown>(message),
    { lease, failures, replayed },
    tenant !== undefined && { tenant },
  );
  Object.defineProperty(delivery, holderKey, { value: holder });
  return Object.defineProperty(delivery, 'signal', signalProperty) as Delivery<unknown>;
}

/** No other try could read the value either. */
export function checkExact(value: unknown, subject?: string): void {
  try {
    exact(value, subject);
  } catch (error) {
    throw new PermanentFailure(reasonOf(error));
  }
}
