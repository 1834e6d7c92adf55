/** Reads the times that callers give. Not every runtime has Temporal, so its values are recognised by a field. Pure. */
import { asRecord } from '../../protocol/unknown.ts';
import type { Time } from '../common/types.ts';
import { isDate } from '../runtime/realms.ts';

/** Returns a new `Date` for a date, an instant or a zoned time. Anything else stays as it is, for the nodes to check. */
export function plainTime<Given>(time: Given): Date | Exclude<Given, Exclude<Time, string>> {
  const ms = isDate(time) ? +time : asRecord(time).epochMilliseconds;
  return typeof ms === 'number' ? new Date(ms) : (time as Exclude<Given, Exclude<Time, string>>);
}
