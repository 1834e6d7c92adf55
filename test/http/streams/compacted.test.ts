/** What the handlers of reads do for compaction (R141, R144). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isError } from '../../../actors/facade.ts';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { append, get, post } from '../jobCalls.ts';

const Reads = suite('reads beside compaction');

Reads('a read from the first message begins again if compaction has removed that', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    await append(node, { stream: 'a', values: [1] });
    const [before] = JSON.parse(`${(await append(node, { stream: 'a', values: [2] })).body}`).offsets;
    const { streams } = node.parts.facade;
    const { read } = streams;
    streams.read = async (range) => {
      streams.read = read;
      assert.is((await post(node, 'truncate', { stream: 'a', before })).status, 204);
      const chunks = await read(range);
      return 'kind' in chunks ? chunks : chunks.slice(1);
    };
    assert.equal(await get<number[]>(node, 'stream/a?offset=first'), [2]);
  }),
);

Reads('a listing keeps the messages of its snapshot for as long as it reads them', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    await append(node, { stream: 'a', values: [1] });
    const { streams } = node.parts.facade;
    const { view, scan } = streams;
    const events = new Set<string>();
    const keepMessages = (): (() => void) => {
      events.add('kept');
      return () => void events.add('released');
    };
    streams.view = () => {
      const real = view();
      return isError(real) ? real : { ...real, keepMessages };
    };
    streams.scan = (after, maxBytes) => {
      events.add('read');
      return scan(after, maxBytes);
    };
    await get(node, 'streams');
    await get(node, `streams?messages_after=${offsetText(0)}`);
    assert.equal([...events], ['kept', 'read', 'released']);
  }),
);

Reads.run();
