/**
 * Runs one call by its declaration, whether it came through Koa, past Koa or over a socket. Every call is checked in this order:
 *
 *   local only > plain rights > options > path > rights to the path > state of the node > query > headers > memory > body > rights to the input > handler
 *
 * So a caller who lacks a right that follows from the path cannot make the node read a body.
 */

import { type Call, writesToLog } from '../../api/call.ts';
import { maxBodyBytes } from '../../api/content.ts';
import { HttpError, invalid, orThrow, refusalOf } from '../../api/errors.ts';
import { parametersOf, parseQuery, type Query, withOnly } from '../../api/parsing/query.ts';
import { parseParameters } from '../../api/schema/parse.ts';
import { owned } from '../../protocol/formats/bytes.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { abandon, jsonType, refuse, send, sendNothing } from '../answer/answer.ts';
import { writeAuditLog } from '../auth/auditLog.ts';
import { isLocal } from '../auth/local.ts';
import { requireNeeds, requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { AnswerTurn } from '../load/answerTurn.ts';
import { Holding } from '../load/callMemory.ts';
import { type Write, type WriteOptions, writeOptionsOf } from '../request/writes.ts';
import { bodyOf } from './body.ts';
import { wordedFor } from './jobWording.ts';
import { optionCheck } from './options.ts';
import { answered, JsonText, type Route, WithStatus } from './route.ts';

/** The parameters of a path, as a router has found them. */
export type PathTexts = Readonly<Record<string, string | undefined>>;
/** Answers the call. It rejects only for a bug. */
export type Dispatch = (edge: Edge, ctx: Exchange, texts: PathTexts) => Promise<void>;

type Values = Readonly<Record<string, unknown>>;
const none: Values = {};
const noBytes = Buffer.alloc(0);

export function dispatcherOf({ call, handle }: Route): Dispatch {
  const plainRights = typeof call.rights === 'string' ? [] : call.rights;
  const isAdmin = call.effect === 'control' && plainRights.includes('admin');
  const checkOptions = optionCheck(call);
  const queryIn = queryParserOf(call);
  // A write that takes no body still reads it, so that it is not carried out before the request is complete.
  const readsBody = call.body ? call.body.parse !== undefined : writesToLog(call);
  const maxBytes = call.body?.maxBytes ?? maxBodyBytes;
  return async (edge, ctx, texts) => {
    let options: WriteOptions | undefined;
    let holding: Holding | undefined;
    const turn = new AnswerTurn(edge.answerRoom, ctx, call.effect === 'read');
    try {
      if (call.isLocalOnly && !isLocal(ctx)) throw new HttpError('NOT_FOUND');
      if (call.rights !== 'none') orThrow(requireRights(edge, ctx, plainRights));
      if (isAdmin && !edge.access.isNeeded && !isLocal(ctx)) throw onlyFromThisMachine();
      checkOptions(ctx.req);
      const params = call.params ? parseParameters(call.params, { get: (name) => texts[name] }) : none;
      if (call.needs && edge.access.isNeeded) requireNeeds(edge, ctx, call.needs(params));
      requireAble(edge, call);
      const query = queryIn(ctx.req.url ?? '');
      if (writesToLog(call)) options = writeOptionsOf(edge.node, ctx, query.timeout as number);
      holding = new Holding(edge.callMemory, call, query);
      holding.addHead(ctx);
      // On a socket the body is a part of its frame, which must not stay in memory for a long wait.
      if (holding.isForNews && ctx.whole) ctx.whole = owned(ctx.whole);
      const bytes = readsBody ? await bodyOf(edge, ctx, holding, maxBytes) : noBytes;
      if (bytes === undefined) return abandon(ctx);
      const body = bodyIn(call, bytes);
      if (call.needsForInput && edge.access.isNeeded)
        requireNeeds(edge, ctx, call.needsForInput({ params, query, body }));
      const write = options && writeOf(options, bytes);
      sendResult(ctx, call, await handle({ edge, ctx, holding, turn, params, query, body, write } as never));
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      const isHarmless =
        call.effect === 'read' || call.isRepeatable || error.isRepeatable || options?.key !== undefined;
      refuse(ctx, wordedFor(call, error, texts.name), isHarmless || error.outcome === 'not_done');
    } finally {
      holding?.release();
      turn.end();
      if (isAdmin) writeAuditLog(edge, ctx);
    }
  };
}

const onlyFromThisMachine = (): HttpError =>
  new HttpError('TOKEN_REQUIRED', 'this node has no API token, so only its own machine may change the cluster', {
    hint: 'Send the request from the machine that runs the node, or give all nodes an API_TOKEN.',
  });

function queryParserOf({ query: fields = {}, ignoresOtherParameters }: Call): (url: string) => Values {
  const names = Object.keys(fields);
  if (names.length === 0) return () => none;
  const textsIn = (url: string): Query | HttpError => {
    if (!ignoresOtherParameters) return parametersOf(url, names);
    return parseQuery(ignoresOtherParameters === 'evenMalformed' ? withOnly(names, url) : url);
  };
  const parse = (url: string): Values => parseParameters(fields, orThrow(textsIn(url)));
  // Most hot calls have no query.
  const defaults = Object.values(fields).every(({ isOptional }) => isOptional) ? parse('') : undefined;
  return (url) => (defaults && !url.includes('?') ? defaults : parse(url));
}

/** Throws if the state of the node rules the call out. */
function requireAble(edge: Edge, call: Call): void {
  if (call.path.startsWith('/v1/queues')) requireRaisedLog(edge);
  if (writesToLog(call)) requireWritable(edge, call);
}

function requireWritable({ node }: Edge, { effect }: Call): void {
  const busy = node.writeRefusal();
  if (busy && !(effect === 'change' && busy.code === 'DISK_FULL')) throw refusalOf(busy);
}

/**
 * In a log that no leader has raised to the floor yet, a queue may be undeclared and its jobs without a state (R40). An empty log has
 * no such queue, so the first calls to a new cluster wait for its leader like any others. The code sends clients to another node, because
 * this one may be cut off from peers that are well.
 */
function requireRaisedLog({ node }: Edge): void {
  const view = node.streams.view();
  if (view.kind !== 'view' || view.format >= floorFormat) return;
  if (view.table.size + view.table.groups.size + node.status().lastId === 0) return;
  throw new HttpError('STARTING', `the log is still in format ${view.format}`, {
    hint: `The leader raises it to format ${floorFormat}. If this lasts, see why: distributed-log status`,
  });
}

function bodyIn({ method, body }: Call, bytes: Buffer): unknown {
  if (method === 'DELETE' && bytes.length > 0) throw invalid('DELETE takes no body, so nothing was deleted');
  return body?.parse?.(bytes);
}

const writeOf = ({ timeoutMs, lamportTime, key, keySince }: WriteOptions, body: Buffer): Write => ({
  timeoutMs,
  lamportTime,
  key,
  keySince,
  body,
});

function sendResult(ctx: Exchange, { answers }: Call, result: unknown): void {
  if (result === answered) return abandon(ctx);
  if (result === undefined) return sendNothing(ctx);
  const status = result instanceof WithStatus ? result.status : answers.find(({ form }) => form === 'json')?.status;
  const value: unknown = result instanceof WithStatus ? result.value : result;
  send(ctx, status ?? 200, jsonType, `${value instanceof JsonText ? value.text : JSON.stringify(value)}\n`);
}
