/** What readers and producers see when the leader is killed. */
import { DurableStream, IdempotentProducer } from '@durable-streams/client';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestNode } from '../../../testing/cluster.ts';
import { judge } from '../../history/checkers.ts';
import { messagesIn } from '../../history/messages.ts';
import type { HttpAnswer } from '../../support/httpCall.ts';
import { startLoad } from '../../support/loadClient.ts';
import { atNodes, callAt, errorOf, logAt, whileAdvancing } from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';

const Failover = suite('across a leader change');

Failover(
  'a session reads its own writes at any node, and never sees less than before',
  atNodes(async ([one, two, three], cluster) => {
    const read = (node: TestNode, after: HttpAnswer, query = ''): Promise<HttpAnswer> =>
      callAt(node, `/messages${query}`, {
        headers: { 'Lamport-Time': `${after.headers['lamport-time']}`, Accept: 'application/x-ndjson' },
      });
    /** Reads at a node that is cut off and behind. It must not answer with what it has. */
    const readBehind = async (node: TestNode, after: HttpAnswer): Promise<string[]> => {
      assert.is(errorOf(await whileAdvancing(cluster, read(node, after, '?timeout=1'))), '503 LOG_NOT_CAUGHT_UP');
      const waiting = read(node, after);
      cluster.heal();
      await cluster.settle();
      return messagesIn((await waiting).body).map(({ text }) => text);
    };
    cluster.cut(one.id);
    const written = await callAt(three, '/', { body: '{"message":"mine"}' });
    await three.kill();
    assert.equal(await readBehind(one, written), ['mine']);

    await callAt(two, '/', { body: '{"message":"theirs"}' });
    const seen = await read(two, written);
    await three.start();
    cluster.cut(three.id);
    assert.equal(await readBehind(three, seen), ['mine', 'theirs']);
  }),
);

/** Follows a node's log with server-sent events, until the connection ends. */
function aTail(node: TestNode, headers = {}) {
  let text = '';
  const follow = async (): Promise<void> => {
    const { body } = await fetch(`${node.url}/messages`, { headers: { Accept: 'text/event-stream', ...headers } });
    for await (const chunk of body ?? []) text += Buffer.from(chunk);
  };
  const shown = () => messagesIn(Buffer.from(text.match(/(?<=^data: ).*\n/gm)?.join('') ?? ''));
  return { shown, ended: follow().catch(() => {}) };
}

Failover(
  'a live tail shows every message once and in order, whether its node dies or another',
  atNodes(async ([one, two, three], cluster) => {
    const [atFollower, atLeader] = [aTail(one), aTail(three)];
    const load = startLoad({ targets: cluster.nodes, connections: 6, thinkMs: 0 });
    try {
      await untilTrue('messages at both tails', () => [atFollower, atLeader].every(({ shown }) => shown().length > 20));
      await three.kill();
      await atLeader.ended;
      const resumed = aTail(two, { 'Last-Event-ID': `${atLeader.shown().at(-1)?.id}` });
      await cluster.settle();
      await load.progress(20);
      const events = await load.stop();
      const log = messagesIn(await logAt([one, two]));
      await untilTrue('the newest message', () =>
        [atFollower, resumed].every(({ shown }) => shown().at(-1)?.id === log.length),
      );
      assert.equal([atFollower.shown(), [...atLeader.shown(), ...resumed.shown()]], [log, log]);
      assert.equal(judge({ events, faults: [] }, new Map([[one.id, log]])), []);
    } finally {
      await load.stop();
    }
  }),
);

slow(Failover)(
  "the Durable Streams protocol's idempotent producer loses and doubles nothing",
  atNodes(async ([follower, , leader], cluster) => {
    const errors: Error[] = [];
    const url = `${follower.url}/v1/stream/produced`;
    const stream = await DurableStream.create({ url, contentType: 'application/json' });
    const producer = new IdempotentProducer(stream, 'producer', { onError: (error) => errors.push(error) });
    let count = 0;
    const writing = setInterval(() => producer.append(JSON.stringify(count++)), 2);
    try {
      for (let kills = 0; kills < 3; kills++) {
        const goal = count + 10;
        await untilTrue('more writes', () => count >= goal);
        await leader.kill();
        await leader.start();
        await cluster.settle();
      }
    } finally {
      clearInterval(writing);
    }
    await producer.flush();
    assert.equal(errors, []);
    assert.equal(
      (await callAt(leader, '/v1/stream/produced')).json,
      Array.from({ length: count }, (_, i) => i),
    );
  }),
);

Failover.run();
