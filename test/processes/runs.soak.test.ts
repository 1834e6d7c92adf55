/** A session's keys are written as runs (R10e), which must keep its lines from being repeated after a crash. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { messagesIn } from '../history/messages.ts';
import { untilTrue, withCluster } from '../support/realCluster.ts';

const Runs = suite('a stream with a session');

Runs('survives kill -9 of its node and of the leader, with each line once and in order', async () => {
  await withCluster({}, async (cluster) => {
    const [first, leader] = [cluster.node(1), cluster.node(3)];
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);

    let [sent, answered, isOver] = [0, 0, false];
    async function* lines(): AsyncGenerator<string> {
      while (!isOver) {
        for (let i = 0; i < 50; i++) yield `${++sent}`;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
    const log = connect(`http://127.0.0.1:${first.port}`);
    const stream = log.appendFrom(lines(), {
      session: 'lines',
      progress: ({ count }) => {
        answered = count;
      },
    });
    const goesOn = (upTo = sent + 2000): Promise<unknown> => untilTrue('the stream to go on', () => answered >= upTo);

    for (const node of [first, leader]) {
      await goesOn();
      await node.kill();
      node.start();
    }
    await goesOn();
    isOver = true;
    await stream;
    await log.close();

    await cluster.ready();
    for (const node of cluster.nodes) {
      const found = messagesIn(await node.messages());
      assert.is(found.length, sent);
      assert.is(
        found.findIndex(({ text }, i) => text !== `${i + 1}`),
        -1,
      );
    }
  });
});

Runs.run();
