/** What all stream writes have in common: reading the call, and sending it to the leader. */
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { formatOfStreams } from '../../actors/protocol/streams/limits.ts';
import type { Operation } from '../../actors/protocol/streams/operations.ts';
import type { StreamRequest } from '../../actors/protocol/streams/requests.ts';
import type { Step } from '../../actors/protocol/streams/steps.ts';
import { abandon, refuse } from '../answer/answer.ts';
import { HttpError, refusalOf } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { lamportTimeOf, nextToken } from '../messages/lamportTime.ts';
import { maxBatchBodyBytes } from '../messages/requests.ts';
import { keyOf, keySinceOf } from '../messages/writes.ts';
import { readBody } from '../request/body.ts';
import { integerOf, maxTimeoutMs, parseQuery } from '../request/query.ts';
import { setHeaders } from './answers.ts';
import { viewAt } from './views.ts';

export type WriteNeeds = Pick<Edge, 'node' | 'access' | 'limits' | 'bodyRoom' | 'turns'>;

export interface Call {
  readonly body: Buffer;
  readonly timeoutMs: number;
  readonly lamportTime: Lamport | undefined;
  readonly key?: string | undefined;
  readonly keySince?: Lamport | undefined;
}
export interface Result {
  /** The first logged operation and its time. There is no operation if the write repeated an idempotency key. */
  readonly head: Operation | undefined;
  readonly at: Lamport;
}

/** The default is long, because a single 503 ends the protocol's idempotent producer. */
const writeTimeouts = { min: 1, max: maxTimeoutMs, otherwise: maxTimeoutMs };

/** Reads what all writes have in common. If that fails, it answers the client and resolves to undefined. */
export async function callOf(
  { node, limits, bodyRoom }: WriteNeeds,
  ctx: Exchange,
  { isKeyed = false, timeouts = writeTimeouts } = {},
): Promise<Call | undefined> {
  const fail = (refusal: HttpError): undefined => void refuse(ctx, refusal);
  const busy = node.writeRefusal();
  if (busy) return fail(refusalOf(busy));
  const query = parseQuery(ctx.req.url ?? '');
  if (query instanceof HttpError) return fail(query);
  const timeoutMs = integerOf(query, 'timeout', timeouts);
  if (timeoutMs instanceof HttpError) return fail(timeoutMs);
  const lamportTime = lamportTimeOf(node, ctx.req);
  if (lamportTime instanceof HttpError) return fail(lamportTime);
  const key = isKeyed ? keyOf(ctx.req) : undefined;
  if (key instanceof HttpError) return fail(key);
  const keySince = isKeyed ? keySinceOf(ctx.req, key) : undefined;
  if (keySince instanceof HttpError) return fail(keySince);
  const bounds = { maxBytes: maxBatchBodyBytes, stallMs: limits.stallMs, room: bodyRoom };
  const body = ctx.whole ?? (await readBody(ctx.req, ctx.res, bounds));
  if (body === undefined) return void abandon(ctx);
  return body instanceof HttpError ? fail(body) : { body, timeoutMs, lamportTime, key, keySince };
}

/** If the write fails without a logged result, this answers the client and resolves to undefined. */
export async function submit(
  { node, turns }: WriteNeeds,
  ctx: Exchange,
  steps: readonly Step<StreamRequest>[],
  options: Omit<Call, 'body'>,
): Promise<Result | undefined> {
  const now = node.streams.view();
  const view =
    now.kind === 'view' && now.format >= formatOfStreams ? now : await viewAt(node, { timeoutMs: options.timeoutMs });
  if (view instanceof HttpError) return void refuse(ctx, view);
  const outcome = await node.streams.write(steps, options);
  await turns.run(() => {}); // One commit may answer a thousand calls.
  if (outcome.kind === 'trouble') {
    const isRetrySafe = options.key !== undefined || steps.some(({ head }) => head.kind !== 'append' || head.producer);
    return void refuse(ctx, refusalOf(outcome), isRetrySafe || outcome.outcome === 'not_done');
  }
  const head = outcome.steps?.[0]?.head;
  const last = outcome.firstLamport + (head?.kind === 'refused' ? 0 : outcome.count - 1);
  setHeaders(ctx, { 'Lamport-Time': nextToken(options.lamportTime, last) });
  return { head, at: outcome.firstLamport };
}
