/** The bytes in which a request to a consumer group (groupRequests.ts) travels to the leader. */

import type { ByteReader, ByteWriter } from '../../protocol/formats/bytes.ts';
import { holdScope, limitLayout } from './groupLimits.ts';
import {
  type ClaimRequest,
  claimTerms,
  claimTermsOf,
  declaredReceiptRequests,
  declaredRequests,
  type Failure,
  type GroupRequest,
  hasLimits,
  hasPacing,
  type Pacing,
  type PutGroupRequest,
  type ReceiptRequest,
} from './groupRequests.ts';
import { groupLimits, receiptLayout } from './groupRows.ts';
import { given, readNumber, readOptional, readText, writeNumber, writeOptional, writeText } from './rows.ts';
import type { HeadCodecs } from './steps.ts';

/** A flag at the end of a request is left out unless it is set. */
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
  writeOptional(out, hold ?? null, holdScope.write);
}
/** A pacing is empty only if a further field follows. */
function readPacing(from: ByteReader): Pacing {
  const startedMsAgo = readOptional(from, readNumber);
  const hold = readOptional(from, holdScope.read);
  if (startedMsAgo === null && hold === null && from.left === 0) from.fail();
  if (startedMsAgo === null) return hold ? { hold } : {};
  return hold ? { startedMsAgo, hold } : { startedMsAgo };
}
const withPacing = <R extends ReceiptRequest>(from: ByteReader, request: R): R =>
  from.left > 0 ? Object.assign(request, readPacing(from)) : request;

/** A request may end with a number that can be missing. If further fields follow, it is there, and a flag says whether it counts. */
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

function readPutExtras(from: ByteReader): Pick<PutGroupRequest, 'limit' | 'tenantLimit' | 'managed'> {
  const limit = readOptional(from, limitLayout.read);
  const tenantLimit = readOptional(from, limitLayout.read);
  const managed = from.left > 0 ? given(from, from.varint()) : undefined;
  if (!limit && !tenantLimit && !managed) from.fail();
  return { ...(limit && { limit }), ...(tenantLimit && { tenantLimit }), ...(managed && { managed }) };
}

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
  ...declaredRequests,
  ...declaredReceiptRequests,
  putGroup: {
    code: 105,
    write: (out, request) => {
      const { name, streams, isFromNow, limit = null, tenantLimit = null, managed } = request;
      const hasExtras = hasLimits(request) || !!managed;
      const { leaseMs, backoffMs, tries, maxBackoffMs } = request.settings;
      out.text(name).text(streams).bool(isFromNow);
      for (const setting of [leaseMs, backoffMs, tries]) writeOptional(out, setting, writeNumber);
      writeLastNumber(out, maxBackoffMs, hasExtras);
      if (hasExtras) for (const each of [limit, tenantLimit]) writeOptional(out, each, limitLayout.write);
      if (managed) out.varint(managed);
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
      ...(from.left > 0 && readPutExtras(from)),
    }),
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
      receiptLayout.write(out.varint(request.group), request.receipt);
      if (!request.isUnstarted) return writeFlagAndPacing(out, request.keepsPlace, request);
      writePacing(out.bool(request.keepsPlace === true), request);
      out.bool(true);
    },
    read: (from) => {
      const request = withPacing(from, {
        kind: 'ack',
        group: from.varint(),
        receipt: receiptLayout.read(from),
        keepsPlace: readLastFlag(from),
      });
      return readLastFlag(from) ? { ...request, isUnstarted: true } : request;
    },
  },
  renew: {
    code: 109,
    write: (out, request) => {
      receiptLayout.write(out.varint(request.group), request.receipt);
      writeFlagAndPacing(out, request.isAlone, request);
    },
    read: (from) =>
      withPacing(from, {
        kind: 'renew',
        group: from.varint(),
        receipt: receiptLayout.read(from),
        isAlone: readLastFlag(from),
      }),
  },
  renewAndAppend: {
    code: 132,
    write: (out, request) => {
      receiptLayout.write(out.varint(request.group), request.receipt);
      if (hasPacing(request)) writePacing(out, request);
    },
    read: (from) =>
      withPacing(from, { kind: 'renewAndAppend', group: from.varint(), receipt: receiptLayout.read(from) }),
  },
  park: {
    code: 133,
    write: (out, request) => {
      receiptLayout.write(out.varint(request.group).varint(request.wakeCount), request.receipt);
      if (hasPacing(request)) writePacing(out, request);
    },
    read: (from) =>
      withPacing(from, {
        kind: 'park',
        group: from.varint(),
        wakeCount: from.varint(),
        receipt: receiptLayout.read(from),
      }),
  },
  fail: {
    code: 110,
    write: (out, request) => {
      receiptLayout.write(out.varint(request.group), request.receipt);
      writeOptional(out, request.error, writeText);
      const hasMore = hasPacing(request) || request.thrown !== undefined || request.tries !== undefined;
      const hasTerms = request.isPermanent === true || typeof request.retryAfterMs === 'number';
      if (hasTerms || hasMore) out.bool(request.isPermanent === true);
      writeLastNumber(out, request.retryAfterMs ?? null, hasMore);
      if (hasMore) writePacing(out, request);
      if (request.tries !== undefined) out.text(request.thrown ?? '').varint(request.tries);
      else if (request.thrown !== undefined) out.text(request.thrown);
    },
    read: (from) => ({
      kind: 'fail',
      group: from.varint(),
      receipt: receiptLayout.read(from),
      error: readOptional(from, readText),
      isPermanent: from.left > 0 && given(from, from.bool()),
      retryAfterMs: readLastNumber(from),
      ...(from.left > 0 && readPacing(from)),
      ...(from.left > 0 && readThrownAndTries(from)),
    }),
  },
  changeTenant: {
    code: 150,
    write(out, { group, tenant, limit, isPaused }) {
      out
        .varint(group)
        .text(tenant)
        .bool(limit !== undefined);
      if (limit !== undefined) writeOptional(out, limit, limitLayout.write);
      out.bool(isPaused !== undefined);
      if (isPaused !== undefined) out.bool(isPaused);
    },
    read: (from) => ({
      kind: 'changeTenant',
      group: from.varint(),
      tenant: readText(from),
      limit: from.bool() ? readOptional(from, limitLayout.read) : undefined,
      isPaused: from.bool() ? from.bool() : undefined,
    }),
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
};

export const isGroupRequest = (request: { readonly kind: string }): request is GroupRequest =>
  request.kind in groupRequestCodecs;
