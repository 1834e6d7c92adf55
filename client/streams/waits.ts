/** Bounds a wait that follows a stream until some worker has done its part. */

import { errorCode } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { whenAborted } from '../runtime/waiting.ts';
import type { CallOptions } from '../types.ts';

/** `wait` gets options whose signal also aborts at the timeout. By default there is none. */
export async function waitUntilFinished<R>(
  runtime: Runtime,
  stream: string,
  { signal, timeoutMs = Infinity }: CallOptions,
  wait: (options: CallOptions) => Promise<R>,
): Promise<R> {
  const ended = timeoutMs < 2 ** 31 ? new AbortController() : undefined;
  const cancelTimer = ended && runtime.setTimer(timeoutMs, () => ended.abort(), true);
  const unsubscribe = ended && whenAborted(signal, () => ended.abort(signal?.reason));
  try {
    const stop = ended?.signal ?? signal;
    return await wait({ ...(stop && { signal: stop }), timeoutMs: Infinity });
  } catch (error) {
    if (errorCode(error) !== 'ABORTED' || signal?.aborted) throw error;
    throw new LogError('TIMEOUT', `${stream} has not finished within ${timeoutMs} ms; is a worker running?`, {
      stream,
    });
  } finally {
    cancelTimer?.();
    unsubscribe?.();
  }
}
