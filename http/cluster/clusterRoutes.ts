/**
 * `GET /cluster` shows the membership and settings, and `PATCH /cluster` changes them (R28).
 *
 * The leader decides which changes are allowed, and when (actors/protocol/membership/changes.ts).
 */
import type { Context } from 'koa';
import { isError, type OrderOutcome, type RequestError } from '../../actors/facade.ts';
import { changeIn } from '../../actors/protocol/membership/changes.ts';
import { maxVoters } from '../../actors/protocol/membership/configuration.ts';
import { leaderTooOld } from '../../diagnosis/cluster/clusterAdvice.ts';
import { viewOf } from '../../diagnosis/cluster/clusterView.ts';
import { abandon, refuse, sendJson } from '../answer/answer.ts';
import { HttpError, invalid, refusalOf } from '../answer/errors.ts';
import { isLocal } from '../auth/guards.ts';
import type { Edge } from '../edge.ts';
import { lamportTimeOf } from '../request/lamportTime.ts';
import { objectIn } from '../request/objectBody.ts';
import { parseInteger } from '../request/query.ts';

type Needs = Pick<Edge, 'node' | 'log' | 'access' | 'limits' | 'bodyRoom'>;

const bodyBytesMax = 4096;

/** The ETag is the revision, so a client can make a change conditional with `If-Match`. */
export function getCluster({ node }: Needs, ctx: Context): void {
  const view = viewOf(node.cluster());
  sendJson(ctx, 200, view, ['ETag', `"${view.revision}"`]);
}

export async function patchCluster(edge: Needs, ctx: Context): Promise<void> {
  const { node, log, limits, bodyRoom: room, access } = edge;
  // If tokens are configured, auth/guards.ts has already checked this one. Without tokens, only local callers are allowed.
  if (!access.isNeeded && !isLocal(ctx)) return refuse(ctx, onlyHere());
  const token = lamportTimeOf(node, ctx.req); // A change that is meant for another log must not apply to this one.
  if (token instanceof HttpError) return refuse(ctx, token);
  const revision = revisionIn(ctx.req.headers['if-match']);
  if (revision instanceof HttpError) return refuse(ctx, revision);
  const given = await objectIn(ctx, { maxBytes: bodyBytesMax, stallMs: limits.stallMs, room });
  if (given === undefined) return abandon(ctx);
  if (given instanceof HttpError) return refuse(ctx, given);
  const change = changeIn(given);
  if (change === null) return refuse(ctx, invalid(accepted));
  ctx.state.asked = JSON.stringify(change);
  log.write('info', 'cluster_change_asked', 'received a request to change the cluster', { change: ctx.state.asked });
  const tooOld = leaderTooOld(viewOf(node.cluster()));
  if (tooOld !== null) return refuse(ctx, new HttpError('CLUSTER_REFUSED', tooOld));
  const before = node.cluster().revision;
  const outcome = await node.order({ revision, change });
  if (outcome.kind !== 'done') return refuse(ctx, refusalIn(outcome));
  ctx.state.result = { revision: outcome.revision, changed: outcome.revision !== before };
  sendJson(ctx, 200, { revision: outcome.revision });
}

const accepted =
  `the body must be {"voters": [8001, {"id": 8002, "disk": "…"}, …]} with up to ${maxVoters} nodes, {"format": 3}, ` +
  '{"first_id": 1200000}, {"keep": {"bytes": 50000000000, "seconds": 604800}}, {"next_id": 1200000}, ' +
  '{"archive": {"seconds": 2592000}}, or {"archive": "off"}';

const onlyHere = (): HttpError =>
  new HttpError('TOKEN_REQUIRED', 'this node has no API token, so only its own machine may change the cluster', {
    hint: 'Send the request from the machine that runs the node, or give all nodes an API_TOKEN.',
  });

/** Parses `If-Match`. Returns null if the change is unconditional. */
function revisionIn(header: string | undefined): number | null | HttpError {
  if (header === undefined || header === '*') return null;
  const revision = parseInteger(/^"(\d+)"$/.exec(header.trim())?.[1] ?? '');
  return revision ?? new HttpError('HEADER_INVALID', 'If-Match must be the ETag of GET /cluster, such as "7"');
}

export function refusalIn(outcome: Exclude<OrderOutcome | RequestError, { kind: 'done' }>): HttpError {
  if (isError(outcome)) return refusalOf(outcome);
  if (outcome.kind === 'refused') return new HttpError(outcome.code, outcome.reason);
  const hint =
    'The change may have been applied, or may still be. Check GET /cluster. It is safe to repeat the request.';
  return new HttpError('OUTCOME_UNKNOWN', 'no leader completed the change in time', { hint }, { outcome: 'unknown' });
}
