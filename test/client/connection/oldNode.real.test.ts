/** The library against a real node that is too old for it. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { refusedRelease } from '../../../tools/harness/releases.ts';
import { withRunningCluster } from '../../support/realCluster.ts';
import { failureOf } from '../outcomes.ts';

const Old = suite('the library at a node that is too old');

Old('says what to do, and works once the node has been updated', () =>
  withRunningCluster({ nodes: 1, release: refusedRelease }, async (cluster) => {
    const url = `http://127.0.0.1:${cluster.node(1).port}`;
    const early = connect(url, { notice: () => {} });
    try {
      const { code, hint } = await failureOf(early.queue('mails').work(() => {}).done);
      assert.is(code, 'FORMAT_TOO_OLD');
      assert.match(`${hint}`, 'distributed-log upgrade');
      const refusal = await failureOf(early.queue('mails').add(1));
      assert.equal([refusal.code, refusal.outcome], ['FORMAT_TOO_OLD', 'not_done']);
    } finally {
      await early.close();
    }

    await cluster.kill(1);
    cluster.node(1).release = undefined;
    cluster.start();
    // This client does not wait for the node to raise its log.
    const log = connect(url, { notice: () => {} });
    try {
      const queue = log.queue<number, number>('mails');
      queue.work(({ value }) => 2 * value);
      assert.is(await (await queue.add(21)).result(), 42);
    } finally {
      await log.close();
    }
  }),
);

Old.run();
