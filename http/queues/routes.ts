/** The routes of job queues. The handlers check rights, because those depend on the queue's name. */
import { queueNamePattern } from '../../actors/protocol/jobs/names.ts';
import { refuse } from '../answer/answer.ts';
import { invalid } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { AddRoute, Method } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import { postPause, putQueue } from './controls.ts';
import { queueNameRule } from './settings.ts';
import { claimJob, completeJob, failJob, renewJob } from './workers.ts';

type Handler = (edge: Edge, ctx: LiveExchange, name: string) => Promise<void>;

/** The calls to one queue. A socket carries them too. */
export const queueCalls: readonly (readonly [method: Method, pattern: string, handle: Handler])[] = [
  ['POST', '/v1/queues/:name/claim', claimJob],
  ['POST', '/v1/queues/:name/renew', renewJob],
  ['POST', '/v1/queues/:name/complete', completeJob],
  ['POST', '/v1/queues/:name/fail', failJob],
  ['POST', '/v1/queues/:name/pause', (edge, ctx, name) => postPause(edge, ctx, name, 'pause')],
  ['POST', '/v1/queues/:name/resume', (edge, ctx, name) => postPause(edge, ctx, name, 'resume')],
  ['PUT', '/v1/queues/:name', putQueue],
];

export function inQueue(edge: Edge, ctx: LiveExchange, name: string, handle: Handler): Promise<void> | void {
  return queueNamePattern.test(name) ? handle(edge, ctx, name) : refuse(ctx, invalid(queueNameRule));
}

export function addQueueRoutes(add: AddRoute, edge: Edge): void {
  for (const [method, pattern, handle] of queueCalls)
    add(method, pattern, (ctx) => inQueue(edge, ctx, ctx.params.name ?? '', handle));
}
