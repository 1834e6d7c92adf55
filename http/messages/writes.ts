/** `POST /` and `POST /messages`. Each turns a request into one write, and the write's outcome into a response. */
import type { IncomingMessage } from 'node:http';
import type { Appended } from '../../actors/facade.ts';
import { bodyHashOf } from '../../actors/protocol/dedup/keys.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { abandon, refuse, sendMessages } from '../answer/answer.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { type BodyBounds, hasBody, readBody } from '../request/body.ts';
import { parametersOf, parseInteger, type Query, timeoutOf } from '../request/query.ts';
import { checkForReplacedLog, lamportTimeOf, nextToken } from './lamportTime.ts';
import {
  type BodyType,
  bodyTypeOf,
  checkKey,
  maxBatchBodyBytes,
  maxMessageBytes,
  maxSingleBodyBytes,
  messageOfField,
  parseBatch,
  parseMessage,
} from './requests.ts';

type Needs = Pick<Edge, 'node' | 'limits' | 'bodyRoom' | 'turns'>;

/** The query and headers of a write. Errors in them are reported before the body is read. */
interface Head {
  readonly query: Query;
  readonly timeoutMs: number;
  readonly lamportTime: Lamport | undefined;
  readonly key: string | undefined;
  readonly keySince: Lamport | undefined;
}

/** If the node accepts no writes at all, the request is refused before its body is read, which could be megabytes. */
function headOf({ node }: Needs, req: IncomingMessage, parameters: readonly string[]): Head | HttpError {
  const busy = node.writeRefusal();
  if (busy) return refusalOf(busy);
  const query = parametersOf(req.url ?? '', parameters);
  if (query instanceof HttpError) return query;
  const timeoutMs = timeoutOf(query);
  if (timeoutMs instanceof HttpError) return timeoutMs;
  const lamportTime = lamportTimeOf(node, req);
  if (lamportTime instanceof HttpError) return lamportTime;
  const key = keyOf(req);
  if (key instanceof HttpError) return key;
  const keySince = keySinceOf(req, key);
  if (keySince instanceof HttpError) return keySince;
  return { query, timeoutMs, lamportTime, key, keySince };
}

/** Node joins repeated headers with a comma. A request with two keys is refused, because neither is clearly the right one. */
export function keyOf(req: IncomingMessage): string | undefined | HttpError {
  const header = req.headers['idempotency-key'];
  if (header === undefined) return undefined;
  const isTwice = header.includes(',') && req.headersDistinct['idempotency-key']?.length !== 1;
  return isTwice ? new HttpError('HEADER_INVALID', 'Idempotency-Key was sent twice') : checkKey(header);
}

export function keySinceOf({ headers }: IncomingMessage, key: string | undefined): Lamport | undefined | HttpError {
  const text = headers['key-since'];
  if (text === undefined) return undefined;
  if (key === undefined) return new HttpError('HEADER_INVALID', 'Key-Since requires an Idempotency-Key');
  const value = typeof text === 'string' ? parseInteger(text) : undefined;
  return (
    value ?? new HttpError('HEADER_INVALID', 'Key-Since must be an integer: the Lamport-Time of an earlier response')
  );
}

/** Accepts `{"message": "…"}`, a text body, a form, or `?message=…`. */
export async function postMessage(edge: Needs, ctx: Exchange): Promise<void> {
  const head = headOf(edge, ctx.req, ['message', 'timeout']);
  if (head instanceof HttpError) return refuse(ctx, head);
  const found = head.query.has('message') ? messageOfQuery(ctx, head.query) : messageOfBody(edge, ctx);
  const contents = found instanceof Promise ? await found : found;
  if (contents === undefined) return abandon(ctx);
  if (contents instanceof HttpError) return refuse(ctx, contents);
  await append(edge, ctx, head, contents, encodeAppended);
}

