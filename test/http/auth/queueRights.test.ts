/** What narrowTokens/ cannot see at one idle node: a queue that is declared, or a right that is taken away, while a call is under way. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Grant } from '../../../api/rights.ts';
import type { TestNode } from '../../../testing/cluster.ts';
import type { HttpAnswer } from '../../support/httpCall.ts';
import { until } from '../../support/httpWorld.ts';
import { atNodes, bearer, callAt, errorOf, ownerToken, tokensFor, whileAdvancing } from '../../support/nodeCalls.ts';

const QueueRights = suite("a queue's rights");

function send(node: TestNode, token: string, line: string, body: object = {}): Promise<HttpAnswer> {
  const [method = '', path = ''] = line.split(' ');
  return callAt(node, path, { method, headers: bearer(token), body: JSON.stringify(body) });
}

/** Sends a call, and resolves as soon as the node has asked its table or the leader about it. */
async function begin(
  node: TestNode,
  call: () => Promise<HttpAnswer>,
): Promise<{ readonly answer: Promise<HttpAnswer> }> {
  const { streams } = node.parts.facade;
  const { view } = streams;
  let hasBegun = false;
  node.parts.http.server.once('request', () => {
    streams.view = () => {
      hasBegun = true;
      return view();
    };
  });
  const answer = call();
  await until(() => hasBegun, 'the call to begin');
  streams.view = view;
  return { answer };
}

const [options, consumer = ''] = tokensFor(['read:jobs/q/', 'write=dead/q']);
const putPlainGroup = (node: TestNode): Promise<HttpAnswer> =>
  send(node, consumer, 'PUT /v1/groups/q', { streams: 'jobs/q/*' });

for (const line of ['POST /v1/groups/q/pause', 'PUT /v1/stream/dead/q'])
  QueueRights(
    `hold for ${line} at a node that has not heard of the queue yet`,
    atNodes(
      async ([behind, , leader], cluster) => {
        assert.is((await putPlainGroup(behind)).status, 201);
        cluster.cut(behind.id);
        assert.is((await send(leader, ownerToken, 'PUT /v1/queues/q')).status, 200);
        const { answer } = await begin(behind, () => send(behind, consumer, line));
        cluster.heal();
        assert.is(errorOf(await whileAdvancing(cluster, answer)), '403 RIGHT_MISSING');
      },
      { ...options, nodes: 3 },
    ),
  );

QueueRights(
  'keep the first job from a claim that was waiting when its group became a queue',
  atNodes(async ([node]) => {
    await putPlainGroup(node);
    const { answer } = await begin(node, () => send(node, consumer, 'POST /v1/groups/q/claim?timeout=60000'));
    await send(node, ownerToken, 'POST /v1/queues/q/jobs', { id: 'a', value: 1 });
    assert.not.match(String((await answer).body), 'receipt');
    assert.is(errorOf(await send(node, consumer, 'POST /v1/groups/q/claim')), '403 RIGHT_MISSING');
    assert.is((await send(node, ownerToken, 'POST /v1/queues/q/claim')).json.id, 'a');
  }, options),
);

const ids = Array.from({ length: 20 }, (_, i) => `job${i}`);
const waitingCalls: readonly (readonly [line: string, body: object, rights: readonly Grant[]])[] = [
  ['POST /v1/groups/q/claim', {}, ['read:jobs/q/', 'write:jobs/q/', 'write=dead/q']],
  ['POST /v1/groups/plain/claim', {}, ['read:orders/', 'write=dead/plain']],
  ['POST /v1/queues/q/outcomes', { ids }, ids.map((id): Grant => `read=jobs/q/${id}`)],
];

for (const [line, body, rights] of waitingCalls) {
  const [guarded, token = ''] = tokensFor([...rights, 'metrics']);
  const tokensWithout = (lost: Grant) =>
    (guarded.http?.tokens ?? []).map((each) => ({ ...each, may: each.may.filter((right) => right !== lost) }));
  QueueRights(
    `end a waiting ${line} when its token loses any one of them, and not for another right`,
    atNodes(async ([node]) => {
      const { http } = node.parts;
      await send(node, ownerToken, 'PUT /v1/groups/plain', { streams: 'orders/*' });
      for (const id of ids)
        await send(node, ownerToken, 'POST /v1/queues/q/jobs', { id, value: 1, after_ms: 3_600_000 });
      for (const lost of rights) {
        http.useTokens(tokensWithout('admin'));
        const { answer } = await begin(node, () => send(node, token, `${line}?timeout=60000`, body));
        assert.is(http.useTokens(tokensWithout('metrics')), 0);
        assert.is(http.useTokens(tokensWithout(lost)), 1, lost);
        assert.is(await answer.catch(({ code }) => code), 'ECONNRESET');
      }
    }, guarded),
  );
}

QueueRights.run();
