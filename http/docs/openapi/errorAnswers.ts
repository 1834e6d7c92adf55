/** Error responses, derived from the table in ../../answer/errors.ts: which operation can return which codes, by status. */
import { type ErrorCode, errors, HttpError } from '../../answer/errors.ts';
import type { AnswerHeader } from '../../api/answerHeaders.ts';
import { isOpen } from '../../auth/access.ts';
import { type Right, rights, rightsFor } from '../../auth/rights.ts';
import { refusesParameters } from '../../request/options.ts';
import type { Operation } from './vocabulary.ts';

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
/** Whether some configuration requires a token for this operation. With API_TOKEN_FOR=all, nearly every operation needs one. */
export const mayNeedToken = (operation: Pick<Operation, 'path' | 'writes' | 'isOpen'>): boolean =>
  operation.writes === true || !(operation.isOpen ?? isOpen(operation.path));
/** Any one of these rights allows the operation. The list is empty if any token will do. */
export function rightsOf({
  method,
  path,
  right,
  rights: declared,
}: Pick<Operation, 'method' | 'path' | 'right' | 'rights'>): readonly Right[] {
  if (declared) return declared;
  if (right) return [right];
  const enough = rightsFor(method, path);
  return enough === rights ? [] : enough;
}

/** Errors of operations that take parameters and refuse unknown ones. */
export const ofParameters: readonly ErrorCode[] = ['PARAMETER_INVALID', 'UNKNOWN_PARAMETER'];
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
export const ofReads: readonly ErrorCode[] = [...ofParameters, ...ofNode, 'NOT_LINEARIZABLE'];
export const ofWrites: readonly ErrorCode[] = [
  ...ofParameters,
  ...ofNode,
  'LEADER_UNREACHABLE',
  'OUTCOME_UNKNOWN',
  'KEY_EXPIRED',
  'KEY_REUSED',
  'TOO_MANY_KEYS',
  'DISK_FULL',
];
export const ofBodies: readonly ErrorCode[] = [
  'MALFORMED_JSON',
  'NOT_UTF8',
  'MESSAGE_MISSING',
  'MESSAGE_NOT_TEXT',
  'MESSAGE_TOO_LARGE',
  'BODY_TOO_LARGE',
  'MEDIA_TYPE_UNSUPPORTED',
];
/** Errors for paths and methods that are not part of the API. */
export const ofNoCall: readonly ErrorCode[] = ['NOT_FOUND', 'METHOD_NOT_ALLOWED'];

/** Every code that this operation can return, by ascending status, without duplicates. */
export function errorsOf(
  operation: Pick<Operation, 'errors' | 'method' | 'path' | 'right' | 'rights' | 'writes' | 'isOpen'>,
): readonly ErrorCode[] {
  const { errors: own, writes } = operation;
  const codes = new Set([...own, ...everyCall, ...(writes ? everyWrite : [])]);
  if (refusesParameters(operation.method, operation.path)) codes.add('UNKNOWN_PARAMETER');
  if (mayNeedToken(operation)) {
    codes.add('TOKEN_REQUIRED');
    if (rightsOf(operation).length > 0) codes.add('RIGHT_MISSING');
  }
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
    groups.set(status, [...(groups.get(status) ?? []), code]);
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
