/** Parses the JSON bodies of calls to consumer groups. Pure. */

import { elementsOf, membersOf, parsed } from '../../actors/protocol/formats/json.ts';
import { holdScopes, type Limit, limitBounds } from '../../actors/protocol/groups/limits.ts';
import type {
  ClaimRequest,
  Failure,
  Pacing,
  PutGroupRequest,
  ReceiptRequest,
} from '../../actors/protocol/groups/requests.ts';
import { covers, deadLettersOf, groupLimits, type Receipt } from '../../actors/protocol/groups/rows.ts';
import { parseOffset } from '../../actors/protocol/streams/envelopes.ts';
import { maxTextBytes, nameError, shortened } from '../../actors/protocol/streams/limits.ts';
import type { AppendRequest } from '../../actors/protocol/streams/requests.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { HttpError } from '../answer/errors.ts';
import { appendsOf } from '../request/appends.ts';
import { Fields } from '../request/fields.ts';
import { type Choice, lettersInWrite } from './letters.ts';
import { parseReceipt } from './receipts.ts';
import { thrownOf } from './thrown.ts';

/** The calls that a worker can make with a receipt. */
export type ReceiptKind = 'ack' | 'fail' | 'renew';

export const defaultLeaseMessages = 100;

export function putRequestIn(name: string, body: Buffer): PutGroupRequest | HttpError {
  const fields = new Fields(body, [
    'streams',
    'from',
    'lease_ms',
    'backoff_ms',
    'max_backoff_ms',
    'tries',
    'limit',
    'tenant_limit',
    // A queue's group is listed with this field, and programs send listed settings back. Only a restore uses it (queues/restoring.ts).
    'queue',
  ]);
  const streams = fields.text('streams') ?? '';
  const fault = streamsError(name, streams);
  if (fault) fields.fail(fault);
  const from = fields.text('from') ?? 'start';
  if (from !== 'start' && from !== 'now') fields.fail('"from" must be "start" or "now"');
  const { minLeaseMs, maxWaitMs, minTries, maxTries } = groupLimits;
  const acceptedTries = `0, for no limit, or an integer from ${minTries} to ${maxTries}`;
  const settings = {
    leaseMs: fields.integer('lease_ms', minLeaseMs, maxWaitMs),
    backoffMs: fields.integer('backoff_ms', 0, groupLimits.maxBackoffMs),
    maxBackoffMs: fields.integer('max_backoff_ms', 0, groupLimits.maxBackoffMs),
    tries: fields.integer('tries', 0, maxTries, acceptedTries),
  };
  const limits = { limit: limitIn(fields, 'limit'), tenantLimit: limitIn(fields, 'tenant_limit') };
  return fields.error ?? { kind: 'putGroup', name, streams, isFromNow: from === 'now', settings, ...limits };
}

/** An empty object removes the limit. */
function limitIn(fields: Fields, name: string): Limit | undefined {
  const json = fields.raw(name);
  if (json === undefined) return undefined;
  const limit = new Fields(Buffer.from(json), ['concurrency', 'rate'], name);
  const concurrency = limit.integer('concurrency', 1, limitBounds.concurrency) ?? 0;
  const rate = new Fields(Buffer.from(limit.raw('rate') ?? '{}'), ['max', 'per_ms'], `${name}.rate`);
  const max = rate.integer('max', 1, limitBounds.max) ?? 0;
  const perMs = rate.integer('per_ms', limitBounds.minPerMs, limitBounds.maxPerMs) ?? 0;
  if (limit.raw('rate') !== undefined && (max === 0 || perMs === 0)) rate.fail('both "max" and "per_ms" are needed');
  // A limit that is not a number, such as NaN, arrives as null, and must not mean that there is none.
  for (const field of ['concurrency', 'rate'])
    if (limit.has(field) && limit.raw(field) === undefined) limit.fail(`"${field}" cannot be null`);
  fields.error ??= limit.error ?? rate.error;
  return { concurrency, max, perMs };
}

export function streamsError(group: string, streams: string): string | null {
  if (streams === '') return '"streams" must be the name of a stream, or a prefix such as "orders/*"';
  if (covers(streams, deadLettersOf(group)))
    return `"streams" must not include ${deadLettersOf(group)}, which holds the group's own dead letters`;
  if (Buffer.byteLength(streams) > maxTextBytes) return `"streams" has at most ${maxTextBytes} bytes`;
  const error = nameError(streams.replace(/\/\*$/, ''));
  return error && `"streams" is invalid: ${error}`;
}

export function claimIn(body: Buffer, asJob = false): Pick<ClaimRequest, 'worker' | 'max'> | HttpError {
  const fields = new Fields(body, asJob ? ['worker'] : ['worker', 'max']);
  const worker = shortened(fields.text('worker') ?? '');
  const max = fields.integer('max', 1, groupLimits.leaseMessages) ?? defaultLeaseMessages;
  return fields.error ?? { worker, max };
}

