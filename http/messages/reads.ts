/** `GET /messages`, `/messages/:id` and `/messages/:a/relation/:b`. They serve committed messages in log order. */
import type { Context } from 'koa';
import { isError, type Message, type NodeFacade, type ReadPoint } from '../../actors/facade.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { refuse, sendMessages, sendNothing } from '../answer/answer.ts';
import { archiveRead, archiveWaitFor } from '../answer/archiveWait.ts';
import { HttpError, invalid, refusalOf } from '../answer/errors.ts';
import { isEventSource, negotiate } from '../request/accept.ts';
import { checkForReplacedLog, lamportTimeOf, nextToken } from '../request/lamportTime.ts';
import { consistencyOf, parametersOf, parseInteger, type Query, timeoutOf } from '../request/query.ts';
import { encodeMessage, jsonArray, ndjson } from './encode.ts';
import { gapAfter, newestUpTo } from './ids.ts';
import { rangeOf, tailPlaceOf } from './place.ts';
import { sendList } from './stream.ts';
import { sendTail, type TailNeeds } from './tail.ts';

const listTypes = ['application/json', 'application/x-ndjson', 'text/event-stream'] as const;

const readParameters = ['timeout', 'consistency'] as const;
const listParameters = ['after', 'last', 'limit', ...readParameters] as const;

/** A read whose consistency conditions are met. `point` is how far it may read, and `tokenOf` makes its Lamport token. */
interface Opened {
  readonly query: Query;
  readonly point: ReadPoint;
  /** How long a read may wait for the archive. */
  readonly waitMs: number;
  readonly tokenOf: (newestShown: Lamport) => Lamport;
}

async function open(
  edge: TailNeeds,
  ctx: Context,
  parameters: readonly string[] = readParameters,
): Promise<Opened | HttpError> {
  const query = parametersOf(ctx.req.url ?? '', parameters);
  if (query instanceof HttpError) return query;
  const timeoutMs = timeoutOf(query);
  if (timeoutMs instanceof HttpError) return timeoutMs;
  const linearizable = consistencyOf(query);
  if (linearizable instanceof HttpError) return linearizable;
  const lamportTime = lamportTimeOf(edge.node, ctx.req);
  if (lamportTime instanceof HttpError) return lamportTime;
  const point = await edge.node.readPoint({
    timeoutMs,
    ...(lamportTime !== undefined && { lamportTime }),
    ...(linearizable && { linearizable }),
  });
  if (isError(point)) return refusalOf(await checkForReplacedLog(edge.node, lamportTime, point));
  return {
    query,
    point,
    waitMs: archiveWaitFor(timeoutMs),
    tokenOf: (newestShown) => nextToken(lamportTime, newestShown),
  };
}

export async function getMessages(edge: TailNeeds, ctx: Context): Promise<void> {
  const type = negotiate(ctx.req.headers.accept, listTypes);
  if (type === undefined) return refuse(ctx, new HttpError('NOT_ACCEPTABLE', listTypes.join(', ')));
  const opened = await open(edge, ctx, listParameters);
  if (opened instanceof HttpError) return refuse(ctx, opened, true);
  const { query, point, waitMs, tokenOf } = opened;
  const { node } = edge;
  if (type === 'text/event-stream') {
    const place = tailPlaceOf(node, query, point, ctx.req);
    if (place instanceof HttpError) return refuse(ctx, place);
    if (place.afterId >= place.upToId) return sendNothing(ctx); // The limit is reached. A 204 stops an `EventSource` for good.
    // An `EventSource` gives up on an error status, so tail.ts reports a gap to it as an event instead.
    const isOther = place.logId !== undefined && place.logId !== node.logId();
    const gone = isOther || isEventSource(ctx.req.headers) ? null : gapAfter(node, place.afterId);
    if (gone) return refuse(ctx, gone);
    // Once the headers are out, it is too late for a 503. The node caches what this reads.
    const startsInArchive = !isOther && node.isArchived(place.afterId + 1) && !gapAfter(node, place.afterId);
    const first = startsInArchive && (await find(node, place.afterId + 1, waitMs));
    if (first instanceof HttpError) return refuse(ctx, first);
    const { tails } = edge.liveCalls.counts;
    if (tails >= edge.limits.maxTails) return refuse(ctx, new HttpError('TOO_MANY_TAILS', `${tails} are open`));
    return sendTail(edge, ctx, { place, point, token: tokenOf(point.lastLamport) });
  }
  const range = rangeOf(node, query, point);
  if (range instanceof HttpError) return refuse(ctx, range);
  const gone = gapAfter(node, range.afterId);
  if (gone) return refuse(ctx, gone);
  const form = type === 'application/json' ? jsonArray : ndjson;
  // A list is a snapshot: it ends at the read point that was taken when the request began.
  return sendList(edge, ctx, {
    range: { afterId: range.afterId, upToId: Math.min(range.upToId, newestUpTo(node, point.lastId)) },
    form,
    point,
    waitMs,
    tokenOf,
  });
}

