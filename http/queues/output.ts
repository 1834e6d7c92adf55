/** `POST /v1/queues/NAME/emit`, and `GET …/job/events` as server-sent events or as a long poll. */

import { HttpError, invalid, orThrow } from '../../api/errors.ts';
import { recordToFind } from '../../api/jobs.ts';
import * as api from '../../api/output.ts';
import { defaultTimeoutMs } from '../../api/parsing/query.ts';
import { outputOf, usedShareOf } from '../../database/reading/jobOutput.ts';
import { jobAt } from '../../database/reading/jobState.ts';
import { offsetText, parseOffset } from '../../database/schema/envelopes.ts';
import { formatOutput, formatReset } from '../../database/schema/outputEntries.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { oneLine } from '../../protocol/formats/json.ts';
import { formatOfOutput } from '../../protocol/formats/logFormats.ts';
import { begin, eventStreamType } from '../answer/answer.ts';
import { ResponseStream } from '../answer/responseStream.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { errorFor } from '../groups/calls.ts';
import { answered, JsonText, route } from '../routing/route.ts';
import { commit } from '../streams/calls.ts';
import { findQueue, readyQueue } from './calls.ts';
import { requireDeadJob } from './deadJobs.ts';
import { endedFeed, type Feed, type FeedEvent, JobFeed } from './jobFeed.ts';
import { finishRead, queueToRead, streamsFor } from './reads.ts';
import { recordNamed } from './snapshots.ts';
import { readableDeadJobJson } from './status.ts';

/** How soon an `EventSource` reconnects. Its own default is several seconds. */
const retryMs = 500;

export const emitOutput = route(api.emitOutput, async ({ edge, ctx, params: { name }, body, write }) => {
  const { receipt, output } = body;
  const known = await findQueue(edge, name, write);
  // This node may not have seen the upgrade.
  const { view, group } = known.view.format < formatOfOutput ? await findQueue(edge, name, write, true) : known;
  if (view.format < formatOfOutput) throw new HttpError('FORMAT_TOO_OLD', `to emit needs log format ${formatOfOutput}`);
  const newSteps = [...new Set(output.flatMap(({ step, first }) => (first && step) || []))];
  const messages = output.map(({ step, value }) =>
    Buffer.from(value === undefined ? formatReset(step) : formatOutput(step, oneLine(value))),
  );
  const request = { kind: 'emit', group: group.row.id, receipt, newSteps } as const;
  const { head } = await commit(edge, ctx, [{ head: request, messages }], write);
  if (head?.kind === 'refused') throw errorFor(head, name);
  const queue = readyQueue(edge, name);
  if (queue instanceof HttpError) return { truncated: false };
  const { table } = queue.view;
  const record = jobAt(table, queue.group.positionIn(receipt.stream));
  return { truncated: usedShareOf(record && outputOf(table, record)) >= 1 };
});

export const followJob = route(api.followJob, async ({ edge, ctx, turn, params: { name }, query }) => {
  const { id, live, timeout } = query;
  const { limits, liveCalls } = edge;
  if (ctx.isOnSocket && live === 'sse') throw invalid('on a socket, this call needs live=long-poll');
  const lastId = ctx.headers['last-event-id']?.toString();
  if (lastId === api.endId) return undefined;
  const after = lastId ? parseOffset(lastId) : (query.after ?? 0);
  if (after === undefined) throw new HttpError('HEADER_INVALID', 'Last-Event-ID must be the id of an event');

  // The timeout is about the wait for events. Only the leader can tell that the log has no such offset.
  const read = { consistency: query.consistency, timeout: defaultTimeoutMs };
  const { view } = await queueToRead(edge, ctx, name, read, [id]);
  if (after > view.commit) await queueToRead(edge, ctx, name, { ...read, consistency: 'linearizable' });

  const response = new ResponseStream(edge, ctx);
  const feed = await openFeed(edge, ctx, name, id, after, () => response.wake());
  const refusalToWait = liveCalls.refusalAt(limits.maxLiveReaders);
  let isOver = false;
  const end = (): void => {
    isOver = true;
    response.wake();
  };
  const leave = refusalToWait ? undefined : liveCalls.enter('readers', ctx, end);
  const timer =
    live === 'sse' ? setInterval(() => response.beat(':\n\n'), limits.heartbeatMs) : setTimeout(end, timeout);
  const streams = streamsFor(edge, defaultTimeoutMs);
  try {
    if (live === 'long-poll') {
      let events: FeedEvent[] = [];
      while (events.length === 0 && !isOver && !response.closed) {
        if (feed.mayHaveNews) events = await feed.next(turn.counting(streams));
        else if (refusalToWait) throw refusalToWait;
        else await response.sleep();
      }
      return finishRead(edge, ctx, new JsonText(`{"events":[${events.map(({ json }) => json)}]}`));
    }
    if (refusalToWait) throw refusalToWait;
    begin(ctx, 200, eventStreamType, ['X-Accel-Buffering', 'no']);
    if (ctx.method === 'HEAD') end();
    else await response.write(`retry: ${retryMs}\n\n`);
    while (!isOver && !response.closed) {
      if (!feed.mayHaveNews) await response.sleep();
      else if (await sendNext(edge, response, () => feed.next(streams))) break;
    }
    response.end('');
    return answered;
  } finally {
    clearTimeout(timer);
    feed.close();
    leave?.();
  }
});

async function openFeed(
  edge: Edge,
  ctx: Exchange,
  name: string,
  id: string,
  after: Lamport,
  changed: () => void,
): Promise<Feed> {
  for (;;) {
    const queue = orThrow(readyQueue(edge, name));
    const record = recordNamed(queue, recordToFind(name, id));
    if (record) return new JobFeed(edge, ctx, queue, record, after, changed);
    const dead = await requireDeadJob(streamsFor(edge, defaultTimeoutMs), queue, id);
    if (dead) return endedFeed(readableDeadJobJson(edge, ctx, dead, false));
  }
}

/** Resolves with whether the response is to end. After an error it does, and the client gets that error when it reconnects. */
async function sendNext(
  { liveReaders }: Edge,
  response: ResponseStream,
  next: () => Promise<FeedEvent[]>,
): Promise<boolean> {
  const events = await liveReaders
    .read(next)
    .catch((error) => (error instanceof HttpError ? null : Promise.reject(error)));
  if (!events?.length) return events === null;
  const idOf = ({ offset }: FeedEvent): string => (offset === undefined ? api.endId : offsetText(offset));
  const bytes = Buffer.from(events.map((event) => `id: ${idOf(event)}\ndata: ${event.json}\n\n`).join(''));
  await liveReaders.hold(bytes.length, response.write(bytes), () => response.fail());
  return events.at(-1)?.offset === undefined;
}
