/** What the parts of the library that are built on `consume()` need beyond its public types. */
import type { LogError } from '../errors.ts';
import type { Append, Delivery } from '../types.ts';
import type { Lease } from './groupCalls.ts';

/** A delivery has its job under this key. */
export const jobKey = Symbol();
export const fallbackKey = Symbol();

/** Whether the message has crashed its workers, and now runs alone (R70). */
export const isSuspect = (delivery: Delivery<unknown>): boolean =>
  (Reflect.get(delivery, jobKey) as { readonly lease: Lease }).lease.alone === true;

export type Fallback = (refusal: LogError) => readonly Append[];

/**
 * Results that are replaced if the node refuses them, instead of failing the message. So the handler need not run again.
 * The lease must have only one message.
 */
export const withFallback = (results: Append[], fallback: Fallback): readonly Append[] =>
  Object.assign(results, { [fallbackKey]: fallback });
