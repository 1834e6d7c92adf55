/** Other users of a node's machine must reach its data neither through its files nor through its peer port. */
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { run } from '../command/running.ts';
import { untilTrue, withCluster } from '../support/realCluster.ts';

const Privacy = suite('other local users');

/** The files of the lock hold no data, and root and the folder's owner must both be able to use them. */
const pathsIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => !name.includes('.lock'))
    .map((name) => join(folder, name));

Privacy("cannot read a node's data, its log file, its archive or a backup", () =>
  withCluster({ nodes: 1 }, async (cluster) => {
    const node = cluster.node(1);
    const archive = join(cluster.folder, 'archive');
    mkdirSync(archive, 0o700);
    node.env.ARCHIVE_URL = pathToFileURL(archive).href;
    cluster.start();
    await cluster.ready();
    await node.post('private');
    assert.is((await run([node.url], ['backup', join(cluster.folder, 'backup.ndjson')])).code, 0);
    await untilTrue('an object in the archive', () => pathsIn(archive).length > 2);
    await node.kill();
    const readable = pathsIn(cluster.folder).filter((path) => (statSync(path).mode & 0o077) !== 0);
    assert.equal(readable, []);
  }),
);

Privacy('cannot join a node that has a token, but no secret', () =>
  withCluster({ nodes: 1, env: { API_TOKEN: 'the-token', CLUSTER_SECRET: '' } }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    const other = await cluster.join(2);
    Object.assign(other.env, { API_TOKEN: '', PEER_HOST: '127.0.0.1' });
    other.start();
    assert.match((await cluster.node(1).logged('greeting_refused')).msg, /secret/i);
  }),
);

Privacy.run();
