import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../testing/cluster.ts';
import { callAt } from '../support/nodeCalls.ts';
import { folderOf, unpacked } from './folders.ts';

export const useFormat5 = (cluster: TestCluster): Promise<void> => useFormat(cluster, 5);

/** Gives a cluster of one node a log of format 5 or later that has no streams yet. */
export async function useFormat(
  cluster: TestCluster,
  format: number,
  headers: Record<string, string> = {},
): Promise<void> {
  const [node, folder] = [cluster.node(1), join(folderOf(4), '1')];
  await node.kill();
  const names = readdirSync(folder).map((name) => name.replace(/\.gz$/, ''));
  node.files = new Map(names.map((name) => [name, unpacked(join(folder, name))]));
  await node.start();
  await cluster.settle();
  assert.is(
    (await callAt(node, '/cluster', { method: 'PATCH', headers, body: JSON.stringify({ format }) })).status,
    200,
  );
}
