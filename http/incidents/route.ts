/** `GET /incidents`: what happened to the cluster in a given period and why, as far as the reachable nodes know. */
import type { Context } from 'koa';
import { refuse, sendJson } from '../answer/answer.ts';
import { Refusal } from '../answer/errors.ts';
import type { Edge } from '../edge.ts';
import { parametersOf } from '../request/query.ts';
import { judge } from './judge.ts';
import { historyRequest, pastIn } from './recalled.ts';
import { spanIn } from './span.ts';
import type { IncidentsView, NodePast } from './view.ts';

type Needs = Pick<Edge, 'node' | 'incidentHistory'>;

/** Noticing a silent leader (PROTOCOL §5, TS) and reporting it takes this long, plus `roundTrips` round trips. */
const noticedMs = 350;
const roundTrips = 3;

export async function getIncidents(edge: Needs, ctx: Context): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['from', 'to', 'since']);
  if (query instanceof Refusal) return refuse(ctx, query);
  const span = spanIn(query, Date.now());
  if (span instanceof Refusal) return refuse(ctx, span);
  sendJson(ctx, 200, await incidentsIn(edge, span.from, span.to));
}

async function incidentsIn({ node, incidentHistory }: Needs, from: number, to: number): Promise<IncidentsView> {
  const told = await node.recall(historyRequest(from, to, Date.now()));
  const { nodeId, peers } = node.status();
  const own: NodePast = {
    id: nodeId,
    heard: 'itself',
    clock: { ahead_ms: 0, within_ms: 0 },
    ...incidentHistory.past(from, to),
  };
  const nodes = [own, ...(await Promise.all(told.map(pastIn)))].sort((a, b) => a.id - b.id);
  const farthestMs = Math.max(0, ...peers.map(({ rttMs }) => rttMs ?? 0));
  const until = Math.min(to, Date.now() - noticedMs - Math.ceil(roundTrips * farthestMs));
  return { node: nodeId, from, to, nodes, ...judge(nodes, from, Math.max(from, until)) };
}
