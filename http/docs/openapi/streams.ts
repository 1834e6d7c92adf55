/** The parameters and errors that operations on groups and queues share. */
import type { ErrorCode } from '../../answer/errors.ts';
import { maxTimeoutMs } from '../../request/query.ts';
import { ofReads, ofWrites } from './errorAnswers.ts';
import { consistency, lamportTime, timeout } from './parameters.ts';

export const writeParameters = [{ ...timeout, schema: { ...timeout.schema, default: maxTimeoutMs } }, lamportTime];
export const readParameters = [
  timeout,
  { ...consistency, schema: { ...consistency.schema, default: 'linearizable' } },
  lamportTime,
];

export const readErrors: readonly ErrorCode[] = [
  ...ofReads.filter((code) => code !== 'UNKNOWN_PARAMETER'),
  'FORMAT_TOO_OLD',
];
export const writeErrors: readonly ErrorCode[] = [
  ...readErrors,
  ...ofWrites,
  'BODY_TOO_LARGE',
  'MEDIA_TYPE_UNSUPPORTED',
  'STREAM_NOT_FOUND',
];
const messageErrors: readonly ErrorCode[] = [
  ...writeErrors,
  'MALFORMED_JSON',
  'NOT_UTF8',
  'BATCH_TOO_LARGE',
  'STREAM_CONFLICT',
  'STREAM_FULL',
];
export const appendErrors: readonly ErrorCode[] = [...messageErrors, 'STREAM_GONE', 'STREAM_CLOSED', 'OFFSET_CONFLICT'];
export const exampleTime = '2030-01-31T14:05:00.000Z';
