/** What the parts of the library that are built on `consume()` need beyond its public types. */
import type { LogError } from '../errors.ts';
import type { Append, Delivery } from '../types.ts';
import type { Lease } from './groupCalls.ts';

/** A delivery has its job under this key. */
export const jobKey = Symbol();
export const settlingKey = Symbol();
/** A worker with this option gets one message in each lease, but unlike one with `max: 1` it claims ahead. It needs log format 7. */
export const singleKey = Symbol();

const leaseOf = (delivery: Delivery<unknown>): Lease => Reflect.get(delivery, jobKey).lease;

/** Whether the message has crashed its workers, and now runs alone (R70). */
export const isSuspect = (delivery: Delivery<unknown>): boolean => leaseOf(delivery).alone === true;
export const isFirstOfLease = (delivery: Delivery<unknown>): boolean =>
  leaseOf(delivery).messages[0]?.offset === delivery.offset;

/** Call this at once in a handler whose real work starts later. The group's rate counts the start from the call of the result (R84). */
export const delayStart = (delivery: Delivery<unknown>): (() => void) => Reflect.get(delivery, jobKey).delayStart();

export const confirmLease = (delivery: Delivery<unknown>): Promise<boolean> => Reflect.get(delivery, jobKey).confirm();
export const giveBack = (delivery: Delivery<unknown>): void => Reflect.get(delivery, jobKey).giveBack();

/** What happens when a handler's results are written. No other message of the lease may have results. */
export interface Settling {
  /** Whether `refused` also hears of an append with `ifNew` whose stream exists. Otherwise the worker leaves that out itself. */
  readonly handlesKnownStreams?: true;
  /** Gets the new tail of each stream. */
  written?(offsets: readonly string[]): void;
  /**
   * Returns other results, if the node refuses these. So the message does not fail, and the handler need not run again.
   * Null gives the message back.
   */
  refused(refusal: LogError): readonly Append[] | null;
}

export const withSettling = (results: Append[], settling: Settling): readonly Append[] =>
  Object.assign(results, { [settlingKey]: settling });
