/** Builds the appends that add a job or set a schedule. Pure. */

import { ownTimer } from '../../../database/schema/jobNames.ts';
import { maxTimerBytes, maxUniqueBytes } from '../../common/limits.ts';
import { byteLength } from '../../messages/write.ts';
import { forJson } from '../../streams/calls.ts';
import type { Append, Due, Schedule } from '../../types.ts';
import { plainTime } from '../../values/times.ts';
import { checkedHeaders, checkKey } from '../checks.ts';
import { type JobMessage, type Layout, scheduleTtlSeconds, type WakeMessage } from '../layout.ts';
import type { JobOptions, JobSettings, PreparedJob } from '../types.ts';

export const defaultPriority = 3;

/** A job without an id of the caller's cannot be known, so its append needs no condition. */
export function jobAppend(layout: Layout, value: unknown, options: JobOptions, newId: () => string): PreparedJob {
  const { id = newId(), sequence, headers, tenant, priority, afterMs } = options;
  const at = plainTime(options.at);
  checkKey('id', id);
  if (sequence !== undefined) checkKey('sequence', sequence);
  if (at !== undefined && afterMs !== undefined) throw new TypeError('a job can have at or afterMs, not both');
  const unique = uniqueOf(options);
  const job: JobMessage = {
    value,
    headers: checkedHeaders(headers),
    id: sequence && id,
    sequence,
    // The nodes refuse an invalid time, with the same error on every route.
    at: at instanceof Date && Number.isNaN(+at) ? `${at}` : at,
    after_ms: forJson(afterMs) as number | undefined,
    unique: options.unique,
  };
  const stream = layout.streamOf(id);
  const record = {
    id,
    stream,
    values: [job],
    keep: true,
    tenant,
    priority,
    ifNew: options.id !== undefined,
    ...unique,
  };
  if (at === undefined && afterMs === undefined)
    return sequence ? { ...record, finish: {}, also: [copyOf(layout, id, job, options)] } : record;

  const wake: WakeMessage = { wake: true, id: job.id, priority };
  const timer = { ...({ at, afterMs } as Due), value: byteLength(JSON.stringify(job)) <= maxTimerBytes ? job : wake };
  if (!sequence) return { ...record, finish: {}, timers: { [ownTimer]: timer } };
  const timers = { [stream.slice(layout.prefix.length)]: timer };
  return { ...record, finish: {}, also: [{ ...copyOf(layout, id, job, options), values: [], timers }] };
}

function uniqueOf({ id, unique: key, replace = false }: JobOptions): Pick<Append, 'unique'> | undefined {
  if (typeof replace !== 'boolean') throw new TypeError('replace must be true or false');
  if (key === undefined && !replace) return undefined;
  checkKey(replace ? 'with replace, unique' : 'unique', key);
  if (byteLength(key) > maxUniqueBytes) throw new TypeError(`unique has at most ${maxUniqueBytes} bytes`);
  if (id !== undefined) throw new TypeError('a job can have id or unique, not both');
  return { unique: { key, replace } };
}

/** Appends the copy of a job that a worker gets. */
function copyOf(layout: Layout, id: string, job: JobMessage, { tenant, priority }: JobSettings): Append {
  const stream = job.sequence ? layout.streamOf(job.sequence, 'sequences') : layout.streamOf(id);
  return { stream, values: [job], keep: true, tenant, priority };
}

export function scheduleAppend(layout: Layout, name: string, value: unknown, options: Schedule & JobSettings): Append {
  // Without a priority, the stream would keep that of the schedule's last version.
  const { headers, tenant, priority = defaultPriority, cron, everyMs } = options;
  checkKey('the name of a schedule', name);
  if ((cron ?? everyMs) === undefined) throw new TypeError('a schedule needs cron or everyMs');
  const job: JobMessage = { value, headers: checkedHeaders(headers) };
  return {
    stream: layout.streamOf(name, 'schedules'),
    timers: { [ownTimer]: { ...options, value: job } },
    keep: true,
    ttlSeconds: scheduleTtlSeconds,
    tenant,
    priority,
  };
}
