/** The client at real nodes of earlier releases. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { type RealNode, withRunningCluster } from '../support/realCluster.ts';
import { untilTrue } from '../support/waiting.ts';
import { all, failureOf } from './outcomes.ts';

const Releases = suite('client: at earlier releases');

const urlOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}`;

Releases('follow() leaves a node of release 0.1.0 that is cut off', () =>
  withRunningCluster({ cables: true, release: '0.1.0' }, async (cluster) => {
    const urls = cluster.nodes.map(urlOf);
    let tailAt = '';
    const [notices, seen]: [string[], string[]] = [[], []];
    const log = connect(urls, {
      notice: (text) => notices.push(text),
      fetch: (url, init) => {
        if (String(url).includes('/messages')) tailAt = new URL(String(url)).origin;
        return fetch(url, init);
      },
    });
    const following = (async () => {
      for await (const { text } of log.follow()) seen.push(text);
    })();
    const write = async (text: string, except?: string): Promise<void> => {
      await connect(urls.filter((url) => url !== except)).append(text);
      await untilTrue(`the reader to see "${text}"`, () => seen.includes(text));
    };
    try {
      await write('before');
      const left = tailAt;
      cluster.dropAll(urls.indexOf(left) + 1);
      await write('after', left);
      assert.ok(notices.some((text) => text.startsWith(`${left}: `) && text.includes('switching to')));
    } finally {
      await log.close();
    }
    await following;
    assert.equal(seen, ['before', 'after']);
  }),
);

for (const release of ['0.1.0', '0.7.1'])
  Releases(`says that a node of release ${release} has no streams`, () =>
    withRunningCluster({ nodes: 1, release }, async (cluster) => {
      const stream = connect(urlOf(cluster.node(1))).stream('chat/tea');
      const calls = [stream.append([1]), stream.delete(), all(stream.read()), all(stream.follow())];
      const errors = await Promise.all(calls.map(failureOf));
      for (const { code, message } of errors) assert.match(`${code}: ${message}`, /^FORMAT_TOO_OLD: .*has no streams/);
      assert.is(errors[0]?.outcome, 'not_done');
    }),
  );

Releases.run();
