/** Ending all back-offs of a group. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { callAt, clusterTests, errorOf, type Listening } from '../../support/nodeCalls.ts';
import { append, get, post, put } from '../jobCalls.ts';

const Retry = suite('retrying all streams over HTTP');
const test = clusterTests(Retry, { nodes: 1 });

/** Makes a group in which this many hundred streams back off. */
async function aFailingGroup(node: Listening, group: string, hundreds: number): Promise<void> {
  await put(node, `groups/${group}`, { streams: `${group}/*` });
  await post(node, `groups/${group}/pause`);
  for (let n = 0; n < hundreds; n++) {
    const streams = Array.from({ length: 100 }, (_, i) => `${group}/${100 * n + i}`);
    const offsets = (await append(node, ...streams.map((stream) => ({ stream, values: [1] })))).json
      .offsets as string[];
    await append(node, ...streams.map((stream) => ({ stream, values: [2] })));
    const failed = { group, acknowledged: 1, failures: 1, retry_at: new Date(Date.now() + 3_600_000) };
    await post(node, 'restore', { positions: streams.map((stream, i) => ({ ...failed, stream, offset: offsets[i] })) });
  }
  await post(node, `groups/${group}/resume`);
}

test('it passes over streams that fail again or are deleted while it runs', async ([node]) => {
  await aFailingGroup(node, 'g', 6);
  const { streams } = node.parts.facade;
  const { write } = streams;
  streams.write = async (steps, options) => {
    streams.write = write;
    await callAt(node, '/v1/stream/g/0', { method: 'DELETE' });
    await post(node, 'groups/g/retry', { stream: 'g/599' });
    const { receipt } = (await post(node, 'groups/g/claim')).json;
    await post(node, 'groups/g/fail', { receipt, retry_after_ms: 3_600_000 });
    return write(steps, options);
  };
  assert.equal((await post(node, 'groups/g/retry', { all: true })).json, { streams: 598 });
  const { backoffs } = await get<{ backoffs: { stream: string }[] }>(node, 'groups/g');
  assert.equal(
    backoffs.map(({ stream }) => stream),
    ['g/599'],
  );
});

test('it must be asked for explicitly, and takes no idempotency key', async ([node]) => {
  await aFailingGroup(node, 'h', 0);
  for (const body of [{}, { all: false }, { all: 1 }, { all: true, stream: 'h/1' }])
    assert.is(errorOf(await post(node, 'groups/h/retry', body)), '400 PARAMETER_INVALID');
  assert.is(
    errorOf(await post(node, 'groups/h/retry', { all: true }, { 'Idempotency-Key': 'k' })),
    '400 HEADER_INVALID',
  );
  assert.equal((await post(node, 'groups/h/retry', { all: true })).json, { streams: 0 });
});

Retry.run();
