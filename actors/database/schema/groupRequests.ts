/** What a client asks of a consumer group. These travel to the leader like the requests to streams (requests.ts). */

import { type ByteReader, type ByteWriter, readList, writeList } from '../../protocol/formats/bytes.ts';
import {
  formatOfClaimSlots,
  formatOfLimits,
  formatOfReadyTimes,
  formatOfRestoredGroups,
  formatOfSharedLeases,
  formatOfShortcuts,
  formatOfSteps,
  formatOfStreams,
  formatOfSupervision,
  formatOfTimers,
  formatOfUnstartedJobs,
} from '../../protocol/formats/logFormats.ts';
import { type HoldScope, holdScopes, type Limit, readHoldScope, readLimit, writeLimit } from './groupLimits.ts';
import {
  type GroupId,
  type GroupSettings,
  groupLimits,
  type Point,
  type Position,
  type ReadyTime,
  type Receipt,
  readPoint,
  readReadyTime,
  readReceipt,
  writePoint,
  writeReadyTime,
  writeReceipt,
} from './groupRows.ts';
import {
  given,
  readNumber,
  readOptional,
  readText,
  type StreamId,
  writeNumber,
  writeOptional,
  writeText,
} from './rows.ts';
import type { HeadCodecs } from './steps.ts';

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
/** Without a stream, it pauses or resumes the whole group. `retry` ends a stream's back-off. */
export interface ControlRequest {
  readonly kind: 'control';
  readonly group: GroupId;
  readonly action: (typeof controlActions)[number];
  readonly stream: string | null;
}

/** Replays or discards letters of `dead/GROUP`, which has the id `stream`. Those to replay name the stream that they came from. */
export interface LettersRequest {
  readonly kind: 'takeLetters';
  readonly group: GroupId;
  readonly stream: StreamId;
  readonly letters: readonly (Point & { readonly origin: string | null })[];
}

