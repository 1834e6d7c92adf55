/** Error responses, derived from the table in api/errors.ts: which call can return which codes, by status. */

import type { AnswerHeader } from '../../../api/answerHeaders.ts';
import { type Call, writesToLog } from '../../../api/call.ts';
import { mediaTypes } from '../../../api/content.ts';
import { type ErrorCode, errors, HttpError } from '../../../api/errors.ts';
import { type Right, rights } from '../../../api/rights.ts';

/** Errors from limits and header checks, which apply before routing. */
export const everyCall: readonly ErrorCode[] = [
  'MALFORMED_REQUEST',
  'HTTPS_REQUIRED',
  'MALFORMED_URL',
  'HEADER_INVALID',
  'REQUEST_TIMEOUT',
  'URL_TOO_LONG',
  'FOREIGN_HOST',
  'HEADERS_TOO_LARGE',
  'INTERNAL',
  'OVERLOADED',
  'TOO_MANY_CONNECTIONS',
];
export const everyWrite: readonly ErrorCode[] = ['FOREIGN_ORIGIN'];

/** Any one of these rights allows the call. The list is empty if any token will do. */
export function rightsOf(call: Call): readonly Right[] {
  if (call.rights === 'scoped') return [call.effect === 'read' ? 'read' : 'write'];
  return call.rights === 'none' || call.rights.length === rights.length ? [] : call.rights;
}

/** Errors of calls that take parameters and refuse unknown ones. */
const ofParameters: readonly ErrorCode[] = ['PARAMETER_INVALID', 'UNKNOWN_PARAMETER'];
/** Errors that a node can return for any read or write of messages. */
const ofNode: readonly ErrorCode[] = [
  'NO_LEADER',
  'LOG_NOT_CAUGHT_UP',
  'LOG_REPLACED',
  'LAMPORT_TIME_ABSURD',
  'IDENTITY_LOST',
  'STOPPING',
  'STARTING',
];
const ofReads: readonly ErrorCode[] = [...ofParameters, ...ofNode, 'NOT_LINEARIZABLE'];
const ofWrites: readonly ErrorCode[] = [
  ...ofParameters,
  ...ofNode,
  'LEADER_UNREACHABLE',
  'OUTCOME_UNKNOWN',
  'KEY_EXPIRED',
  'KEY_REUSED',
  'TOO_MANY_KEYS',
  'DISK_FULL',
  'DAMAGED',
];
/** Errors for paths and methods that are not part of the API. */
export const ofNoCall: readonly ErrorCode[] = ['NOT_FOUND', 'METHOD_NOT_ALLOWED'];

/** The errors that a call declares or that follow from its declaration, except those of every call and every write. */
export function ownErrorsOf(call: Call): readonly ErrorCode[] {
  const isScoped = call.rights === 'scoped';
  const codes = new Set(call.errors);
  const add = (applies: unknown, ...more: readonly ErrorCode[]): void => {
    if (applies) for (const code of more) codes.add(code);
  };
  add(call.params || call.query || call.body || call.refusedParameters, ...ofParameters);
  add(call.query?.consistency || (isScoped && writesToLog(call)), ...ofReads);
  add(writesToLog(call), ...ofWrites);
  add(isScoped, 'FORMAT_TOO_OLD');
  add(call.path.startsWith('/v1/queues'), 'QUEUE_NOT_READY');
  add(call.body || writesToLog(call), 'BODY_TOO_LARGE', 'MEDIA_TYPE_UNSUPPORTED');
  add(call.body?.contents[mediaTypes.json], 'MALFORMED_JSON', 'NOT_UTF8', 'BATCH_TOO_LARGE');
  add(call.isLocalOnly, 'NOT_FOUND');
  add(call.isWebSocket, 'UPGRADE_REQUIRED', 'FOREIGN_ORIGIN');
  if (call.ignoresOtherParameters && !call.refusedParameters) codes.delete('UNKNOWN_PARAMETER');
  return allErrors.filter((code) => codes.has(code));
}

/** Every code that this call can return, by ascending status. */
export function errorsOf(call: Call): readonly ErrorCode[] {
  const codes = new Set([...ownErrorsOf(call), ...everyCall, ...(call.effect === 'read' ? [] : everyWrite)]);
  if (call.rights !== 'none') codes.add('TOKEN_REQUIRED');
  if (call.rights === 'scoped' || (call.rights !== 'none' && call.rights.length > 0)) codes.add('RIGHT_MISSING');
  return allErrors.filter((code) => codes.has(code));
}

/** All codes by ascending status. Codes with the same status keep the order of the table. */
export const allErrors: readonly ErrorCode[] = (Object.keys(errors) as ErrorCode[]).sort(
  (a, b) => errors[a].status - errors[b].status,
);

export function byStatus(codes: readonly ErrorCode[]): ReadonlyMap<number, readonly ErrorCode[]> {
  const groups = new Map<number, ErrorCode[]>();
  for (const code of codes) {
    const { status } = errors[code];
    groups.getOrInsert(status, []).push(code);
  }
  return groups;
}

/** The body of an error response, as a node sends it. */
export function errorValue(code: ErrorCode, detail?: string): Record<string, unknown> {
  const outcome = code === 'OUTCOME_UNKNOWN' ? ({ outcome: 'unknown' } as const) : undefined;
  return JSON.parse(new HttpError(code, detail, undefined, outcome).toJson(true)) as Record<string, unknown>;
}

/** The headers that can accompany any of these errors. */
export function headersOf(codes: readonly ErrorCode[]): readonly AnswerHeader[] {
  const headers: AnswerHeader[] = [];
  if (codes.some((code) => 'retryAfterMs' in errors[code])) headers.push('Retry-After');
  if (codes.includes('TOKEN_REQUIRED')) headers.push('WWW-Authenticate');
  if (codes.includes('PRODUCER_FENCED')) headers.push('Producer-Epoch');
  if (codes.includes('SEQUENCE_CONFLICT')) headers.push('Producer-Expected-Seq', 'Producer-Received-Seq');
  if (codes.includes('METHOD_NOT_ALLOWED')) headers.push('Allow');
  if (codes.includes('UPGRADE_REQUIRED')) headers.push('Upgrade', 'Sec-WebSocket-Version');
  return headers;
}
