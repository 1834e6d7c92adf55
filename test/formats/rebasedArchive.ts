/**
 * From format 11, `rebased` is a second archive, in which a base has replaced chunks (R152). That needs a retention that has passed,
 * so the archive of the saved folder cannot have one.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import * as assert from 'uvu/assert';
import { run } from '../command/running.ts';
import { inProcess, withInProcessCluster } from '../support/inProcessCluster.ts';
import { urlsOf } from '../support/operator.ts';
import { untilTrue, withCluster } from '../support/realCluster.ts';
import { postJson } from '../support/shopLoad.ts';
import { ok, valuesOf } from '../support/wholeReads.ts';
import { filesIn, folderOf, unpackFolder } from './folders.ts';

const rounds = Array.from({ length: 12 }, (_, i) => `round ${i + 1}`);

const hasUsedBase = (archive: string): boolean => filesIn(archive).some((name) => name.endsWith('/used'));

export async function saveRebasedArchive(archive: string): Promise<void> {
  await withCluster({ nodes: 1, env: { ARCHIVE_URL: pathToFileURL(archive).href } }, async (cluster) => {
    const node = inProcess(cluster, cluster.node(1));
    node.start();
    await cluster.ready();
    const append = (stream: string, value: string) =>
      ok(postJson(node, '/v1/append', { appends: [{ stream, values: [value] }] }));
    await ok(node.call('/cluster', { method: 'PATCH', body: '{"archive":{"seconds":60}}' }));
    for (const round of rounds) {
      await append('rounds', round);
      for (let i = 0; i < 3; i++) await append('padding', '.'.repeat(3_400_000));
      assert.is((await node.call('/v1/stream/padding', { method: 'DELETE' })).status, 204);
    }
    const hasLostChunks = async (): Promise<boolean> => {
      await node.clock?.skip(5000);
      return hasUsedBase(archive) && filesIn(archive).filter((name) => name.includes('/chunks/')).length <= 2;
    };
    await untilTrue('a base to replace chunks', hasLostChunks, 120_000);
    await node.kill();
  });
}

export async function restoresRebasedArchive(version: number): Promise<void> {
  await withInProcessCluster({ nodes: 1 }, async (cluster) => {
    const node = cluster.node(1);
    const archive = join(cluster.folder, 'archive');
    unpackFolder(join(folderOf(version), 'rebased'), archive);
    assert.ok(hasUsedBase(archive));
    const url = pathToFileURL(archive).href;
    node.env.ARCHIVE_URL = url;
    for (const words of [
      ['verify', url],
      ['restore', url, node.dataDir],
    ]) {
      const { code, err } = await run(urlsOf([node]), ['archive', ...words], { env: { NODE_ID: '1' } });
      assert.is(code, 0, err);
    }
    cluster.start();
    await cluster.ready();
    assert.equal(await valuesOf(node, 'rounds'), rounds);
  });
}
