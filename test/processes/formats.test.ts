/**
 * This release must open, without loss, the data that earlier releases wrote. `test/formats/` has a folder per format version.
 *
 * `1` was written by commit 2ecb1f5: three data directories from a five-node cluster, all killed with -9.
 * - Node 4 was the last leader and has the whole log. Its newest messages are in a second segment.
 * - Node 5 led twice. It has replaced ten uncommitted entries, ends with ten more, and lacks everything after them.
 * - Node 1 stopped early and is megabytes behind.
 * `messages.ndjson` is the result of a linearizable read at node 4 at that time.
 *
 * `2`, `3` and `4` were written by versions 0.3.0, 0.6.0 and 0.7.0: one node, killed with -9, to which the session `kept` had
 * sent `line 1` to `line 600` in two streams. In `3` and `4`, messages before 400 are trimmed; a key checkpoint holds their keys.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../actors/protocol/membership/configuration.ts';
import { connect } from '../../client/node.ts';
import { withCluster } from '../support/realCluster.ts';
import { someOf } from '../support/seeds.ts';

const Formats = suite('stored data of earlier releases');

const formats = fileURLToPath(new URL('../../../test/formats', import.meta.url));
const unpacked = (path: string): Buffer => gunzipSync(readFileSync(`${path}.gz`));

function unpackFolder(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const name of readdirSync(from)) {
    const file = name.replace(/\.gz$/, '');
    writeFileSync(join(to, file), unpacked(join(from, file)));
  }
}

Formats(
  'version 1, with several leaders, truncated entries and lagging nodes, is complete everywhere and writable',
  async () => {
    const folder = join(formats, '1');
    const whole = unpacked(join(folder, 'messages.ndjson'));
    await withCluster({ nodes: 5 }, async (cluster) => {
      const ids = [1, 4, 5];
      for (const id of ids) unpackFolder(join(folder, `${id}`), cluster.node(id).dataDir);
      cluster.start(...ids);
      await cluster.ready(...ids);
      for (const id of ids)
        assert.ok((await cluster.node(id).messages()).equals(whole), `node ${id} shows other messages`);

      const count = whole.toString().trimEnd().split('\n').length;
      assert.is((await cluster.node(1).post('of this release')).json.id, count + 1);
    });
  },
);

for (const version of someOf([2, 3, 4]))
  Formats(
    `version ${version} is complete, keeps a session's keys, and the session resumes in the newest format`,
    async () => {
      const folder = join(formats, `${version}`);
      await withCluster({ nodes: 1 }, async (cluster) => {
        const node = cluster.node(1);
        unpackFolder(join(folder, '1'), node.dataDir);
        cluster.start();
        await cluster.ready();
        assert.ok((await node.messages()).equals(unpacked(join(folder, 'messages.ndjson'))));
        assert.is((await node.call('/messages/450/relation/451')).json.relation, 'concurrent', 'each is a write');
        assert.is((await node.call('/cluster', { method: 'PATCH', body: `{"format":${newestFormat}}` })).status, 200);

        const log = connect(`http://127.0.0.1:${node.port}`);
        await log.appendFrom(
          Array.from({ length: 900 }, (_, i) => `line ${i + 1}`),
          { session: 'kept' },
        );
        await log.close();
        for (const n of [7, 450, 601, 900]) {
          assert.is((await node.post(`line ${n}`, { key: `kept:${n}` })).json.id, n);
          assert.is((await node.post('another', { key: `kept:${n}` })).json.code, 'KEY_REUSED');
        }
        assert.is((await node.post('the next')).json.id, 901);
      });
    },
  );

Formats.run();
