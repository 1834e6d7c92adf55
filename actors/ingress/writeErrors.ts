/** The errors that a client gets when its write failed or has an unknown outcome. */

import type { Lamport, NodeId } from '../../protocol/epoch.ts';
import type { Refusal } from '../../protocol/formats/frames.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { errorKind, type RequestError, type RequestErrorCode } from '../facade.ts';
import { notCaughtUp } from '../runtime/lamportToken.ts';
import type { Pending } from './pending.ts';

export const shortRetryAfterMs = 1000;

const requestError = (
  code: RequestErrorCode,
  outcome: RequestError['outcome'],
  detail: string,
  retryAfterMs?: number,
): RequestError => ({
  kind: errorKind,
  code,
  outcome,
  detail,
  ...(retryAfterMs !== undefined && { retryAfterMs }),
});
export const notDone = (code: RequestErrorCode, detail: string, retryAfterMs?: number): RequestError =>
  requestError(code, 'not_done', detail, retryAfterMs);

export const stopping: RequestError = notDone('STOPPING', 'this node is stopping');
/** No client sees this error: its claim goes on waiting at this node, or ends with nothing. */
export const withdrawn: RequestError = notDone('LEADER_UNREACHABLE', 'the claim no longer waits at the leader');
export const stopped = ({ send }: Pending): RequestError =>
  requestError('STOPPING', send ? 'unknown' : 'not_done', 'this node has stopped');

/** The error for a write that the leader refused. Unless the leader is `certain`, an earlier attempt may be in the log. */
export function refused(reason: Exclude<Refusal, 'notLeader'>, certain: boolean): RequestError {
  const outcome = certain ? 'not_done' : 'unknown';
  switch (reason) {
    case 'overloaded':
      return requestError('OVERLOADED', outcome, 'too many writes are waiting at the leader', shortRetryAfterMs);
    case 'diskFull':
      return requestError('DISK_FULL', outcome, 'too few nodes have disk space: /health shows which disks are full');
    case 'withdrawn':
      return withdrawn;
    case 'keyReused':
      return requestError('KEY_REUSED', outcome, 'this Idempotency-Key was already used with a different body');
    case 'keysFull':
      return requestError(
        'TOO_MANY_KEYS',
        outcome,
        'new keys are arriving too fast to remember each one for ten minutes',
        shortRetryAfterMs,
      );
    case 'keyExpired':
      return requestError(
        'KEY_EXPIRED',
        outcome,
        'the first attempt with this key is too old for its outcome to be known',
      );
  }
}

/** The error for a write that has reached its deadline. */
export function tooLate(
  { send, waitsFor }: Pending,
  leader: NodeId | null,
  commitLamport: Lamport,
  format: number,
): RequestError {
  if (send)
    return requestError(
      'OUTCOME_UNKNOWN',
      'unknown',
      `node ${send.to} was asked to append it and did not answer in time`,
    );
  if (waitsFor > commitLamport) return notCaughtUp(waitsFor, commitLamport);
  if (leader === null) return notDone('NO_LEADER', 'no leader has been elected by a majority', shortRetryAfterMs);
  // Either this node is still copying the log, or its leader runs the previous release, which raises no format by itself.
  if (format < floorFormat)
    return notDone(
      'STARTING',
      `this node's log is still in format ${format}: if it stays there, run "distributed-log upgrade"`,
      shortRetryAfterMs,
    );
  return notDone(
    'LEADER_UNREACHABLE',
    `node ${leader} is the leader but is not accepting the request`,
    shortRetryAfterMs,
  );
}
