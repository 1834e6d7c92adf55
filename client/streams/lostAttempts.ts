/**
 * Finds the outcome of an append that was refused after an earlier attempt got no response.
 *
 * A node checks the key before the conditions, so the lost attempt has not been committed. But it may still be on its way, and a
 * refusal does not use up the key (R45). That matters if the condition can become true again: a stream can be deleted, and a timer can
 * be set. In that case we commit a fence, which is an empty write with the same key. Nodes then refuse the lost attempt.
 *
 * The fence restarts the time for which the stream is kept. There is none for a caller's own key, which must stay usable, nor in a
 * binary stream. The call then fails with the outcome `unknown`, even if it would otherwise have left out a known job, or decided a
 * replica's first event again.
 */
import { type LogError, withOutcome } from '../common/errors.ts';
import type { Append } from '../types.ts';

/** Whether a write's condition failed, but an earlier attempt may still be committed. */
export const mayStillCommit = ({ code, outcome }: LogError): boolean =>
  (code === 'OFFSET_CONFLICT' || code === 'TIMER_NOT_PENDING') && outcome === 'unknown';

/**
 * Commits a fence, and rejects with the refusal and its true outcome. If the lost attempt is committed first, it resolves with the
 * offsets of that. `send` repeats the write, or sends other appends with its key.
 */
export async function fence(
  refusal: LogError,
  key: string,
  send: (others?: Append[]) => Promise<string[]>,
): Promise<string[]> {
  try {
    // The fence cancels a timer that does not exist.
    await send([{ stream: refusal.stream as string, timers: { [key]: null } }]);
  } catch (error) {
    const { code } = error as LogError;
    // Only an open JSON stream can have timers.
    if (code.startsWith('STREAM_')) throw refusal;
    if (code !== 'KEY_REUSED') throw withOutcome(error as LogError, 'unknown');
    // A lost attempt has arrived. If it is committed, a repeat gets its offsets. If it is refused, the key is free again.
    return send().catch((again: LogError) => {
      if (again.code !== refusal.code && again.code !== 'KEY_REUSED') throw withOutcome(again, 'unknown');
      return fence(refusal, key, send);
    });
  }
  throw withOutcome(refusal, 'not_done');
}
