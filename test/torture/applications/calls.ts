/** The library calls that the job queue and the bank have in common. */
import { connect, type Envelope, LogError } from '../../../client/node.ts';
import { now, type Target } from '../../support/loadClient.ts';
import { isTrouble } from '../libraryUser.ts';
import type { Recorder } from '../recorder.ts';
import type { Sent } from './records.ts';

export const urlsOf = (targets: readonly Target[]): string[] => targets.map(({ port }) => `http://127.0.0.1:${port}`);

/** A transfer is refused if it would overdraw, and may lose races until its time is up. */
const transferCodes = ['EVENT_REFUSED', 'OFFSET_CONFLICT'];

/** Makes a write, records it as a call, and returns its outcome with the error code, if any. */
export async function recorded(
  recorder: Recorder,
  { kind, id, timeoutMs }: { readonly kind: 'job' | 'transfer'; readonly id: string; readonly timeoutMs: number },
  write: (options: { readonly timeoutMs: number }) => Promise<unknown>,
): Promise<Sent & { readonly code?: string }> {
  const beganAt = now();
  try {
    await write({ timeoutMs });
    recorder.call(kind, 0, beganAt, 'acknowledged', '', timeoutMs);
    return { id, outcome: 'done', endedAt: now() };
  } catch (thrown) {
    if (!(thrown instanceof LogError)) throw thrown;
    const { code, outcome = 'not_done' } = thrown;
    if (!isTrouble(code) && !(kind === 'transfer' && transferCodes.includes(code)))
      recorder.complain(`${id} got the unexpected error ${code}: ${thrown}`);
    recorder.call(kind, 0, beganAt, outcome === 'not_done' ? 'refused' : 'unknown', code, timeoutMs);
    return { id, outcome, endedAt: now(), code };
  }
}

/** Reads all messages of a prefix at one node. */
export async function readAt<V>(target: Target, prefix: string): Promise<Envelope<V>[]> {
  const log = connect(urlsOf([target]));
  const messages: Envelope<V>[] = [];
  try {
    for await (const message of log.stream<V>(prefix).read()) messages.push(message);
  } finally {
    await log.close();
  }
  return messages;
}
