/** The options `--tenant` and `--priority`, which `append` and `streams --change` share. */

import { routingOf } from '../../api/mapping/routing.ts';
import { maxTenantBytes, type Routing, worstPriority } from '../../database/schema/rows.ts';
import type { Arguments } from './arguments.ts';

export const routingOptions = ['tenant', 'priority'] as const;

export function routingIn(given: Arguments): Routing {
  const isTenant = { test: (text: string): boolean => typeof routingOf(text, undefined) !== 'string' };
  return {
    tenant: given.matching('tenant', `1 to ${maxTenantBytes} bytes, without control characters`, isTenant),
    priority: given.integer('priority', { min: 1, max: worstPriority }),
  };
}
