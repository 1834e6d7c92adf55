/** Reads the leader's reply to a request (R92). If the request has repeated a key, the reply is read from the log again. */

import { HttpError } from '../../api/errors.ts';
import { defaultTimeoutMs } from '../../api/parsing/query.ts';
import { rangeOfPart } from '../../database/reading/reading.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import type { Edge } from '../edge.ts';
import { archiveWaitFor, readWithArchiveWait } from '../load/archiveWait.ts';
import type { Result } from './calls.ts';
import { viewAt } from './views.ts';

const inDoubt = { outcome: 'unknown' } as const;
const removed = (by: string): HttpError =>
  new HttpError('KEY_EXPIRED', `the write was done, but ${by} has removed its answer`, undefined, inDoubt);
const unreadable = (): HttpError =>
  new HttpError('LOG_NOT_CAUGHT_UP', 'the write was done, but this node cannot read its answer', undefined, inDoubt);

/** The reply to a write that consists of one request. */
export async function replyTo(edge: Pick<Edge, 'node'>, { steps, at, key }: Result): Promise<Buffer | HttpError> {
  return steps?.[0]?.messages[0] ?? (await firstMessageAt(edge, at, key)) ?? unreadable();
}

/**
 * The first message of the reply with this Lamport time, or of the append that has created a stream then. A reply stays as long as
 * its write's key (R138). So null means that it was an append, whose message has been deleted and compacted.
 */
export async function firstMessageAt(
  { node }: Pick<Edge, 'node'>,
  at: Lamport,
  key = '',
): Promise<Buffer | null | HttpError> {
  const view = await viewAt(node, { lamportTime: at + 1, timeoutMs: defaultTimeoutMs });
  if (view instanceof HttpError) return new HttpError(view.code, view.detail, undefined, inDoubt);
  if (at < view.start) return removed('retention');
  const chunks = await readWithArchiveWait(node.streams, rangeOfPart({ at }), archiveWaitFor(defaultTimeoutMs));
  if ('kind' in chunks) return unreadable();
  const message = chunks[0]?.messages[0];
  if (message) return message;
  // A trim or the key's floor may have passed the write since the leader found its key.
  const now = node.streams.view();
  if (now.kind !== 'view') return unreadable();
  if (at < now.start) return removed('retention');
  return at <= now.keyFloorFor(key) ? removed('compaction') : null;
}
