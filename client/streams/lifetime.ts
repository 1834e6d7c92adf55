/** Sets and changes a stream's settings, and deletes streams by prefix. Only the full client has these calls, and sockets do not carry them. */

import { asRecord, isInteger } from '../../protocol/unknown.ts';
import { hintForSeveral, InvalidAnswer, LogError } from '../common/errors.ts';
import { callOptions, checkOptions, streamSettings } from '../common/options.ts';
import type { ConfigureOptions, DeleteOptions } from '../types.ts';
import type { DeletionBody, DeletionStep, StreamChangeBody } from '../wire.ts';
import { confirmed, forJson, jsonType, pathOf, type StreamSource, write } from './calls.ts';

function configureStream(source: StreamSource, name: string, options: ConfigureOptions): Promise<void> {
  const path = pathOf(name);
  const { keep, ttlSeconds, tenant, priority } = checkOptions('configure', options, [
    ...streamSettings,
    ...callOptions,
  ]);
  const body = JSON.stringify({ keep, ttl_seconds: forJson(ttlSeconds), tenant, priority } satisfies StreamChangeBody);
  return write(source, options, {
    overHttp: true,
    call: (tryMs) => ({ path: `${path}?timeout=${tryMs}`, method: 'PATCH', headers: jsonType, body }),
    read: confirmed,
  });
}

/** Creates a kept JSON stream that has no messages yet. A repeat changes nothing. */
export function createExpiring(source: StreamSource, name: string, ttlSeconds: number): Promise<void> {
  const headers = { ...jsonType, 'Stream-Keep': 'true', 'Stream-TTL': `${ttlSeconds}` };
  return write(
    source,
    {},
    {
      overHttp: true,
      call: (tryMs) => ({ path: `${pathOf(name)}?timeout=${tryMs}`, method: 'PUT', headers, body: '' }),
      read: async ({ response }) => {
        if (response.status !== 200 && response.status !== 201) throw new InvalidAnswer();
      },
    },
  );
}

async function deleteStreams(sourceNow: () => StreamSource, options: DeleteOptions): Promise<number> {
  checkOptions('deleteStreams', options, ['prefix', 'idleMs', 'dryRun', 'progress', ...callOptions]);
  const { prefix, dryRun, timeoutMs = sourceNow().timeoutMs } = options;
  // An idle time that is present but undefined is a mistake, and must not choose every stream. The node refuses it as null.
  const fields: DeletionBody = {
    prefix,
    dry_run: dryRun,
    ...('idleMs' in options && { idle_ms: options.idleMs ?? null }),
  };
  const step = async (from: string) =>
    write(sourceNow(), options, {
      firstTryMs: timeoutMs / 2,
      overHttp: true,
      call: (tryMs) => ({
        path: `/v1/delete?timeout=${tryMs}`,
        headers: jsonType,
        body: JSON.stringify({ ...fields, from }),
      }),
      read: async ({ response }): Promise<DeletionStep> => {
        const { streams, next } = asRecord(await response.json());
        if (isInteger(streams) && (next === null || (typeof next === 'string' && next > from)))
          return { streams, next };
        throw new InvalidAnswer();
      },
    });
  let count = 0;
  for (let from: string | null = ''; from !== null;) {
    const { streams, next }: DeletionStep = await step(from).catch((error: LogError) => {
      if (!dryRun && count === 0) throw error;
      throw new LogError(error.code, error.message, {
        ...error,
        cause: error.cause,
        outcome: dryRun ? 'not_done' : 'unknown',
        hint: error.hint && !dryRun ? hintForSeveral(error.hint) : error.hint,
      });
    });
    count += streams;
    from = next;
    options.progress?.(count);
  }
  return count;
}

export const lifetime = { configureStream, deleteStreams };