export function choiceIn(body: Buffer): Choice | HttpError {
  const fields = new Fields(body, ['stream', 'letter', 'letters']);
  const offsetIn = (text: unknown, error: string): number =>
    (typeof text === 'string' ? parseOffset(text) : undefined) ?? fields.fail(error) ?? 0;
  const invalidList = '"letters" must list the offsets of one or more dead letters';
  const letters = fields.list('letters', lettersInWrite).map((json) => offsetIn(parsed(json), invalidList));
  if (fields.has('letters') && letters.length === 0) fields.fail(invalidList);
  if (fields.has('letter'))
    letters.push(offsetIn(fields.text('letter'), '"letter" must be the offset of a dead letter'));
  const stream = fields.stream();
  return fields.error ?? { stream, letters: letters.length > 0 ? letters : null };
}

export interface ReceiptCall extends Failure, Pacing {
  /** Some fields turn a call into a request of another kind. */
  readonly kind: Exclude<ReceiptRequest['kind'], 'postpone' | 'expire'>;
  readonly receipt: Receipt;
  readonly restMs: number;
  readonly retryAfterMs: number | null;
  readonly isPermanent: boolean;
  /** Completes the lease's job. The result is JSON. */
  readonly outcome?: { readonly result: string | undefined } | undefined;
  readonly isAlone: boolean;
  readonly keepsPlace: boolean;
  readonly appends: readonly Step<AppendRequest>[];
}
const receiptFields = {
  renew: ['receipt', 'alone', 'suspect', 'started_ms_ago'],
  ack: ['receipt', 'appends', 'keep_place', 'rest_ms', 'linger', 'started_ms_ago', 'outcome'],
  fail: ['receipt', 'appends', 'error', 'retry_after_ms', 'permanent', 'hold', 'started_ms_ago', 'thrown'],
};

export function receiptCallIn(kind: ReceiptKind, body: Buffer): ReceiptCall | HttpError {
  const fields = new Fields(body, receiptFields[kind]);
  const receipt = parseReceipt(fields.text('receipt') ?? '');
  if (!receipt) fields.fail('"receipt" must be a receipt from a claim');
  const error = fields.text('error');
  const retryAfterMs = fields.integer('retry_after_ms', 0, groupLimits.maxBackoffMs);
  const isPermanent = fields.boolean('permanent');
  if (isPermanent && retryAfterMs !== null) fields.fail('a permanent failure cannot have "retry_after_ms"');
  const startedMsAgo = fields.integer('started_ms_ago', 0, limitBounds.maxPerMs) ?? undefined;
  const hold = holdScopes.find((scope) => scope === fields.text('hold'));
  if (fields.raw('hold') !== undefined && (!hold || retryAfterMs === null))
    fields.fail('"hold" must be "group" or "tenant", and needs "retry_after_ms"');
  const isAlone = fields.boolean('alone');
  const keepsPlace = fields.boolean('keep_place');
  const json = fields.raw('appends');
  const list = json ? (elementsOf(json) ?? fields.fail('"appends" must be a list')) : [];
  const restMs = fields.integer('rest_ms', 1, groupLimits.maxWaitMs) ?? 0;
  const isSuspect = fields.boolean('suspect');
  const lingers = fields.boolean('linger');
  if (keepsPlace && list?.length) fields.fail('"keep_place" gives the lease back, so it cannot have "appends"');
  if (restMs > 0 && list?.length) fields.fail('"rest_ms" gives the lease back, so it cannot have "appends"');
  if ([keepsPlace, restMs > 0, lingers].filter(Boolean).length > 1)
    fields.fail('only one of "keep_place", "rest_ms" and "linger" can be given');
  if (isSuspect && isAlone) fields.fail('only one of "alone" and "suspect" can be given');
  if ((isSuspect || lingers || restMs > 0) && startedMsAgo !== undefined)
    fields.fail('"started_ms_ago" cannot go with "suspect", "rest_ms" or "linger"; send it with a renewal before');
  const outcome = outcomeIn(fields);
  if (outcome && (keepsPlace || restMs > 0 || lingers))
    fields.fail('"outcome" cannot go with "keep_place", "rest_ms" or "linger"');
  const thrown = fields.raw('thrown');
  if (!receipt || !list || fields.error) return fields.error as HttpError;
  const appends = appendsOf(list, { otherOperations: outcome ? 3 : 1 });
  return appends instanceof HttpError
    ? appends
    : {
        kind: isSuspect ? 'beginSuspect' : lingers ? 'linger' : restMs > 0 ? 'rest' : kind,
        receipt,
        restMs,
        error: error && shortened(error),
        retryAfterMs,
        isPermanent,
        isAlone,
        keepsPlace,
        startedMsAgo,
        hold,
        appends,
        outcome,
        thrown: thrown && thrownOf(thrown),
      };
}

function outcomeIn(fields: Fields): ReceiptCall['outcome'] {
  const json = fields.raw('outcome');
  if (json === undefined) return undefined;
  const members = membersOf(json);
  const result = members?.get('result');
  if (members?.size !== (result === undefined ? 0 : 1))
    fields.fail('"outcome" must be an object with no other field than "result"');
  return { result };
}
