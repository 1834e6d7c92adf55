/** Offsets that a client has incremented. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { atNodes, callAt, errorOf } from '../../support/nodeCalls.ts';
import { append, get, put } from '../jobCalls.ts';

const Positions = suite('an offset with 1 added to its second half');

Positions(
  'is the position after that message, for a read and a fork',
  atNodes(
    async ([node]) => {
      await append(node, { stream: 'doc/a', values: [1, 2, 3] });
      const answer = await callAt(node, '/v1/stream/doc/a?envelope=true');
      const messages: { offset: string }[] = JSON.parse(String(answer.body));
      const [first = '', , last] = messages.map(({ offset }) => offset.replace(/0$/, '1'));
      assert.equal(await get(node, `stream/doc/a?offset=${first}`), [2, 3]);
      assert.equal(await get(node, `stream/doc/a?offset=${first}&live=long-poll`), [2, 3]);
      assert.equal(await get(node, `stream/doc/a?offset=${last}`), []);
      await put(node, 'stream/fork', [], { 'Stream-Forked-From': '/v1/stream/doc/a', 'Stream-Fork-Offset': first });
      assert.equal(await get(node, 'stream/fork'), [1]);
      const foreign = await callAt(node, `/v1/stream/doc/a?offset=${first.replace(/01$/, '11')}`);
      assert.is(errorOf(foreign), '400 PARAMETER_INVALID');
    },
    { nodes: 1 },
  ),
);

Positions.run();
