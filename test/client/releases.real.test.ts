/** `follow()` at real nodes, new and old, when its node is cut off from the others or paused. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { longTimeouts, printNote, untilTrue, withCluster } from '../support/realCluster.ts';

const Failover = suite('client: follow at real nodes');

for (const release of [undefined, '0.1.0']) {
  Failover(`moves away from a node that is cut off or paused (${release ?? 'this release'})`, async () => {
    await withCluster({ cables: true, env: longTimeouts }, async (cluster) => {
      for (const node of cluster.nodes) node.release = release;
      cluster.start();
      await cluster.ready();
      const urlOf = (id: number): string => `http://127.0.0.1:${cluster.node(id).port}`;
      let tailAt = 0;
      const notices: string[] = [];
      const log = connect(cluster.ids.map(urlOf), {
        notice: (text) => notices.push(text),
        fetch: (url, init) => {
          if (String(url).includes('/messages'))
            tailAt = cluster.ids.find((id) => String(url).startsWith(`${urlOf(id)}/`)) ?? 0;
          return fetch(url, init);
        },
      });
      const seen: string[] = [];
      const following = (async () => {
        for await (const { text } of log.follow()) seen.push(text);
      })();
      const write = async (text: string, except: number): Promise<void> => {
        await connect(cluster.ids.filter((id) => id !== except).map(urlOf)).append(text);
        await untilTrue(`the reader to see "${text}"`, () => seen.includes(text), 30_000);
      };
      await write('first', 0);
      for (const fault of ['dropAll', 'pause'] as const) {
        const [id, beganAt] = [tailAt, Date.now()];
        cluster[fault](id);
        await write(fault, id);
        printNote(`${fault}: ${Date.now() - beganAt} ms, ${notices.at(-1)}`);
        assert.ok(notices.some((text) => text.startsWith(`${urlOf(id)}: `) && text.includes('switching to')));
        cluster.heal();
        cluster.resume(id);
        await cluster.ready();
      }
      await log.close();
      await following;
      assert.equal(seen, ['first', 'dropAll', 'pause']);
    });
  });
}

Failover.run();
