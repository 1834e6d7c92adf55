/** Helpers for tests in which a real node's disk fills up. */

import type { Append } from '../history/history.ts';
import type { Disks } from '../torture/root/disks.ts';
import { startLoad } from './loadClient.ts';
import type { RealCluster } from './realCluster.ts';

/** Large enough that a few messages fill a segment, because each write may be slow on a busy machine. */
export const largeBytes = 400_000;

/** Fills this node's disk, then writes to the cluster until the node logs that its disk is full. */
export async function filled(cluster: RealCluster, disks: Disks, id: number): Promise<readonly Append[]> {
  await disks.fill(id);
  const load = startLoad({
    name: `fill${id}`,
    targets: cluster.targets,
    connections: 4,
    bytes: largeBytes,
    timeoutMs: 3_000,
    thinkMs: 0,
  });
  await cluster.node(id).logged('disk_full');
  // The cluster must accept further writes while this node cannot store any.
  await load.progress(20);
  return load.stop();
}

export const saysFull = async (cluster: RealCluster, id: number): Promise<boolean> =>
  (await cluster.node(id).health())?.json.disk_full === true;
