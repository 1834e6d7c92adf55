/** Shared leases over HTTP. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestNode } from '../../../testing/cluster.ts';
import { clusterTests, errorOf, whileAdvancing } from '../../support/nodeCalls.ts';
import { largeWrites } from '../../support/testCluster.ts';
import { append, get, post, put } from '../jobCalls.ts';

const Shared = suite('shared leases over HTTP');
const test = clusterTests(Shared, largeWrites);

interface Lease {
  readonly receipt: string;
  readonly failures: number;
  readonly shared?: true;
  readonly alone?: true;
  readonly messages: readonly [{ readonly stream: string; readonly receipt: string }];
  readonly more?: readonly Lease[];
}

async function claim(node: TestNode, group: string, query = ''): Promise<Lease> {
  const { status, body, json } = await post(node, `groups/${group}/claim?timeout=30000&shared=true${query}`);
  assert.is(status, 200, String(body));
  return json as unknown as Lease;
}
const termsOf = ({ messages, failures, shared, alone }: Lease) => [messages[0].stream, failures, shared, alone];

test('a worker gives a lease back to its place, and confirms one that must run alone', async ([one, two], cluster) => {
  const call = (kind: string, body: object) => post(two, `groups/g/${kind}`, body);
  await put(one, 'groups/g', { streams: 'in/*', tries: 1, backoff_ms: 0, lease_ms: 1_000 });
  await append(one, { stream: 'in/a', values: [1] }, { stream: 'in/b', values: [1] });
  const first = await claim(one, 'g');
  assert.equal(termsOf(first), ['in/a', 0, true, undefined]);

  const invalid = [
    await post(one, 'groups/g/claim?shared=yes'),
    await call('ack', { receipt: first.messages[0].receipt, keep_place: true }),
    await call('ack', { receipt: first.receipt, keep_place: true, appends: [{ stream: 'out', values: [1] }] }),
  ];
  assert.equal(invalid.map(errorOf), Array(3).fill('400 PARAMETER_INVALID'));
  assert.is((await call('ack', { receipt: first.receipt, keep_place: true })).status, 200);
  assert.equal(termsOf(await claim(one, 'g')), ['in/a', 0, true, undefined]);

  // That lease runs out while the next claim waits.
  await call('ack', { receipt: (await claim(one, 'g')).messages[0].receipt });
  const suspect = await whileAdvancing(cluster, claim(one, 'g'));
  assert.equal(termsOf(suspect), ['in/a', 0, true, true]);
  const confirm = () => call('renew', { receipt: suspect.receipt, alone: true });
  await call('pause', {});
  assert.is(errorOf(await confirm()), '409 LEASE_LOST');
  await call('resume', {});
  assert.equal((await confirm()).json, { offsets: [], lease_ms: 1_000 });

  await cluster.advance(2_000);
  assert.is((await call('claim?timeout=0', {})).status, 204);
  const [letter] = await get(two, 'groups/g/dead');
  assert.equal([letter?.stream, letter?.failures, letter?.error], ['in/a', 1, 'the lease ran out']);
});

Shared.run();
