/** Reads the leader's reply to a request (R92). If the request has repeated a key, the reply is read from the log again. */

import { rangeOfPart } from '../../actors/database/reading/reading.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import type { Edge } from '../edge.ts';
import { HttpError } from '../errors.ts';
import { archiveWaitFor, readWithArchiveWait } from '../load/archiveWait.ts';
import { defaultTimeoutMs } from '../request/query.ts';
import { viewAt } from './views.ts';

const inDoubt = { outcome: 'unknown' } as const;

/** The first message of the reply with this Lamport time, or of the append that has created a stream then. */
export async function firstMessageAt({ node }: Pick<Edge, 'node'>, at: Lamport): Promise<Buffer | HttpError> {
  const view = await viewAt(node, { lamportTime: at + 1, timeoutMs: defaultTimeoutMs });
  if (view instanceof HttpError) return new HttpError(view.code, view.detail, undefined, inDoubt);
  if (at < view.start)
    return new HttpError('KEY_EXPIRED', 'the write was done, but retention has removed its answer', undefined, inDoubt);
  const chunks = await readWithArchiveWait(node.streams, rangeOfPart({ at }), archiveWaitFor(defaultTimeoutMs));
  const message = 'kind' in chunks ? undefined : chunks[0]?.messages[0];
  return (
    message ??
    new HttpError('LOG_NOT_CAUGHT_UP', 'the write was done, but this node cannot read its answer', undefined, inDoubt)
  );
}
