/**
 * Lamport tokens give clients causal consistency across nodes. A token is the Lamport time that the client has already seen. A
 * node serves the client once it has committed up to that time, and refuses a token that is implausibly far ahead. A token
 * never advances the clock (PROTOCOL §8).
 */

import { type Lamport, lamportGuard } from '../../protocol/epoch.ts';
import { errorKind, type RequestError } from '../facade.ts';

const retryAfterMs = 200;

const detailOf = (token: Lamport, commitLamport: Lamport): string =>
  `Lamport-Time ${token}, this node has ${commitLamport}`;

export function absurdToken(token: Lamport, commitLamport: Lamport): RequestError | null {
  if (token <= commitLamport + lamportGuard) return null;
  const detail = detailOf(token, commitLamport);
  return { kind: errorKind, code: 'LAMPORT_TIME_ABSURD', outcome: 'not_done', detail };
}

export function notCaughtUp(token: Lamport, commitLamport: Lamport): RequestError {
  // A linearizable read may have its token already, and wait for the leader's commit.
  const detail = token > commitLamport ? detailOf(token, commitLamport) : 'this node is behind the leader';
  return { kind: errorKind, code: 'LOG_NOT_CAUGHT_UP', outcome: 'not_done', detail, retryAfterMs };
}