interface Found {
  readonly message: Message;
  /** The first id of the message's write. Messages that came in one request share it. */
  readonly writeId: number;
}

async function find(node: NodeFacade, id: number, waitMs: number): Promise<Found | HttpError | undefined> {
  const read = node.read(id - 1, id, 1);
  const batches = await (node.isArchived(id) ? archiveRead(read, waitMs) : read);
  if ('kind' in batches) return refusalOf(batches);
  for (const batch of batches) {
    if (id < batch.firstId || id >= batch.nextId) continue;
    for (const { write, firstId, firstLamport } of batch.writes()) {
      const content = write.contents[id - firstId];
      if (content === undefined) continue;
      const message = {
        id,
        content: content.toString('utf8'),
        lamport: firstLamport + (id - firstId),
        nodeId: write.tag.origin,
        physicalSeconds: write.physicalSeconds,
        seen: write.seen,
      };
      return { message, writeId: write.run ? id : firstId }; // A run encodes many separate writes (R10e).
    }
  }
  return undefined;
}

async function lookUp(edge: TailNeeds, { point, waitMs }: Opened, text: string): Promise<Found | HttpError> {
  const id = parseInteger(text);
  if (id === undefined) return invalid('a message id must be a whole number');
  // Check for a gap first, because a trimmed message may still be on disk.
  const gone = id >= 1 && gapAfter(edge.node, id - 1);
  if (gone) return gone;
  const found = id >= 1 && id <= point.lastId ? await find(edge.node, id, waitMs) : undefined;
  return found ?? new HttpError('MESSAGE_NOT_FOUND', `no message ${id}; the newest on this node is ${point.lastId}`);
}

export async function getMessage(edge: TailNeeds, ctx: Context): Promise<void> {
  const opened = await open(edge, ctx);
  if (opened instanceof HttpError) return refuse(ctx, opened, true);
  const found = await lookUp(edge, opened, ctx.params.id);
  if (found instanceof HttpError) return refuse(ctx, found);
  sendMessages(ctx, `${encodeMessage(found.message)}\n`, opened.tokenOf(found.message.lamport));
}

export type Relation = 'before' | 'after' | 'concurrent' | 'same';

/** Happened-before (Lamport 1978): a is before b iff b's origin had seen a, or both came in one write, a first. */
export function relationOf(a: Found, b: Found): Relation {
  const [x, y] = [a.message, b.message];
  if (x.id === y.id) return 'same';
  if (x.id <= y.seen || (a.writeId === b.writeId && x.id < y.id)) return 'before';
  if (y.id <= x.seen || (a.writeId === b.writeId && y.id < x.id)) return 'after';
  return 'concurrent';
}

export async function getRelation(edge: TailNeeds, ctx: Context): Promise<void> {
  const opened = await open(edge, ctx);
  if (opened instanceof HttpError) return refuse(ctx, opened, true);
  const a = await lookUp(edge, opened, ctx.params.a);
  if (a instanceof HttpError) return refuse(ctx, a);
  const b = await lookUp(edge, opened, ctx.params.b);
  if (b instanceof HttpError) return refuse(ctx, b);
  const newest = Math.max(a.message.lamport, b.message.lamport);
  sendMessages(ctx, `{"relation":"${relationOf(a, b)}"}\n`, opened.tokenOf(newest));
}
