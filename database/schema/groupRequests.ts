/** What a client asks of a consumer group. These travel to the leader like the requests to streams (requests.ts). */

import {
  bool,
  type KindsOf,
  kinds,
  list,
  nullable,
  oneOf,
  struct,
  text,
  type ValueOf,
  varint,
} from '../../protocol/formats/layouts.ts';
import type { HoldScope, Limit } from './groupLimits.ts';
import type { GroupId, GroupSettings, Receipt } from './groupRows.ts';
import { pointFields, readyTimeFields, receiptLayout } from './groupRows.ts';
import { shortText } from './rows.ts';

/** Creates a group or updates it. A setting that is null keeps its value, or gets its default. */
export interface PutGroupRequest {
  readonly kind: 'putGroup';
  readonly name: string;
  readonly streams: string;
  readonly isFromNow: boolean;
  readonly settings: { readonly [Name in keyof GroupSettings]: number | null };
  /** Each replaces the whole limit, if it is given. */
  readonly limit?: Limit | undefined;
  readonly tenantLimit?: Limit | undefined;
  /** The `settingBits` of those that a worker's code determines. If it omits one that a worker has set, that gets its default again. */
  readonly managed?: number;
}

export interface ClaimRequest {
  readonly kind: 'claim';
  readonly group: GroupId;
  readonly worker: string;
  readonly max: number;
  /** The worker may hold the lease beside others, or may not begin it at once (R70). */
  readonly isShared?: boolean;
  /** The leases are shared, and the worker follows R87 and R88. */
  readonly isSupervised?: boolean;
  /** The most leases to grant, each on a stream of its own. Default: 1. */
  readonly leases?: number;
  /** While no stream is ready, the leader holds the claim instead of refusing it (R80). */
  readonly waits?: boolean;
  /** How many leases the worker can run at once (R123). Only a supervised claim has this. */
  readonly slots?: number | undefined;
  /** The worker can run jobs that have stored steps (R162). */
  readonly knowsSteps?: boolean;
}

export interface Failure {
  readonly error: string | null;
  /** Replaces the group's back-off. */
  readonly retryAfterMs?: number | null;
  /** Makes the message a dead letter at once. */
  readonly isPermanent?: boolean;
  /** What a job's handler has thrown, as JSON. */
  readonly thrown?: string | undefined;
  /** The step that has failed has this many tries, instead of the queue's (R158). */
  readonly tries?: number | undefined;
}

export const controlActions = ['pause', 'resume', 'retry'] as const;

/** Changes the settings of one tenant. What is undefined stays, and a limit that is null returns the tenant to `tenantLimit`. */
export interface TenantRequest {
  readonly kind: 'changeTenant';
  readonly group: GroupId;
  readonly tenant: string;
  readonly limit: Limit | null | undefined;
  readonly isPaused: boolean | undefined;
}

/** What a worker reports to a group that has limits (R84). */
export interface Pacing {
  /** The last message that the request is about began this long ago. In `renew`, that is the last message of the lease. */
  readonly startedMsAgo?: number | undefined;
  /** In `fail`, this grants no leases for `retryAfterMs`, instead of counting a failure. */
  readonly hold?: HoldScope | undefined;
}

interface AckRequest {
  readonly kind: 'ack';
  readonly group: GroupId;
  readonly receipt: Receipt;
  /** Releases the lease, and the stream returns to its place in the ready queue (R72). */
  readonly keepsPlace?: boolean;
  /** No handler has begun under this lease (R124). */
  readonly isUnstarted?: boolean;
}

const ofLease = { group: varint, receipt: receiptLayout };

export const declaredReceiptRequests = kinds({
  /** Sent by a node that cannot read the lease's messages from the archive. It is not a failure (R67). */
  postpone: { code: 111, fields: ofLease },
  /** The worker begins this suspect beside other work (R87). */
  beginSuspect: { code: 115, fields: ofLease },
  /** The worker has no capacity for this suspect, so its stream backs off for `ms` without a failure (R87). */
  rest: { code: 116, fields: { group: varint, ms: varint, receipt: receiptLayout } },
  /** Like `ack`, but the next message's handler may still be running, so the lease is revoked instead of ended (R88). */
  linger: { code: 117, fields: ofLease },
  /** The worker is known to have crashed, so its lease runs out now (R55). Only the host of an embedded node can know that. */
  expire: { code: 118, fields: ofLease },
});

