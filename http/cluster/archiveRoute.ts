/** `GET /cluster/archive`: how far the archive is behind. */
import type { Context } from 'koa';
import { sendJson } from '../answer/answer.ts';
import type { Edge } from '../edge.ts';
import { archiveProgressOf } from './archiveProgress.ts';

export async function getArchiveProgress({ node }: Pick<Edge, 'node'>, ctx: Context): Promise<void> {
  sendJson(ctx, 200, await archiveProgressOf(node));
}
