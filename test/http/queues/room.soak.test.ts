/** How many queues a cluster holds, and who can create the last of them. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { callAt } from '../../support/nodeCalls.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { QueueCalls } from './queueCalls.ts';

const Room = suite('the room for queues');

Room('producers cannot take the last of it, and the refusal says what to do', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    const declare = (n: number) => callAt(node, `/v1/queues/customer${n}`, { method: 'PUT', body: '{}' });
    for (let first = 0; first < 2_100; first += 50) {
      const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => declare(first + i)));
      assert.ok(answers.every(({ status }) => status === 200));
    }
    const mail = new QueueCalls(node, 'mail');
    const { code, detail, hint } = (await mail.call('POST', '/jobs', { value: 1 })).json;
    assert.is(code, 'GROUP_LIMIT');
    assert.match(`${detail}`, 'the queue "mail" cannot be created, because the cluster has 2100 queues');
    assert.match(`${hint}`, '`tenant`');
    assert.match(`${(await callAt(node, '/health')).body}`, 'has 2100 queues, and producers can create 0 more');

    assert.is((await mail.call('POST', '/claim?timeout=0', {})).status, 204);
    await mail.post('/jobs', { value: 1 });
    assert.is((await mail.post('/claim')).value, 1);

    const notices: string[] = [];
    const log = connect(node.url, { notice: (text) => notices.push(text) });
    try {
      const job = await log.queue('pdf').add(1);
      assert.match(notices.join(), /the jobs of the queue pdf must wait.*whose worker starts first.*`tenant`/);
      log.queue('pdf').work(() => 'ok');
      assert.is(await job.result(), 'ok');
    } finally {
      await log.close();
    }
  }),
);

Room('1,800 queues can have workers with `onDead`', () =>
  withTestCluster({ nodes: 1 }, async ({ leader: node }) => {
    const log = connect(node.url, { timeoutMs: 120_000, notice: () => {} });
    const bury = (name: string): Promise<unknown> =>
      new Promise((resolve, reject) => {
        const queue = log.queue(name);
        const fail = (): never => {
          throw new Error('no');
        };
        queue.work(fail, { tries: 1, onDead: resolve }).done.catch(reject);
        queue.add(1).catch(reject);
      });
    try {
      for (let first = 0; first < 1_800; first += 50)
        await Promise.all(Array.from({ length: 50 }, (_, i) => bury(`customer${first + i}`)));
      const { code, detail } = (await new QueueCalls(node, 'mail').call('POST', '/claim?timeout=0', {})).json;
      assert.is(code, 'GROUP_LIMIT');
      assert.match(`${detail}`, 'It is made for 1800 queues with workers');
    } finally {
      await log.close();
    }
  }),
);

Room.run();
