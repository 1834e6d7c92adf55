/** `POST /` and `POST /messages`. Each turns a request into one write, and the write's outcome into a response. */
import { type Appended, isError } from '../../actors/facade.ts';
import { bodyHashOf } from '../../actors/protocol/dedup/keys.ts';
import { abandon, refuse, sendMessages } from '../answer/answer.ts';
import { HttpError, invalid, refusalOf } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { type BodyBounds, hasBody, readBody } from '../request/body.ts';
import { checkForReplacedLog, nextToken } from '../request/lamportTime.ts';
import { type Query, timeouts } from '../request/query.ts';
import { maxBatchBodyBytes, type WriteOptions, writeHeadOf } from '../request/writes.ts';
import {
  type BodyType,
  bodyTypeOf,
  maxMessageBytes,
  maxSingleBodyBytes,
  messageOfField,
  parseBatch,
  parseMessage,
} from './requests.ts';

type Needs = Pick<Edge, 'node' | 'limits' | 'bodyRoom' | 'turns'>;

const batchRules = { timeouts, isKeyed: true };
const singleRules = { ...batchRules, parameters: ['message', 'timeout'] };

/** Accepts `{"message": "…"}`, a text body, a form, or `?message=…`. */
export async function postMessage(edge: Needs, ctx: Exchange): Promise<void> {
  const head = writeHeadOf(edge.node, ctx.req, singleRules);
  if (head instanceof HttpError) return refuse(ctx, head);
  const found = head.query.has('message') ? messageOfQuery(ctx, head.query) : messageOfBody(edge, ctx);
  const contents = found instanceof Promise ? await found : found;
  if (contents === undefined) return abandon(ctx);
  if (contents instanceof HttpError) return refuse(ctx, contents);
  await append(edge, ctx, head, contents, encodeAppended);
}

/** Accepts a JSON array or NDJSON, and appends it as one atomic write with consecutive ids. */
export async function postMessages(edge: Needs, ctx: Exchange): Promise<void> {
  const head = writeHeadOf(edge.node, ctx.req, batchRules);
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
  if (hasBody(ctx.req)) return invalid('send the message in the query or in the body, not both');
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
  { timeoutMs, lamportTime, key, keySince }: WriteOptions,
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
  const outcome = isError(said) ? await checkForReplacedLog(node, lamportTime, said) : said;
  return edge.turns.run(() => {
    if (isError(outcome)) {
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
