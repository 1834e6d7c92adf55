/** Parses a stream's `tenant` and `priority`. Pure. */
import { maxTenantBytes, type Routing, worstPriority } from '../../database/schema/rows.ts';

/** Returns the fields that are given, undefined if there are none, or what is wrong with them. */
export function routingOf(tenant: unknown, priority: unknown): Routing | undefined | string {
  if (tenant === undefined && priority === undefined) return undefined;
  const isTenant =
    typeof tenant === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(tenant) && Buffer.byteLength(tenant) <= maxTenantBytes;
  if (tenant !== undefined && !isTenant)
    return `"tenant" must be a string of 1 to ${maxTenantBytes} bytes, without control characters`;
  const isPriority =
    typeof priority === 'number' && Number.isInteger(priority) && priority >= 1 && priority <= worstPriority;
  if (priority !== undefined && !isPriority)
    return `"priority" must be an integer from 1, which goes first, to ${worstPriority}`;
  return { ...(isTenant && { tenant }), ...(isPriority && { priority }) };
}