export type ReceiptRequest = Pacing &
  (
    | AckRequest
    /** With `isAlone`, the worker confirms that it holds nothing else, and begins this lease (R70). */
    | { readonly kind: 'renew'; readonly group: GroupId; readonly receipt: Receipt; readonly isAlone?: boolean }
    /** A renewal whose write goes ahead only if the lease's job is open. It may append to the steps of that job (R158). */
    | { readonly kind: 'renewAndAppend'; readonly group: GroupId; readonly receipt: Receipt }
    /** Ends the lease, and delays its job until the job's stream of steps has `wakeCount` messages (R159). */
    | { readonly kind: 'park'; readonly group: GroupId; readonly receipt: Receipt; readonly wakeCount: number }
    | KindsOf<typeof declaredReceiptRequests>
    | ({ readonly kind: 'fail'; readonly group: GroupId; readonly receipt: Receipt } & Failure)
  );

/** Asks for a supervised lease on a stream that this write has created with one message (R98). */
export interface TakeRequest {
  readonly kind: 'take';
  readonly group: GroupId;
  readonly stream: string;
  readonly worker: string;
  /** Whether it may overtake the streams that are ready. A job never does. */
  readonly isOutOfTurn: boolean;
}

export const declaredRequests = kinds({
  deleteGroup: { code: 106, fields: { group: varint } },
  /** Without a stream, it pauses or resumes the whole group. `retry` ends a stream's back-off. */
  control: { code: 112, fields: { group: varint, action: oneOf(controlActions), stream: nullable(shortText) } },
  /** Replays or discards letters of `dead/GROUP`, which has the id `stream`. Those to replay name the stream that they came from. */
  takeLetters: {
    code: 113,
    fields: { group: varint, stream: varint, letters: list(struct({ ...pointFields, origin: nullable(shortText) })) },
  },
  /** Moves a paused group forward to a position from a backup (R82). */
  place: {
    code: 114,
    fields: {
      group: varint,
      stream: varint,
      ...pointFields,
      isPaused: bool,
      failures: varint,
      isDead: bool,
      /** The wall time at which the back-off ends, or 0. Like `error` and `isDead`, it counts only if there are failures. */
      retryAt: varint,
      error: nullable(shortText),
    },
  },
  /** Asks the node at which the claim with this name waits to answer it now. */
  endWait: { code: 119, fields: { group: varint, claim: shortText } },
  /**
   * Moves a group past the messages that this write has appended to a stream, if it has handled all earlier ones (R99). The report is
   * what the group's worker would have appended: a JSON object, which gets the `offset` of the last message.
   */
  pass: {
    code: 128,
    fields: { group: varint, stream: shortText, report: nullable(struct({ stream: shortText, json: text() })) },
  },
  /** Gives a ready stream of a paused group the place that it has in a backup (R128). */
  readyTime: { code: 131, fields: readyTimeFields },
  /** Notes that a worker with steps works on this queue (R157). */
  declareSteps: { code: 134, fields: { group: varint } },
});
export type ControlRequest = ValueOf<typeof declaredRequests.control>;
export type LettersRequest = ValueOf<typeof declaredRequests.takeLetters>;
export type PlaceRequest = ValueOf<typeof declaredRequests.place>;
export type PassRequest = ValueOf<typeof declaredRequests.pass>;

/** These come after all other requests of their write. */
export type ShortcutRequest = TakeRequest | PassRequest;
export const isShortcut = (request: { readonly kind: string }): request is ShortcutRequest =>
  request.kind === 'take' || request.kind === 'pass';

/** The number of a write's steps before its shortcuts. */
export const countBeforeShortcuts = (steps: readonly { readonly head: { readonly kind: string } }[]): number =>
  Math.max(
    0,
    steps.findLastIndex(({ head }) => !isShortcut(head)),
  ) + 1;

/** A request names an existing group by its id, because the caller's rights were checked against that group's streams. */
export type GroupRequest =
  PutGroupRequest | ClaimRequest | TakeRequest | TenantRequest | ReceiptRequest | KindsOf<typeof declaredRequests>;

export const hasLimits = (request: GroupRequest): boolean =>
  request.kind === 'putGroup' && !!(request.limit ?? request.tenantLimit);
export const hasPacing = (request: GroupRequest): boolean =>
  'receipt' in request && (request.startedMsAgo ?? request.hold) !== undefined;

/** These terms of a claim share one number, which is left out if it is 0. */
export const claimTerms = { isShared: 1, waits: 2, furtherLease: 4 };
export const claimTermsOf = ({ isShared, waits, leases = 1 }: ClaimRequest): number =>
  (isShared ? claimTerms.isShared : 0) + (waits ? claimTerms.waits : 0) + (leases - 1) * claimTerms.furtherLease;
