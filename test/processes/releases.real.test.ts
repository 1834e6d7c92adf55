/** This release shares data directories with the last one. test/formats/ has the data of earlier ones. */
import { readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { lastRelease } from '../../tools/harness/releases.ts';
import { isSummary } from '../support/crashDisk.ts';
import { type RealNode, untilTrue, withCluster } from '../support/realCluster.ts';

const Releases = suite('the last release');

const summaries = ({ dataDir }: RealNode): string[] => readdirSync(dataDir).filter(isSummary);

Releases(`${lastRelease} and this release take turns on a data directory that ${lastRelease} created`, async () => {
  await withCluster({ nodes: 1, env: { SEGMENT_MB: '16' } }, async (cluster) => {
    const node = cluster.node(1);
    const written: string[] = [];
    for (const each of [lastRelease, undefined, lastRelease, undefined]) {
      node.release = each;
      node.start();
      await cluster.ready();
      const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
      if (each) assert.match(body.toString(), `version="${each}"`);
      written.push(`${written.length}`);
      const log = connect(`http://127.0.0.1:${node.port}`);
      const { lamport } = await log.append(`${written.at(-1)}`);
      assert.is(log.bookmark.split('@')[1], `${lamport}`);
      const shown: string[] = [];
      for await (const { value } of log.session(log.bookmark).read()) shown.push(value);
      assert.equal(shown, written);
      if (written.length === 2) {
        // Full segments get summary files, which the other release must read too.
        written.push(...Array.from({ length: 28 }, (_, i) => `${i % 10}`.repeat(900_000)));
        for (const text of written.slice(2)) await log.append(text);
        await untilTrue('summaries', () => summaries(node).length > 0);
      }
      await log.close();
      assert.equal(await node.kill('SIGTERM'), { code: 0, signal: null });
    }
  });
});

Releases.run();