/** Accepts a JSON array or NDJSON, and appends it as one atomic write with consecutive ids. */
export async function postMessages(edge: Needs, ctx: Exchange): Promise<void> {
  const head = headOf(edge, ctx.req, ['timeout']);
  if (head instanceof HttpError) return refuse(ctx, head);
  const type = bodyTypeOf(ctx.req.headers['content-type']);
  if (type instanceof HttpError) return refuse(ctx, type);
  if (type !== 'json' && type !== 'ndjson') return refuse(ctx, new HttpError('MEDIA_TYPE_UNSUPPORTED'));
  const body = await readBody(ctx.req, ctx.res, boundsOf(edge, maxBatchBodyBytes));
  if (body === undefined) return abandon(ctx);
  const contents = body instanceof HttpError ? body : parseBatch(type, body);
  if (contents instanceof HttpError) return refuse(ctx, contents);
  await append(edge, ctx, head, contents, encodeAppendedBatch);
}

function messageOfQuery(ctx: Exchange, query: Query): readonly Buffer[] | HttpError {
  if (hasBody(ctx.req))
    return new HttpError('PARAMETER_INVALID', 'send the message in the query or in the body, not both');
  const content = messageOfField(query.get('message') ?? '');
  return content instanceof HttpError ? content : [content];
}

/** Undefined if the client has disconnected. */
type Found = readonly Buffer[] | HttpError | undefined;

/** Returns a promise only if the body has not arrived yet. */
function messageOfBody(edge: Needs, { req, res, whole }: Exchange): Found | Promise<Found> {
  const type = bodyTypeOf(req.headers['content-type']);
  if (type instanceof HttpError) return type;
  if (whole) return messageIn(type, whole);
  return readBody(req, res, boundsOf(edge, maxBytesOf(type))).then((body) => messageIn(type, body));
}

function messageIn(type: BodyType, body: Buffer | HttpError | undefined): Found {
  if (body === undefined || body instanceof HttpError) return body;
  const content = parseMessage(type, body);
  return content instanceof HttpError ? content : [content];
}

const boundsOf = ({ limits, bodyRoom }: Needs, maxBytes: number): BodyBounds => ({
  maxBytes,
  stallMs: limits.stallMs,
  room: bodyRoom,
});
const maxBytesOf = (type: BodyType): number => (type === 'text' ? maxMessageBytes : maxSingleBodyBytes);

async function append(
  edge: Needs,
  ctx: Exchange,
  { timeoutMs, lamportTime, key, keySince }: Head,
  contents: readonly Buffer[],
  encode: (done: Appended) => string,
): Promise<void> {
  const { node } = edge;
  const said = await node.append({
    contents,
    timeoutMs,
    lamportTime,
    key: key === undefined ? undefined : { key, bodyHash: bodyHashOf(contents) },
    keySince,
  });
  const outcome = said.kind === 'trouble' ? await checkForReplacedLog(node, lamportTime, said) : said;
  return edge.turns.run(() => {
    if (outcome.kind === 'trouble') {
      // An idempotency key makes a retry safe even if the outcome is unknown.
      refuse(ctx, refusalOf(outcome), outcome.outcome === 'not_done' || key !== undefined);
    } else sendMessages(ctx, encode(outcome), nextToken(lamportTime, outcome.firstLamport + outcome.count - 1));
  });
}

const encodeAppended = (done: Appended): string =>
  `{"id":${done.firstId},"lamport_timestamp":${done.firstLamport},"node_id":${done.nodeId},` +
  `"seen":${done.seen},"physical_timestamp":${done.physicalSeconds}}\n`;

function encodeAppendedBatch({ firstId, firstLamport, count, nodeId, seen, physicalSeconds }: Appended): string {
  let messages = '';
  for (let i = 0; i < count; i++) {
    messages += `${i === 0 ? '' : ','}{"id":${firstId + i},"lamport_timestamp":${firstLamport + i}}`;
  }
  return (
    `{"count":${count},"first_id":${firstId},"messages":[${messages}],"node_id":${nodeId},` +
    `"seen":${seen},"physical_timestamp":${physicalSeconds}}\n`
  );
}
