/** Append streams to a cluster of three nodes, while nodes stop and connections break. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestCluster } from '../../../testing/cluster.ts';
import { messagesIn } from '../../history/messages.ts';
import { atNodes, callAt, logAt } from '../../support/nodeCalls.ts';
import { StreamClient } from '../../support/streamClient.ts';
import { untilTrue } from '../../support/waiting.ts';

const Append = suite('append streams at a cluster');

const numbered = (from: number, to: number): string[] =>
  Array.from({ length: to - from + 1 }, (_, i) => `message ${from + i}`);

/** Sends ten frames in each turn of the event loop, so that a fault finds some of them in flight. */
async function sendSteadily(client: StreamClient, from: number, to: number): Promise<void> {
  await client.opened();
  for (let n = from; n <= to && !client.isClosed; n += 10) {
    client.send(...numbered(n, Math.min(n + 9, to)));
    await nextTurn();
  }
}
async function answersUpTo(client: StreamClient, n: number): Promise<void> {
  while (client.answered < n && !client.isClosed) await nextTurn();
}

/** Asserts that the log holds the numbered messages once and in order, and returns how many there are. */
async function countInLog(cluster: TestCluster): Promise<number> {
  await cluster.settle();
  const texts = messagesIn(await logAt(cluster.nodes)).map(({ text }) => text);
  for (const [i, text] of texts.entries()) assert.is(text, `message ${i + 1}`);
  return texts.length;
}

Append(
  'send the pending answers when their node stops, then report that it is stopping',
  atNodes(async ([one], cluster) => {
    const client = new StreamClient(one.port, '?session=s');
    void sendSteadily(client, 1, Number.POSITIVE_INFINITY);
    await answersUpTo(client, 100);
    await one.stop();
    const end = await client.closed;
    assert.equal([end.code, end.reason, end.failure?.code], [1001, 'STOPPING', 'STOPPING']);
    assert.is(end.failure?.n, client.answered + 1);
    await one.start();
    const count = await countInLog(cluster);
    if (end.failure?.outcome === 'not_done') assert.is(count, client.answered);
    else assert.ok(count >= client.answered, 'what was under way may be there, in order');
  }),
);

Append(
  'survive a leader crash and resume at another node, with every message once and in order',
  atNodes(async ([one, two, three], cluster) => {
    const first = new StreamClient(one.port, '?session=s&timeout=20000');
    const sending = sendSteadily(first, 1, 300);
    await answersUpTo(first, 100);
    await three.kill();
    // Messages sent from here on must be committed by the next leader.
    await sending;
    await sendSteadily(first, 301, 500);
    await cluster.settle();
    await untilTrue('answers of the next leader', () => first.answered === 500 || first.isClosed);
    assert.ok(!first.isClosed, `the stream outlives the leader: ${JSON.stringify(first.lines.at(-1))}`);
    // Break the connection with frames in flight.
    first.send(...numbered(501, 550)).socket.terminate();
    await first.closed;
    const { answered } = first;
    await three.start();

    const second = new StreamClient(two.port, `?session=s&from=${answered + 1}&timeout=20000`);
    await sendSteadily(second, answered + 1, 600);
    const { code, lines } = await second.finish();
    assert.is(code, 1000, JSON.stringify(lines.at(-1)));
    assert.equal([lines.at(-1)?.n, await countInLog(cluster)], [600, 600]);
    // Every response gave the correct ids for its messages.
    let n = 1;
    for (const line of [...first.lines, ...second.lines]) {
      assert.is(line.first_id, n);
      n = line.n + 1;
      assert.is(line.first_id + line.count, n);
    }
    for (const node of cluster.nodes) assert.is((await callAt(node, '/metrics')).json.causality_violations, 0);
  }),
);

Append.run();