/** Moves a paused group forward to a position from a backup (R82). */
export interface PlaceRequest
  extends Pick<Position, 'group' | 'stream' | 'offset' | 'count' | 'isPaused' | 'failures' | 'error' | 'isDead'> {
  readonly kind: 'place';
  /** The wall time at which the back-off ends, or 0. Like `error` and `isDead`, it counts only if there are failures. */
  readonly retryAt: number;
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

export type ReceiptRequest = Pacing &
  (
    | AckRequest
    /** With `isAlone`, the worker confirms that it holds nothing else, and begins this lease (R70). */
    | { readonly kind: 'renew'; readonly group: GroupId; readonly receipt: Receipt; readonly isAlone?: boolean }
    /** A renewal whose write goes ahead only if the lease's job is open. It may append to the steps of that job (R158). */
    | { readonly kind: 'renewAndAppend'; readonly group: GroupId; readonly receipt: Receipt }
    /** Ends the lease, and delays its job until the job's stream of steps has `wakeCount` messages (R159). */
    | { readonly kind: 'park'; readonly group: GroupId; readonly receipt: Receipt; readonly wakeCount: number }
    /** Sent by a node that cannot read the lease's messages from the archive. It is not a failure (R67). */
    | { readonly kind: 'postpone'; readonly group: GroupId; readonly receipt: Receipt }
    /** The worker begins this suspect beside other work (R87). */
    | { readonly kind: 'beginSuspect'; readonly group: GroupId; readonly receipt: Receipt }
    /** The worker has no capacity for this suspect, so its stream backs off for `ms` without a failure (R87). */
    | { readonly kind: 'rest'; readonly group: GroupId; readonly receipt: Receipt; readonly ms: number }
    /** Like `ack`, but the next message's handler may still be running, so the lease is revoked instead of ended (R88). */
    | { readonly kind: 'linger'; readonly group: GroupId; readonly receipt: Receipt }
    /** The worker is known to have crashed, so its lease runs out now (R55). Only the host of an embedded node can know that. */
    | { readonly kind: 'expire'; readonly group: GroupId; readonly receipt: Receipt }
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

/** Moves a group past the messages that this write has appended to a stream, if it has handled all earlier ones (R99). */
export interface PassRequest {
  readonly kind: 'pass';
  readonly group: GroupId;
  readonly stream: string;
  /** What the group's worker would have appended: a JSON object, which gets the `offset` of the last message. */
  readonly report: { readonly stream: string; readonly json: string } | null;
}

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
  | PutGroupRequest
  | { readonly kind: 'deleteGroup'; readonly group: GroupId }
  | ClaimRequest
  /** Asks the node at which the claim with this name waits to answer it now. */
  | { readonly kind: 'endWait'; readonly group: GroupId; readonly claim: string }
  /** Notes that a worker with steps works on this queue (R157). */
  | { readonly kind: 'declareSteps'; readonly group: GroupId }
  | ControlRequest
  | LettersRequest
  | PlaceRequest
  /** Gives a ready stream of a paused group the place that it has in a backup (R128). */
  | ({ readonly kind: 'readyTime' } & ReadyTime)
  | ShortcutRequest
  | ReceiptRequest;

/** The log format that the request needs. */
export function formatForGroup(request: GroupRequest): number {
  if (request.kind === 'claim' && request.knowsSteps) return formatOfSteps;
  if (request.kind === 'fail' && request.tries !== undefined) return formatOfSteps;
  if (request.kind === 'renewAndAppend' || request.kind === 'park') return formatOfSteps;
  if (request.kind === 'declareSteps') return formatOfSteps;
  if (request.kind === 'claim' && request.slots !== undefined) return formatOfClaimSlots;
  if (request.kind === 'ack' && request.isUnstarted) return formatOfUnstartedJobs;
  if (request.kind === 'readyTime') return formatOfReadyTimes;
  if (isShortcut(request)) return formatOfShortcuts;
  if (needsFormat8(request)) return formatOfSupervision;
  if (request.kind === 'place') return formatOfRestoredGroups;
  if (hasLimits(request) || hasPacing(request)) return formatOfLimits;
  if (needsFormat7(request)) return formatOfSharedLeases;
  return needsFormat6(request) ? formatOfTimers : formatOfStreams;
}

const hasLimits = (request: GroupRequest): boolean =>
  request.kind === 'putGroup' && !!(request.limit ?? request.tenantLimit);
const hasPacing = (request: GroupRequest): boolean =>
  'receipt' in request && (request.startedMsAgo ?? request.hold) !== undefined;

function needsFormat8(request: GroupRequest): boolean {
  if (request.kind === 'putGroup') return (request.settings.backoffMs ?? 0) > groupLimits.maxWaitMs;
  if (request.kind === 'claim') return request.isSupervised === true;
  if (request.kind === 'fail') return request.thrown !== undefined;
  return ['beginSuspect', 'rest', 'linger', 'expire', 'endWait'].includes(request.kind);
}

function needsFormat7(request: GroupRequest): boolean {
  if (request.kind === 'putGroup') return request.settings.tries === 1;
  if (request.kind === 'claim') return claimTermsOf(request) > 0;
  if (request.kind === 'ack') return request.keepsPlace === true;
  return request.kind === 'renew' && request.isAlone === true;
}

function needsFormat6(request: GroupRequest): boolean {
  if (request.kind === 'putGroup') return request.settings.maxBackoffMs !== null;
  if (request.kind === 'fail') return request.isPermanent === true || typeof request.retryAfterMs === 'number';
  return request.kind === 'control' || request.kind === 'takeLetters';
}

/** A flag at the end of a request is left out unless it is set, so that leaders of older releases can decode the rest. */
function writeLastFlag(out: ByteWriter, isSet: boolean | undefined): void {
  if (isSet) out.bool(true);
}
const readLastFlag = (from: ByteReader): boolean => from.left > 0 && given(from, from.bool());

/** Like `writeLastFlag`, but a pacing may follow. */
function writeFlagAndPacing(out: ByteWriter, isSet: boolean | undefined, request: ReceiptRequest): void {
  if (!hasPacing(request)) return writeLastFlag(out, isSet);
  writePacing(out.bool(isSet === true), request);
}
function writePacing(out: ByteWriter, { startedMsAgo, hold }: Pacing): void {
  writeOptional(out, startedMsAgo ?? null, writeNumber);
  writeOptional(out, hold ?? null, (_, scope) => out.u8(holdScopes.indexOf(scope)));
}
/** A pacing is empty only if a further field follows. */
function readPacing(from: ByteReader): Pacing {
  const startedMsAgo = readOptional(from, readNumber);
  const hold = readOptional(from, readHoldScope);
  if (startedMsAgo === null && hold === null && from.left === 0) from.fail();
  if (startedMsAgo === null) return hold ? { hold } : {};
  return hold ? { startedMsAgo, hold } : { startedMsAgo };
}
const withPacing = <R extends ReceiptRequest>(from: ByteReader, request: R): R =>
  from.left > 0 ? Object.assign(request, readPacing(from)) : request;

/** The last field of formats 5 and 6 is a number that may be missing. If newer fields follow, it is there, and a flag says whether it counts. */
function writeLastNumber(out: ByteWriter, value: number | null, hasMore: boolean): void {
  if (value !== null || hasMore) out.varint(value ?? 0);
  if (hasMore) out.bool(value !== null);
}
function readLastNumber(from: ByteReader): number | null {
  if (from.left === 0) return null;
  const value = from.varint();
  if (from.left === 0) return value;
  const isGiven = from.bool();
  if (from.left === 0 || (!isGiven && value > 0)) from.fail();
  return isGiven ? value : null;
}

function readLimits(from: ByteReader): Pick<PutGroupRequest, 'limit' | 'tenantLimit'> {
  const limit = readOptional(from, readLimit);
  const tenantLimit = readOptional(from, readLimit);
  if (!limit && !tenantLimit) from.fail();
  return { ...(limit && { limit }), ...(tenantLimit && { tenantLimit }) };
}

/** The terms that came with log format 7 share one number. It is 0, and is left out, for a claim that any leader can decode. */
const claimTerms = { isShared: 1, waits: 2, furtherLease: 4 };
const claimTermsOf = ({ isShared, waits, leases = 1 }: ClaimRequest): number =>
  (isShared ? claimTerms.isShared : 0) + (waits ? claimTerms.waits : 0) + (leases - 1) * claimTerms.furtherLease;

function readClaim(from: ByteReader): ClaimRequest {
  const group = from.varint();
  const worker = readText(from);
  const max = from.varint();
  const terms = from.left > 0 ? given(from, from.varint()) : 0;
  const leases = 1 + Math.floor(terms / claimTerms.furtherLease);
  if (leases > groupLimits.claimLeases) from.fail();
  const isShared = (terms & claimTerms.isShared) > 0;
  const waits = (terms & claimTerms.waits) > 0;
  const isSupervised = readLastFlag(from);
  const slots = from.left > 0 ? given(from, from.varint()) : 0;
  const knowsSteps = readLastFlag(from);
  if ((isSupervised && !isShared) || (slots && !isSupervised)) from.fail();
  const claim = { kind: 'claim', group, worker, max, isShared, leases, waits } as const;
  return Object.assign(claim, isSupervised && { isSupervised }, slots && { slots }, knowsSteps && { knowsSteps });
}

/** If `tries` follows, an empty text stands for a missing one. */
function readThrownAndTries(from: ByteReader): Pick<Failure, 'thrown' | 'tries'> {
  const thrown = from.text();
  return from.left === 0 ? { thrown } : { ...(thrown && { thrown }), tries: from.varint() };
}

export const groupRequestCodecs: HeadCodecs<GroupRequest> = {
  putGroup: {
    code: 105,
    write: (out, request) => {
      const { name, streams, isFromNow, limit = null, tenantLimit = null } = request;
      const { leaseMs, backoffMs, tries, maxBackoffMs } = request.settings;
      out.text(name).text(streams).bool(isFromNow);
      for (const setting of [leaseMs, backoffMs, tries]) writeOptional(out, setting, writeNumber);
      writeLastNumber(out, maxBackoffMs, hasLimits(request));
      if (hasLimits(request)) for (const each of [limit, tenantLimit]) writeOptional(out, each, writeLimit);
    },
    read: (from) => ({
      kind: 'putGroup',
      name: readText(from),
      streams: readText(from),
      isFromNow: from.bool(),
      settings: {
        leaseMs: readOptional(from, readNumber),
        backoffMs: readOptional(from, readNumber),
        tries: readOptional(from, readNumber),
        maxBackoffMs: readLastNumber(from),
      },
      ...(from.left > 0 && readLimits(from)),
    }),
  },
  deleteGroup: {
    code: 106,
    write: (out, { group }) => out.varint(group),
    read: (from) => ({ kind: 'deleteGroup', group: from.varint() }),
  },
  claim: {
    code: 107,
    write: (out, request) => {
      const { isSupervised = false, slots, knowsSteps } = request;
      const terms = claimTermsOf(request);
      out.varint(request.group).text(request.worker).varint(request.max);
      if (terms > 0 || knowsSteps) out.varint(terms);
      if (isSupervised || knowsSteps) out.bool(isSupervised);
      if (slots !== undefined || knowsSteps) out.varint(slots ?? 0);
      writeLastFlag(out, knowsSteps);
    },
    read: readClaim,
  },
  ack: {
    code: 108,
    write: (out, request) => {
      writeReceipt(out.varint(request.group), request.receipt);
      if (!request.isUnstarted) return writeFlagAndPacing(out, request.keepsPlace, request);
      writePacing(out.bool(request.keepsPlace === true), request);
      out.bool(true);
    },
    read: (from) => {
      const request = withPacing(from, {
        kind: 'ack',
        group: from.varint(),
        receipt: readReceipt(from),
        keepsPlace: readLastFlag(from),
      });
      return readLastFlag(from) ? { ...request, isUnstarted: true } : request;
    },
  },
  renew: {
    code: 109,
    write: (out, request) => {
      writeReceipt(out.varint(request.group), request.receipt);
      writeFlagAndPacing(out, request.isAlone, request);
    },
    read: (from) =>
      withPacing(from, {
        kind: 'renew',
        group: from.varint(),
        receipt: readReceipt(from),
        isAlone: readLastFlag(from),
      }),
  },
  renewAndAppend: {
    code: 132,
    write: (out, request) => {
      writeReceipt(out.varint(request.group), request.receipt);
      if (hasPacing(request)) writePacing(out, request);
    },
    read: (from) => withPacing(from, { kind: 'renewAndAppend', group: from.varint(), receipt: readReceipt(from) }),
  },
  park: {
    code: 133,
    write: (out, request) => {
      writeReceipt(out.varint(request.group).varint(request.wakeCount), request.receipt);
      if (hasPacing(request)) writePacing(out, request);
    },
    read: (from) =>
      withPacing(from, { kind: 'park', group: from.varint(), wakeCount: from.varint(), receipt: readReceipt(from) }),
  },
  fail: {
    code: 110,
    write: (out, request) => {
      writeReceipt(out.varint(request.group), request.receipt);
      writeOptional(out, request.error, writeText);
      const hasMore = hasPacing(request) || request.thrown !== undefined || request.tries !== undefined;
      if (needsFormat6(request) || hasMore) out.bool(request.isPermanent === true);
      writeLastNumber(out, request.retryAfterMs ?? null, hasMore);
      if (hasMore) writePacing(out, request);
      if (request.tries !== undefined) out.text(request.thrown ?? '').varint(request.tries);
      else if (request.thrown !== undefined) out.text(request.thrown);
    },
    read: (from) => ({
      kind: 'fail',
      group: from.varint(),
      receipt: readReceipt(from),
      error: readOptional(from, readText),
      isPermanent: from.left > 0 && given(from, from.bool()),
      retryAfterMs: readLastNumber(from),
      ...(from.left > 0 && readPacing(from)),
      ...(from.left > 0 && readThrownAndTries(from)),
    }),
  },
  postpone: {
    code: 111,
    write: (out, { group, receipt }) => writeReceipt(out.varint(group), receipt),
    read: (from) => ({ kind: 'postpone', group: from.varint(), receipt: readReceipt(from) }),
  },
  control: {
    code: 112,
    write: (out, { group, action, stream }) =>
      writeOptional(out.varint(group).u8(controlActions.indexOf(action)), stream, writeText),
    read: (from) => {
      const [group, action] = [from.varint(), controlActions[from.u8()]];
      if (!action) from.fail();
      return { kind: 'control', group, action: action ?? 'retry', stream: readOptional(from, readText) };
    },
  },
  takeLetters: {
    code: 113,
    write: (out, { group, stream, letters }) =>
      writeList(out.varint(group).varint(stream), letters, (_, letter) => {
        writePoint(out, letter);
        writeOptional(out, letter.origin, writeText);
      }),
    read: (from) => ({
      kind: 'takeLetters',
      group: from.varint(),
      stream: from.varint(),
      letters: readList(from, () => ({ ...readPoint(from), origin: readOptional(from, readText) })),
    }),
  },
  place: {
    code: 114,
    write: (out, request) => {
      writePoint(out.varint(request.group).varint(request.stream), request);
      out.bool(request.isPaused).varint(request.failures).bool(request.isDead).varint(request.retryAt);
      writeOptional(out, request.error, writeText);
    },
    read: (from) => ({
      kind: 'place',
      group: from.varint(),
      stream: from.varint(),
      ...readPoint(from),
      isPaused: from.bool(),
      failures: from.varint(),
      isDead: from.bool(),
      retryAt: from.varint(),
      error: readOptional(from, readText),
    }),
  },
  readyTime: {
    code: 131,
    write: writeReadyTime,
    read: (from) => ({ kind: 'readyTime', ...readReadyTime(from) }),
  },
  declareSteps: {
    code: 134,
    write: (out, { group }) => out.varint(group),
    read: (from) => ({ kind: 'declareSteps', group: from.varint() }),
  },
  beginSuspect: {
    code: 115,
    write: (out, { group, receipt }) => writeReceipt(out.varint(group), receipt),
    read: (from) => ({ kind: 'beginSuspect', group: from.varint(), receipt: readReceipt(from) }),
  },
  rest: {
    code: 116,
    write: (out, { group, receipt, ms }) => writeReceipt(out.varint(group).varint(ms), receipt),
    read: (from) => ({ kind: 'rest', group: from.varint(), ms: from.varint(), receipt: readReceipt(from) }),
  },
  linger: {
    code: 117,
    write: (out, { group, receipt }) => writeReceipt(out.varint(group), receipt),
    read: (from) => ({ kind: 'linger', group: from.varint(), receipt: readReceipt(from) }),
  },
  expire: {
    code: 118,
    write: (out, { group, receipt }) => writeReceipt(out.varint(group), receipt),
    read: (from) => ({ kind: 'expire', group: from.varint(), receipt: readReceipt(from) }),
  },
  endWait: {
    code: 119,
    write: (out, { group, claim }) => out.varint(group).text(claim),
    read: (from) => ({ kind: 'endWait', group: from.varint(), claim: readText(from) }),
  },
  take: {
    code: 127,
    write: (out, { group, stream, worker, isOutOfTurn }) =>
      out.varint(group).text(stream).text(worker).bool(isOutOfTurn),
    read: (from) => ({
      kind: 'take',
      group: from.varint(),
      stream: readText(from),
      worker: readText(from),
      isOutOfTurn: from.bool(),
    }),
  },
  pass: {
    code: 128,
    write: (out, { group, stream, report }) =>
      writeOptional(out.varint(group).text(stream), report, (_, each) => out.text(each.stream).text(each.json)),
    read: (from) => ({
      kind: 'pass',
      group: from.varint(),
      stream: readText(from),
      report: readOptional(from, () => ({ stream: readText(from), json: from.text() })),
    }),
  },
};

export const isGroupRequest = (request: { readonly kind: string }): request is GroupRequest =>
  request.kind in groupRequestCodecs;
