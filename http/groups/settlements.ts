/** Turns the bodies of `ack`, `fail` and `renew` into typed requests. Each function throws an `HttpError` for invalid appends. Pure. */

import { orThrow } from '../../api/errors.ts';
import type * as api from '../../api/leases.ts';
import type { ValueOf } from '../../api/schema/fields.ts';
import type { ReceiptRequest } from '../../database/schema/groupRequests.ts';
import type { GroupId, Receipt } from '../../database/schema/groupRows.ts';
import { shortened } from '../../database/schema/limits.ts';
import { type Appends, appendsOf } from '../streams/appends.ts';
import { thrownOf } from './thrown.ts';

/** What a worker asks for with a receipt. */
export interface Settlement {
  /** The group's id is known only later, and changes if the group is created again meanwhile. */
  requestTo(group: GroupId): ReceiptRequest;
  /** Completes the lease's job. The result is JSON. */
  readonly outcome?: { readonly result: string | undefined } | undefined;
  readonly appends: Appends;
  /** The response to a renewal reports on its appends. That to a job's progress does not. */
  readonly reportsAppends?: true;
}

/** A body in which every field but the receipt may be left out. */
type Given<F> = Partial<ValueOf<F>> & { readonly receipt: Receipt };

const noAppends: Appends = [];
const appendsIn = (list: readonly string[] | undefined, otherOperations: number): Appends =>
  list?.length ? orThrow(appendsOf(list, { otherOperations })) : noAppends;

export const renewalWith = (receipt: Receipt, appends: Appends, startedMsAgo?: number): Settlement => ({
  requestTo: (group) => ({ kind: 'renewAndAppend', group, receipt, startedMsAgo }),
  appends,
  reportsAppends: true,
});

export function renewalOf(body: Given<typeof api.renewal>): Settlement {
  const { receipt, suspect, alone: isAlone = false, started_ms_ago: startedMsAgo } = body;
  const appends = appendsIn(body.appends, 1);
  if (appends.length > 0) return renewalWith(receipt, appends, startedMsAgo);
  return {
    requestTo: (group) =>
      suspect ? { kind: 'beginSuspect', group, receipt } : { kind: 'renew', group, receipt, isAlone, startedMsAgo },
    appends,
  };
}

export function acknowledgementOf(body: Given<typeof api.acknowledgement>): Settlement {
  const { receipt, outcome, linger, rest_ms: ms, keep_place: keepsPlace = false, started_ms_ago: startedMsAgo } = body;
  return {
    requestTo(group) {
      if (linger) return { kind: 'linger', group, receipt };
      if (body.park) return { kind: 'park', group, receipt, wakeCount: body.park, startedMsAgo };
      if (ms) return { kind: 'rest', group, receipt, ms };
      return { kind: 'ack', group, receipt, keepsPlace, startedMsAgo, isUnstarted: body.unstarted === true };
    },
    outcome,
    appends: appendsIn(body.appends, outcome ? 3 : 1),
  };
}

export function failureOf(body: Given<typeof api.failure>): Settlement {
  const failure = {
    receipt: body.receipt,
    error: body.error === undefined ? null : shortened(body.error),
    retryAfterMs: body.retry_after_ms ?? null,
    isPermanent: body.permanent ?? false,
    startedMsAgo: body.started_ms_ago,
    hold: body.hold,
    tries: body.tries,
    thrown: body.thrown && thrownOf(body.thrown),
  };
  return { requestTo: (group) => ({ kind: 'fail', group, ...failure }), appends: appendsIn(body.appends, 1) };
}
