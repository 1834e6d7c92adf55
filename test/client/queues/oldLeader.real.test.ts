/** A current node adds jobs through a leader of the last release, which decides only the requests of its own log format. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { lastRelease } from '../../../tools/harness/releases.ts';
import { withCluster } from '../../support/realCluster.ts';
import { failureOf } from '../outcomes.ts';

const Old = suite('adding jobs while the last release leads');

Old('a current node gives each job its outcome, and the old one fails loudly', () =>
  withCluster({}, async (cluster) => {
    cluster.node(3).release = lastRelease;
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const connectTo = (id: number) => connect(`http://127.0.0.1:${cluster.node(id).port}`);
    const [log, atLeader] = [connectTo(1), connectTo(3)];
    try {
      const queue = log.queue<string, string>('mails');
      const add = (...ids: string[]) => queue.addAll(ids, (id) => ({ id, sequence: 's' }));
      await add('b');
      assert.equal(
        (await add('a', 'b', 'c')).map(({ isNew }) => isNew),
        [true, false, true],
      );
      const order: string[] = [];
      queue.work(({ value }) => `${order.push(value)}`);
      await queue.job('c').result();
      assert.is(await (await queue.add('taken')).result(), '4');
      assert.equal(order, ['b', 'a', 'c', 'taken']);
      await log.appendAll([queue.prepare('prepared', { id: 'd', sequence: 's' })]);
      assert.is(await queue.job('d').result(), '5');

      // A job that the leader could not read is refused by itself.
      const debounced = { unique: 'page', replace: true, afterMs: 1, maxWaitMs: 1 };
      const [refused, beside] = [queue.add('refused', debounced), queue.add('beside')];
      assert.is((await failureOf(refused)).code, 'FORMAT_TOO_OLD');
      assert.is(await (await beside).result(), '6');
      assert.is((await failureOf(log.appendAll([queue.prepare('refused', debounced)]))).code, 'FORMAT_TOO_OLD');
      const undoing = log.queue('undoing').work(() => {}, { onCancelled: () => {} });
      assert.is((await failureOf(undoing.done)).code, 'FORMAT_TOO_OLD');

      const old = atLeader.queue<string>('old');
      for (const write of [() => old.add('late', { afterMs: 1 }), () => atLeader.appendAll([old.prepare('late')])]) {
        const { code, outcome } = await failureOf(write());
        assert.equal([code, outcome], ['FORMAT_TOO_OLD', 'not_done']);
      }
      // The job is not to blame if the node cannot take its attachment.
      const parent = await old.add('parent');
      const worker = old.work(({ attach }) => attach(old.prepare('attached')));
      assert.is((await failureOf(worker.done)).code, 'FORMAT_TOO_OLD');
      assert.is((await parent.status()).state, 'waiting');

      // The old node must not ignore an error in a filter, and act on all jobs. A current one applies it before the leader does.
      const filter = { state: 'waiting', error: 'timeout' } as const;
      for (const call of [
        () => old.cancel(filter),
        () => old.retry({ error: 'timeout' }),
        () => Array.fromAsync(old.jobs(filter)),
      ])
        assert.is((await failureOf(call())).code, 'FORMAT_TOO_OLD');
      assert.is(await log.queue('old').cancel(filter), 0);
      assert.is((await parent.status()).state, 'waiting');
    } finally {
      await Promise.all([log.close(), atLeader.close()]);
    }
  }),
);

Old.run();
