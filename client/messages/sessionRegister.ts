/**
 * The register of the sessions that `appendFrom` has begun. Nodes forget idempotency keys after a while, and then cannot tell a
 * second run from a first. The register can: it gives the time of the first run, by which nodes know whether they still have its keys.
 */
import { type LogError, withOutcome } from '../common/errors.ts';
import { appendAll, hashOf, type StreamSource } from '../streams/calls.ts';
import { readStream } from '../streams/reader.ts';
import type { CallOptions } from '../types.ts';

/** The register is spread over this many kept streams, so that a lookup reads only a small part of it. */
const parts = 64;

/** Adds a new session. Resolves with the time of the session's first run, or with undefined if there can be no register. */
export async function register(
  source: StreamSource,
  session: string,
  options: CallOptions,
): Promise<{ readonly since: number; readonly isNew: boolean } | undefined> {
  const stream = `_sessions/${hashOf(session) % parts}`;
  const timeOf = (offset = ''): number => Number.parseInt(offset, 10);
  try {
    try {
      for await (const { offset, value } of readStream(source, stream, options, false))
        if (value === session) return { since: timeOf(offset), isNew: false };
    } catch (error) {
      if ((error as LogError).code !== 'STREAM_NOT_FOUND') throw error;
    }
    const [offset] = await appendAll(source, [{ stream, values: [session], keep: true }], options);
    return { since: timeOf(offset), isNew: true };
  } catch (error) {
    const { code, message, proxyStatus = 0 } = error as LogError;
    // A token or a proxy may allow plain messages, but no streams.
    if (!/^(RIGHT_MISSING|TOKEN_|REDIRECTED|STREAM_|OFFSET_)/.test(code) && !(proxyStatus >= 400 && proxyStatus < 500))
      throw withOutcome(error as LogError, 'not_done');
    source.nodes.notice(`running the session ${session} again is safe only for ten minutes: ${message}`, error);
    return undefined;
  }
}
