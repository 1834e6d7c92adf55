/** Parses the `finish` of an append, and shows it in the same form. Pure. */

import type { FinishLimits } from '../../database/schema/finish.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { type finishLimits, maxKeepSeconds, maxKeepStreams } from '../finish.ts';
import type { TypeOf } from '../schema/shapes.ts';

export { maxKeepSeconds, maxKeepStreams };

const isUpTo = (value: unknown, max: number): value is number | undefined =>
  value === undefined || (Number.isInteger(value) && (value as number) >= 0 && (value as number) <= max);

/** Returns the limits, or what is wrong with them. */
export function finishLimitsOf(json: unknown): FinishLimits | string {
  const { keep_seconds: keepSeconds, keep_streams: keepStreams, ...others } = asRecord(json);
  if (typeof json !== 'object' || json === null || Array.isArray(json) || Object.keys(others).length > 0)
    return '"finish" must be an object with no other fields than keep_seconds and keep_streams';
  if (!isUpTo(keepSeconds, maxKeepSeconds)) return `"keep_seconds" must be an integer from 0 to ${maxKeepSeconds}`;
  if (!isUpTo(keepStreams, maxKeepStreams)) return `"keep_streams" must be an integer from 0 to ${maxKeepStreams}`;
  return { keepSeconds: keepSeconds ?? null, keepStreams: keepStreams ?? null };
}

export const finishJsonOf = ({ keepSeconds, keepStreams }: FinishLimits): TypeOf<typeof finishLimits> => ({
  keep_seconds: keepSeconds ?? undefined,
  keep_streams: keepStreams ?? undefined,
});
