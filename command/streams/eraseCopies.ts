/**
 * The part of `streams --erase` that removes a job's copies from the streams of sequences.
 *
 * The job's record may be gone, and only that named its sequence. So this reads all sequences of the queue. A truncation removes the older
 * jobs too, so it must wait until the queue has passed the copy.
 */

import type { ListedStream } from '../../client/node.ts';
import { objectIn, readStream } from '../../client/raw.ts';
import { offsetText } from '../../database/schema/envelopes.ts';
import { lastPartOf, placeOf, streamOf } from '../../database/schema/jobNames.ts';
import type { Stored } from '../shared/storedLines.ts';
import { hasCode, isMissing, parallelStreams, type StreamCalls } from '../shared/streamCalls.ts';

interface Job {
  readonly record: string;
  readonly queue: string;
  readonly id: string;
}

/** Call this after the record is deleted. Resolves with why some copies are still there, and what to do about that. */
export async function eraseCopies(record: string, calls: StreamCalls, signal: AbortSignal): Promise<string[]> {
  const place = placeOf(record);
  if (!place || place.folder) return [];
  const job = { record, queue: place.queue, id: place.key };
  const obstacles: string[] = [];
  const erase = async (line: ListedStream): Promise<void> => {
    const report = (why: string): void =>
      void obstacles.push(`${line.stream} still has a copy of the job, because ${why}`);
    try {
      if (!(await eraseIn(line, job, calls, signal)))
        report('the queue has not passed it yet. Let workers finish the jobs up to it, or cancel those.');
    } catch (error) {
      if (hasCode(error, 'STREAM_CONFLICT'))
        report(`it has forks. Delete the streams that are listed as "fork of ${line.stream}".`);
      else if (!isMissing(error)) throw error;
    }
  };
  for await (const lines of calls.list({ prefix: streamOf(job.queue, '', 'sequences') }))
    for (let from = 0; from < lines.length; from += parallelStreams)
      await Promise.all(lines.slice(from, from + parallelStreams).map(erase));
  return obstacles;
}

/** Resolves with false if a copy has to stay for now. */
async function eraseIn(
  { stream, timers }: ListedStream,
  job: Job,
  calls: StreamCalls,
  signal: AbortSignal,
): Promise<boolean> {
  // The leader removes the timer of a delayed job with its record, but only in a declared queue.
  const ownTimer = lastPartOf(job.record);
  if (timers && (await calls.listTimers(stream)).some(({ timer }) => timer === ownTimer))
    await calls.changeTimers(stream, JSON.stringify({ [ownTimer]: null }));
  let last: string | undefined;
  for await (const { offset, value } of readStream<Stored>(calls.source, stream, { after: 'first', signal }, false))
    if (typeof value === 'string' && objectIn(value).id === job.id) last = offset;
  if (last === undefined) return true;
  const readers = await calls.listReaders(stream);
  const passed = readers.find(({ group }) => group === job.queue)?.position?.acknowledged_to ?? '';
  if (passed < last) return false;
  await calls.truncate(stream, offsetText(Number.parseInt(last, 10) + 1));
  return true;
}
