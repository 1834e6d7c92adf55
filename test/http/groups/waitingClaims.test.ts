/** Claims that wait at the leader, and claims for several leases (R80). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamsView } from '../../../actors/facade.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { TestCluster, TestNode } from '../../../testing/cluster.ts';
import { clusterTests } from '../../support/nodeCalls.ts';
import { append as appendStep } from '../../support/streamWorld.ts';
import { untilTrue } from '../../support/waiting.ts';
import { append, post, put } from '../jobCalls.ts';

const Waiting = suite('waiting claims');
const test = clusterTests(Waiting);

const viewOf = (node: TestNode): StreamsView => node.parts.facade.streams.view() as StreamsView;

/** The kinds of the operations in each write of each batch after this index. */
async function batchesAfter(node: TestNode, index: number): Promise<string[][]> {
  const batches = (await node.parts.facade.streams.scan(index, 1e6)) as readonly Batch[];
  const kindsIn = (batch: Batch) => streamWritesOf(batch).map(({ steps }) => steps.map(({ head }) => head.kind).join());
  return batches.map(kindsIn).filter((writes) => writes.length > 0);
}

/** Creates a group for `NAME/*`, and starts a claim. Resolves once that has had the time to reach the leader. */
async function waitingClaim(cluster: TestCluster, node: TestNode, name: string, query = '', worker = '') {
  await put(node, `groups/${name}`, { streams: `${name}/*` });
  const { streams } = node.parts.facade;
  const { write } = streams;
  let isSent = false;
  streams.write = (steps, options) => {
    isSent = true;
    return write(steps, options);
  };
  const answer = post(node, `groups/${name}/claim?${query}`, { worker });
  await untilTrue('the claim to be sent', () => isSent);
  streams.write = write;
  await cluster.advance(100);
  return { answer, index: viewOf(node).commitIndex };
}

test('get their leases in the batch of the messages, at the leader and at a follower', async (nodes, cluster) => {
  const [one, two, three] = nodes;
  for (const node of [three, one]) {
    const name = `at${node.id}`;
    const { answer, index } = await waitingClaim(cluster, node, name, 'leases=2');
    await append(two, ...['a', 'b', 'c'].map((stream) => ({ stream: `${name}/${stream}`, values: [1] })));
    const first = (await answer).json as { messages: [{ stream: string }]; more: [typeof first] };
    assert.equal(
      [first, ...first.more].map(({ messages }) => messages[0].stream),
      [`${name}/a`, `${name}/b`],
    );
    assert.equal(await batchesAfter(node, index), [['append,append,append', 'position,position']]);
  }
});

test('fill the free slots of all workers first, and get leases ahead only from the rest', async ([one], cluster) => {
  for (const [streams, expected] of [
    [3, [1, 2]],
    [7, [5, 2]],
    [30, [10, 10]],
  ] as const) {
    const name = `slots${streams}`;
    const responses: ReturnType<typeof post>[] = [];
    for (const slots of [1, 2]) {
      const query = `leases=10&supervised=true&slots=${slots}`;
      responses.push((await waitingClaim(cluster, one, name, query, `worker${slots}`)).answer);
    }
    await append(one, ...Array.from({ length: streams }, (_, i) => ({ stream: `${name}/${i}`, values: [1] })));
    const granted = (await Promise.all(responses)).map(({ json }) => 1 + (json.more as unknown[]).length);
    assert.equal(granted, expected);
  }
});

test('keep a write from taking its lease, if they have waited long or the writer has no free slot', async ([
  one,
], cluster) => {
  const take = async (group: string, stream: string, worker: string): Promise<number> => {
    const { json } = await append(one, { stream: `${group}/${stream}`, values: [1], take: { group, worker } });
    return (json.taken as unknown[]).length;
  };
  const idle = await waitingClaim(cluster, one, 'passed', '', 'other');
  assert.equal([await take('passed', 'a', 'other'), await take('passed', 'b', 'writer')], [1, 1]);
  // Now the writer has as much to do as the other worker.
  assert.is(await take('passed', 'c', 'writer'), 0);
  assert.is((await idle.answer).status, 200);

  await put(one, 'groups/full', { streams: 'full/*' });
  for (const [i, worker] of ['writer', 'other', 'other'].entries()) assert.is(await take('full', `${i}`, worker), 1);
  const own = await waitingClaim(cluster, one, 'full', 'supervised=true&slots=1', 'writer');
  const other = await waitingClaim(cluster, one, 'full', 'supervised=true&slots=3', 'other');
  assert.is(await take('full', 'a', 'writer'), 0);
  assert.is((await other.answer).status, 200);
  assert.is(await take('full', 'b', 'writer'), 1);
  await append(one, { stream: 'full/c', values: [1] });
  assert.is((await own.answer).status, 200);
});

test('cost no entry while they wait, and get no lease once they have ended', async ([one, , three], cluster) => {
  const { answer, index } = await waitingClaim(cluster, one, 'idle', 'timeout=200');
  assert.is((await answer).status, 204);
  await append(three, { stream: 'idle/a', values: [1] });
  assert.equal(await batchesAfter(three, index), [['append']]);
});

test('answer when any node is asked to end their wait, which costs an entry only at another node', async ([
  one,
  two,
], cluster) => {
  for (const node of [one, two]) {
    const name = `endedAt${node.id}`;
    const { answer, index } = await waitingClaim(cluster, one, name, 'timeout=60000&id=a');
    assert.is((await post(node, `groups/${name}/end-wait`)).status, 400);
    assert.is((await post(node, `groups/${name}/end-wait?id=a`)).status, 204);
    let status: number | undefined;
    void answer.then((answered) => (status = answered.status));
    await untilTrue('the answer to the claim', () => status === 204);
    assert.equal(await batchesAfter(one, index), node === one ? [] : [['endWait']]);
  }
});

test('are not granted to a node that has gone silent', async ([one, , three], cluster) => {
  const { answer, index } = await waitingClaim(cluster, one, 'silent');
  cluster.cut(1);
  await cluster.advance(400);
  await append(three, { stream: 'silent/a', values: [1] });
  assert.equal(await batchesAfter(three, index), [['append']]);
  cluster.heal();
  await cluster.settle();
  assert.is((await answer).status, 200);
});

test('are decided even if the writes that they came with form no batch', async ([, , leader]) => {
  await put(leader, 'groups/late', { streams: 'late/*' });
  const { streams } = leader.parts.facade;
  const options = { timeoutMs: 2000 };
  const write = () =>
    streams.write([appendStep('late/a', { ifMissing: { keep: false } }, '1')], { ...options, key: 'late' });
  await write();
  const group = viewOf(leader).table.groups.named('late')?.row.id ?? 0;
  const claim = { head: { kind: 'claim', group, worker: '', max: 1, leases: 2 }, messages: [] } as const;
  const outcomes = await Promise.all([write(), streams.write([claim], options)]);
  assert.equal(
    outcomes.map(({ kind }) => kind),
    ['done', 'done'],
  );
});

test('move on to the next leader', async ([one, two, three], cluster) => {
  const { answer, index } = await waitingClaim(cluster, one, 'moved');
  await three.kill();
  await cluster.settle();
  await append(two, { stream: 'moved/a', values: [1] });
  assert.is((await answer).status, 200);
  assert.equal(await batchesAfter(one, index), [['append', 'position']]);
  await three.start();
  await cluster.settle();
});

Waiting.run();
