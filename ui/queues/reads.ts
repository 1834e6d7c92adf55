/** The calls that the pages of queues and schedules make. */

import type { Envelope, StreamReadOptions } from '../../client/index.ts';
import { readPages, sourceOf } from '../../client/raw.ts';
import type { GroupDetailsJson } from '../../client/wire.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { may } from '../access.ts';
import { call, list } from '../api.ts';
import { log } from '../log.ts';
import { idOf, type Reason, runsQueue, type ShownJob, type Standing } from './jobs.ts';
import { timeoutMs } from './streams.ts';

/** A filter makes the node read all dead letters. */
const lettersTimeoutMs = 60_000;

export type QueueStatus = GroupDetailsJson;

export const statusOf = (queue: string, signal: AbortSignal): Promise<QueueStatus> =>
  call('GET /v1/groups/:name', { params: { name: queue }, query: { waiting: true }, signal });

export const meansMissing = (error: unknown): boolean =>
  /^(STREAM_NOT_FOUND|STREAM_GONE|STREAM_REPLACED|OFFSET_GONE)$/.test(errorCode(error));

/** Reads at most `count` messages. A stream that is missing has none. */
export async function messagesOf(stream: string, count: number, options: StreamReadOptions) {
  const messages: Envelope<unknown>[] = [];
  try {
    for await (const page of readPages(sourceOf(log), stream, { ...options, timeoutMs }, false))
      for (const message of page.messages) if (messages.push(message) === count) return messages;
  } catch (error) {
    if (!meansMissing(error)) throw error;
  }
  return messages;
}

export async function standingIn(queue: string, stream: string, signal: AbortSignal): Promise<Standing | undefined> {
  const groups = await list('GET /v1/groups', { query: { stream }, signal });
  return groups.find((each) => each.group === queue && runsQueue(each));
}

/** The job that is being replayed in this stream, if there is one. */
async function findReplayedJob({ group, dead, replaying }: Standing, stream: string, signal: AbortSignal) {
  if (!replaying || !may(`read=dead/${group}`)) return undefined;
  const input = { params: { name: group }, signal, timeoutMs: lettersTimeoutMs };
  const read = (replaying: boolean) => list('GET /v1/groups/:name/dead', { ...input, query: { stream, replaying } });
  const [open, all] = await Promise.all([dead > 0 ? read(false) : [], read(true)]);
  const isOpen = new Set(open.map(({ letter }) => letter));
  return all.find(({ letter }) => !isOpen.has(letter));
}

/** The id of the job that a sequence runs now or next. A replayed job goes first. */
export async function nextJobIn(group: Standing, stream: string, signal: AbortSignal): Promise<string | undefined> {
  const replayed = await findReplayedJob(group, stream, signal);
  if (replayed) return idOf(replayed.value);
  const { position } = group;
  if (!position?.lag && !position?.parked) return undefined;
  const [next] = await messagesOf(stream, 1, { after: position.acknowledged_to ?? 'first', signal });
  return idOf(next?.value);
}

/** What the page of a job shows. */
export interface JobView {
  readonly job: ShownJob;
  /** The stream from which the job is delivered. */
  readonly stream?: string;
  readonly group?: Standing | undefined;
  /** Only an unfinished job that is due has one. */
  readonly reason?: Reason;
}
