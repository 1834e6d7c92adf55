/** The four calls of a worker that knows nothing of streams. Each becomes the matching call to the queue's group. */
import { isActive } from '../../actors/protocol/jobs/state.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange, LiveExchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { type ReceiptCall, type ReceiptKind, receiptCallIn } from '../groups/bodies.ts';
import { postClaim } from '../groups/claimRoute.ts';
import { settleLease } from '../groups/receiptRoutes.ts';
import { Fields } from '../request/fields.ts';
import { defaultTimeoutMs, timeouts } from '../request/query.ts';
import { writeHeadOf } from '../request/writes.ts';
import { activeQueue } from './access.ts';
import { declareQueue, denialToWork, findQueue } from './calls.ts';
import { objectJson, type Texts } from './objectJson.ts';

export async function claimJob(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const head = denialToWork(edge, ctx, name) ?? writeHeadOf(edge.node, ctx.req, { timeouts: { ...timeouts, min: 0 } });
  if (head instanceof HttpError) return refuse(ctx, head);
  // The call's own timeout is about the wait for a job, and may be 0.
  const found = await declareQueue(edge, ctx, name, { ...head, timeoutMs: defaultTimeoutMs });
  if (found instanceof HttpError) return refuse(ctx, found, true);
  const queue = isActive(found.group) ? found : await activeQueue(edge, name, found.view, defaultTimeoutMs);
  return queue instanceof HttpError ? refuse(ctx, queue) : postClaim(edge, ctx, name, { asJob: true });
}

/** Returns a handler for a call with a receipt and these other fields. `translate` gives the fields of the group's call. */
function settling(kind: ReceiptKind, known: readonly string[], translate: (fields: Fields) => Texts) {
  const parse = (body: Buffer): ReceiptCall | HttpError => {
    const fields = new Fields(body, ['receipt', ...known]);
    const json = objectJson({}, { receipt: fields.raw('receipt'), ...translate(fields) });
    return fields.error ?? receiptCallIn(kind, Buffer.from(json));
  };
  return async (edge: Edge, ctx: Exchange, name: string): Promise<void> => {
    const head = denialToWork(edge, ctx, name) ?? writeHeadOf(edge.node, ctx.req, { isKeyed: true });
    const queue = head instanceof HttpError ? head : await findQueue(edge, name, head);
    return queue instanceof HttpError ? refuse(ctx, queue) : settleLease(edge, ctx, name, kind, parse);
  };
}

export const renewJob = settling('renew', [], () => ({}));

export const completeJob = settling('ack', ['result'], (fields) => ({
  outcome: fields.has('result') ? `{"result":${fields.raw('result') ?? 'null'}}` : '{}',
}));

export const failJob = settling('fail', ['error', 'retry_after_ms', 'permanent'], (fields) => ({
  ...errorIn(fields),
  retry_after_ms: fields.raw('retry_after_ms'),
  permanent: fields.raw('permanent'),
}));

/** The status of a job shows the short `error`, and its attempts show what was `thrown`. */
function errorIn(fields: Fields): Texts {
  const json = fields.raw('error') ?? '';
  if (json.startsWith('"')) return { error: json, thrown: json };
  const thrown = new Fields(Buffer.from(json), ['name', 'message', 'stack', 'cause'], 'error');
  const [name, message] = ['name', 'message', 'stack'].map((field) => thrown.text(field));
  if (json.startsWith('{')) fields.error ??= thrown.error;
  if (!message && !name) fields.fail('"error" must be a string, or an object with a "message" or a "name"');
  return { error: JSON.stringify(message || name), thrown: json };
}
