/** Supervised leases over HTTP. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { clusterTests, errorOf } from '../../support/nodeCalls.ts';
import { append, post, put } from '../jobCalls.ts';

const Supervised = suite('supervised leases over HTTP');
const test = clusterTests(Supervised, { nodes: 1 });

test('a lease says what its worker must know, and its calls refuse fields that contradict each other', async ([
  node,
], cluster) => {
  await append(node, { stream: 'risky', values: [1] });
  await put(node, 'groups/g', { streams: 'risky', tries: 1, backoff_ms: 0, limit: { concurrency: 2 } });
  const claim = async () => (await post(node, 'groups/g/claim?supervised=true')).json;
  const marks: unknown[] = [];
  for (let i = 0; i < 2; i++) {
    const { supervised, shared, limited, tries, crashes, alone } = await claim();
    marks.push([supervised, shared, limited, tries, crashes, alone]);
    await cluster.advance(30_100);
  }
  assert.equal(marks, [
    [true, true, true, 1, undefined, undefined],
    [true, true, true, 1, 1, undefined],
  ]);

  const { receipt, crashes } = await claim();
  const faults = [
    ['renew', { suspect: true, alone: true }, /cannot have "suspect" together with "alone"/],
    ['ack', { rest_ms: 5, keep_place: true }, /only one of/],
    ['ack', { rest_ms: 0 }, /"rest_ms" must be an integer from 1/],
    ['ack', { rest_ms: 5, appends: [{ stream: 'out', values: [1] }] }, /cannot have "appends"/],
    ['ack', { linger: true, started_ms_ago: 0 }, /cannot have "started_ms_ago" together with/],
  ] as const;
  for (const [call, fields, fault] of faults)
    assert.match(
      String((await post(node, `groups/g/${call}`, { receipt, ...fields })).body).replaceAll('\\', ''),
      fault,
    );
  assert.equal([crashes, (await post(node, 'groups/g/renew', { receipt, suspect: true })).status], [2, 200]);
  assert.is((await post(node, 'groups/g/ack', { receipt, linger: true })).status, 200);
  assert.equal(errorOf(await post(node, 'groups/g/renew', { receipt })), '409 LEASE_LOST');
});

Supervised.run();
