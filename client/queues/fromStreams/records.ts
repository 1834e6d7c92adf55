/** Reads a job's record. */

import { errorCode } from '../../../protocol/unknown.ts';
import { isMissing, type StreamSource } from '../../streams/calls.ts';
import { readAll } from '../../streams/reader.ts';
import type { CallOptions, Envelope, StreamReadOptions } from '../../types.ts';
import { isJob, isOutcome, type JobMessage, type Outcome } from '../layout.ts';

export interface JobRecord {
  /** It is missing if the job was cleaned up as a dead one, and then replayed. */
  readonly added: Envelope<JobMessage> | undefined;
  readonly outcome: Outcome | undefined;
  readonly tail: string;
  /** Whether anything follows the job. For a delayed one, that means that its timer has fired. */
  readonly hasMore: boolean;
}

/** Resolves with no messages if the stream is missing, or if retention has removed them. */
export const messagesOf = (source: StreamSource, stream: string, options: StreamReadOptions) =>
  readAll<unknown>(source, stream, options).catch((error): Envelope<unknown>[] => {
    if (isMissing(error) || /^(OFFSET_GONE|STREAM_REPLACED)$/.test(errorCode(error))) return [];
    throw error;
  });

export async function readRecord(
  source: StreamSource,
  stream: string,
  options: CallOptions,
): Promise<JobRecord | undefined> {
  const messages = await messagesOf(source, stream, { ...options, after: 'first' });
  const [first] = messages;
  if (!first) return undefined;
  return {
    added: isJob(first.value) ? (first as Envelope<JobMessage>) : undefined,
    outcome: messages.map(({ value }) => value).findLast(isOutcome),
    tail: (messages.at(-1) as Envelope<unknown>).offset,
    hasMore: messages.length > 1,
  };
}

/**
 * Whether a delivered message is the job of this record. Its id may have been cleaned up and used again. The contents decide,
 * because a restore changes offsets and times.
 */
export const isRecordOf = ({ added }: JobRecord, message: unknown): boolean =>
  JSON.stringify(added?.value) === JSON.stringify(message);
