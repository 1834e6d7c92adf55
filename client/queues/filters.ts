/** Checks the filters of the calls on many jobs. A mistake in one must never choose more jobs than were meant. Pure. */

import { choicesFor, shownStates } from '../../database/schema/jobNames.ts';
import { checkOptions } from '../common/options.ts';
import { checkKey } from './checks.ts';
import type { JobFilter } from './types.ts';

export function checkFilter(call: 'jobs' | 'retry' | 'cancel', filter: JobFilter & { readonly ids?: unknown }): void {
  const isAction = call !== 'jobs';
  if (isAction && (typeof filter !== 'object' || Array.isArray(filter) || Object.keys(filter ?? {}).length === 0))
    throw new TypeError(`${call} needs a filter with state, tenant, error or ids`);
  checkOptions(`the filter of ${call}`, filter, ['state', 'tenant', 'error', ...(isAction ? ['ids'] : [])]);
  const states: readonly unknown[] = isAction ? choicesFor(call) : shownStates;
  if ('state' in filter && !states.includes(filter.state))
    throw new TypeError(`the state for ${call} must be one of ${states.join(', ')}, not ${filter.state}`);
  if ('tenant' in filter) checkKey('tenant', filter.tenant);
  if ('error' in filter) checkKey('error', filter.error);
  if (!('ids' in filter)) return;
  if (!Array.isArray(filter.ids)) throw new TypeError('ids must be an array');
  for (const id of filter.ids) checkKey('each id', id);
}
