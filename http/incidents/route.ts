/** `GET /incidents`: what happened to the cluster in a given period and why, as far as the reachable nodes know. */
import type { Context } from 'koa';
import { incidentsIn } from '../../diagnosis/incidents/investigate.ts';
import { refuse, sendJson } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Edge } from '../edge.ts';
import { parametersOf } from '../request/query.ts';
import { spanIn } from './span.ts';

type Needs = Pick<Edge, 'node' | 'incidentHistory'>;

export async function getIncidents(edge: Needs, ctx: Context): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['from', 'to', 'since']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const span = spanIn(query, Date.now());
  if (span instanceof HttpError) return refuse(ctx, span);
  const isWanted = (): boolean => !ctx.req.socket.destroyed;
  const found = await incidentsIn(edge, span, isWanted);
  if (found) sendJson(ctx, 200, found);
}
