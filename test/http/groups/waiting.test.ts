/** What a group says about the streams that wait. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { clusterTests } from '../../support/nodeCalls.ts';
import { append, get, post, put } from '../jobCalls.ts';

const Waiting = suite('waiting streams');
const test = clusterTests(Waiting, { nodes: 1 });

test("a position names the limit of its own tenant or group, and the group lists those that aren't held", async ([
  node,
]) => {
  const waitOf = async (stream: string) => {
    const { waits_for, waits_until } = asRecord((await get(node, `groups?stream=${stream}`))[0]?.position);
    return [waits_for, waits_until && Math.round((Date.parse(`${waits_until}`) - Date.now()) / 3_600_000)];
  };
  await put(node, 'groups/g', { streams: 's/*', tenant_limit: { concurrency: 1 } });
  await append(node, ...['a', 'a', 'b'].map((tenant, i) => ({ stream: `s/${i}`, values: [i], tenant })));
  const { messages } = (await post(node, 'groups/g/claim')).json as { messages: { receipt: string }[] };
  assert.equal(await Promise.all(['s/0', 's/1', 's/2'].map(waitOf)), [
    [undefined, undefined],
    ['tenant_concurrency', undefined],
    [undefined, undefined],
  ]);
  const { waiting } = await get<{ waiting: { stream: string }[] }>(node, 'groups/g?waiting=true');
  assert.equal(
    waiting.map(({ stream }) => stream),
    ['s/1', 's/2'],
  );

  await post(node, 'groups/g/ack', { receipt: messages[0]?.receipt });
  await put(node, 'groups/g', { streams: 's/*', limit: { rate: { max: 1, per_ms: 7_200_000 } } });
  const next = (await post(node, 'groups/g/claim')).json as { messages: { receipt: string }[] };
  await post(node, 'groups/g/ack', { receipt: next.messages[0]?.receipt });
  await append(node, { stream: 's/3', values: [3] });
  assert.equal(await waitOf('s/3'), ['rate', 2]);
});

Waiting.run();
