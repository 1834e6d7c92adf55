/** `GET /cluster/space`: what to do about disk space. */
import type { Context } from 'koa';
import { spaceViewOf } from '../../../diagnosis/cluster/space/facts.ts';
import type { MayRead } from '../../../diagnosis/cluster/space/keptPrefixes.ts';
import { sendJson } from '../../answer/answer.ts';
import { covers, grantFor } from '../../auth/covers.ts';
import type { Edge } from '../../edge.ts';

export async function getSpace({ node, access }: Pick<Edge, 'node' | 'access'>, ctx: Context): Promise<void> {
  sendJson(ctx, 200, await spaceViewOf(node, readableBy(access, ctx)));
}

/** This also works for /health, which needs no token. */
export function readableBy(access: Edge['access'], { req }: Context): MayRead {
  if (!access.isNeeded || access.tokenFor !== 'all') return () => true;
  return (streams) => access.callerOf(req)?.may.some((held) => covers(held, grantFor('read', streams))) ?? false;
}
