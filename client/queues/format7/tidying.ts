/** Keeps the streams of sequences and schedules small, which many jobs pass through. */
import { hashOf, type StreamSource, truncateStream } from '../../streams/calls.ts';
import type { Append, CallOptions } from '../../types.ts';
import { messagesOf } from './records.ts';

/** On average, one in this many messages removes those before it. */
const messagesPerTruncation = 64;

/** `offset` is that of the first message which the group has not passed. A failure only leaves the work to a later message. */
export async function truncateNowAndThen(source: StreamSource, stream: string, offset: string, options: CallOptions) {
  if (hashOf(offset) % messagesPerTruncation === 0)
    await truncateStream(source, stream, { ...options, before: offset }).catch(() => {});
}

/** If this is the newest message of a sequence, the append that lets the nodes delete its stream. A newer job makes it fail. It never rejects. */
export async function endOfSequence(
  source: StreamSource,
  stream: string,
  offset: string,
  options: CallOptions,
): Promise<Append | undefined> {
  const [last] = await messagesOf(source, stream, { ...options, last: 1 }).catch(() => []);
  return last?.offset === offset ? { stream, expected: offset, finish: { keepSeconds: 0 } } : undefined;
}
