/** The client against real nodes, which are killed while it writes and reads. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Message } from '../../client/node.ts';
import { type RealCluster, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Cluster = suite('client: against real nodes');

const urlsOf = ({ nodes }: RealCluster): string[] => nodes.map(({ port }) => `http://127.0.0.1:${port}`);
const textsOf = (messages: readonly Message<string>[]): string[] => messages.map(({ text }) => text);

Cluster('writes and reads each message exactly once while leaders are killed and restarted', async () => {
  await withRunningCluster({}, async (cluster) => {
    const urls = urlsOf(cluster);
    const log = connect(urls, { timeoutMs: 60_000 });
    const followed: Message<string>[] = [];
    const following = (async () => {
      for await (const message of connect(urls).follow()) {
        followed.push(message);
        if (message.text === 'end') return;
      }
    })();
    const told = new Map<string, number>();
    let isOver = false;
    const callers = Array.from({ length: 16 }, async (_, caller) => {
      for (let n = 0; !isOver; n++) told.set(`${caller}:${n}`, (await log.append(`${caller}:${n}`)).id);
    });
    function* values(): Generator<string> {
      for (let n = 0; !isOver; n++) yield `stream ${n}`;
    }
    const streamed = log.session().appendFrom(values(), { session: 'stream', timeoutMs: 60_000 });
    for (let round = 0; round < 2; round++) {
      const before = told.size;
      await untilTrue('writes', () => told.size > before + 200);
      const leader = await cluster.leader();
      await cluster.kill(leader.id);
      await untilTrue('writes without it', () => told.size > before + 400);
      cluster.start(leader.id);
      await cluster.ready();
    }
    isOver = true;
    await Promise.all(callers);
    const { count } = await streamed;
    await log.append('end');
    await following;

    assert.equal(
      followed.map(({ id }) => id),
      followed.map((_, i) => i + 1),
    );
    assert.is(followed.length, told.size + count + 1, 'nothing is there twice');
    for (const [text, id] of told) assert.is(followed[id - 1]?.text, text);
    // Frames sent after a failed write may end up before it, so the order is not compared.
    const ofStream = textsOf(followed).filter((text) => text.startsWith('stream'));
    const expected = Array.from({ length: count }, (_, n) => `stream ${n}`);
    assert.equal(ofStream.sort(), expected.sort());

    // A client with the writer's bookmark sees the write at every node immediately.
    for (const url of urls) {
      const here = connect(url, { bookmark: log.bookmark });
      for await (const { text } of here.read({ last: 1 })) assert.is(text, 'end');
    }
    await log.close();
  });
});

Cluster.run();
