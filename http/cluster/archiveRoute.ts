/** `GET /cluster/archive`: how far the archive is behind. */
import type { Context } from 'koa';
import { archiveProgressOf } from '../../diagnosis/cluster/archiveProgress.ts';
import { sendJson } from '../answer/answer.ts';
import type { Edge } from '../edge.ts';

export async function getArchiveProgress({ node }: Pick<Edge, 'node'>, ctx: Context): Promise<void> {
  sendJson(ctx, 200, await archiveProgressOf(node));
}
