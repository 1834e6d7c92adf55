/** The members `take` and `handled` of an append (R98, R99). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestClusterOptions } from '../../../testing/cluster.ts';
import type { HttpAnswer } from '../../support/httpCall.ts';
import { atNodes, bearer, type Listening, ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { append, get, post, put } from '../jobCalls.ts';
import { QueueCalls } from '../queues/queueCalls.ts';

const Shortcuts = suite('shortcuts of an append');
/** Each test has a cluster of its own, because it looks at all that its group delivers. */
const test = (name: string, run: Parameters<typeof atNodes>[0], options: TestClusterOptions = { nodes: 1 }): void =>
  Shortcuts(name, atNodes(run, options));

interface Lease {
  readonly lease: number;
  readonly messages: readonly { stream: string; receipt: string; value: unknown; job?: unknown }[];
}
const taking = (stream: string, terms: object = {}, group = 'g') => ({
  stream,
  values: [stream],
  take: { group, worker: 'w', ...terms },
});
const takenIn = ({ json }: HttpAnswer): Lease[] => json.taken as Lease[];
const leasesIn = (answer: HttpAnswer): Lease[] =>
  answer.status === 204 ? [] : ([answer.json, ...(answer.json.more as unknown[])] as Lease[]);
const streamsOf = (leases: readonly Lease[]): unknown[] => leases.map(({ messages }) => messages[0]?.stream);

/** The values that the group delivers now. */
async function claimed(node: Listening, group = 'g'): Promise<unknown[]> {
  const leases = leasesIn(await post(node, `groups/${group}/claim?timeout=0&leases=10`));
  for (const { messages } of leases) await post(node, `groups/${group}/ack`, { receipt: messages.at(-1)?.receipt });
  return leases.flatMap(({ messages }) => messages.map(({ value }) => value));
}

test('a taken lease is like a claimed one, and its acknowledgement can take the next', async ([node]) => {
  await put(node, 'groups/g', { streams: 's/*' });
  const [taken] = takenIn(await append(node, taking('s/a'))) as [Lease];
  assert.equal(await claimed(node), []);
  await post(node, 'groups/g/ack', { receipt: taken.messages[0]?.receipt, keep_place: false, appends: [] });

  const [given] = takenIn(await append(node, taking('s/b'))) as [Lease & { receipt: string }];
  await post(node, 'groups/g/ack', { receipt: given.receipt, keep_place: true });
  const again = (await post(node, 'groups/g/claim?supervised=true', { worker: 'w' })).json as unknown as Lease;
  const withoutNumbers = (lease: Lease): string => JSON.stringify(lease).replace(/"(lease|receipt)":[^,}]+/g, '');
  assert.is(withoutNumbers(given), withoutNumbers(again));

  const next = { receipt: again.messages[0]?.receipt, appends: [taking('s/c'), taking('s/d')] };
  assert.equal(streamsOf(takenIn(await post(node, 'groups/g/ack', next))), ['s/c', 's/d']);
});

test('a write takes only what is next in turn, unless it asks to overtake, which no job can', async ([node]) => {
  await put(node, 'groups/g', { streams: 's/*' });
  await append(node, { stream: 's/older', values: [0] });
  const answer = await append(node, taking('s/a'), taking('s/b', { out_of_turn: true }));
  assert.equal(streamsOf(takenIn(answer)), ['s/b']);

  await new QueueCalls(node, 'q').put();
  const job = (id: string) => ({ ...taking(`jobs/q/${id}`, { out_of_turn: true }, 'q'), values: [{ value: 1 }] });
  assert.equal(takenIn(await append(node, job('first')))[0]?.messages[0]?.job, { id: 'first' });
  await new QueueCalls(node, 'q').add('older');
  assert.equal(takenIn(await append(node, job('later'))), []);
});

test('a write goes ahead without its shortcut if the group does not allow that', async ([node]) => {
  await put(node, 'groups/limited', { streams: 'limited/*', limit: { concurrency: 5 } });
  await put(node, 'groups/paused', { streams: 'paused/*' });
  await post(node, 'groups/paused/pause');
  await put(node, 'groups/g', { streams: 's/*' });
  for (const group of ['limited', 'paused', 'missing']) {
    const passing = { stream: `${group}/b`, values: [1], handled: { group, report: { stream: 'out', value: {} } } };
    assert.equal(takenIn(await append(node, taking(`${group}/a`, { out_of_turn: true }, group), passing)), []);
  }
  const others = [taking('elsewhere'), { ...taking('s/two'), values: [1, 2] }, { ...taking('s/end'), finish: {} }];
  assert.equal(takenIn(await append(node, ...others)), []);
  assert.equal(takenIn(await append(node, taking('s/two', { out_of_turn: true }))), []);
  assert.equal([await claimed(node, 'limited'), await get(node, 'streams?prefix=out')], [['limited/a', 1], []]);
});

test(
  'a repeat at another node gets the lease that still holds, and never one that a claim has got',
  async ([node, other]) => {
    await put(node, 'groups/g', { streams: 's/*' });
    const write = (at: Listening, key: string, stream: string) =>
      post(at, 'append', { appends: [taking(stream)] }, { 'Idempotency-Key': key });
    const first = await write(node, 'a', 's/a');
    assert.equal((await write(other as Listening, 'a', 's/a')).json, first.json);
    await post(node, 'groups/g/ack', { receipt: takenIn(first)[0]?.messages[0]?.receipt });
    assert.equal(takenIn(await write(node, 'a', 's/a')), []);

    await append(node, { stream: 's/older', values: [0] });
    assert.equal(takenIn(await write(node, 'b', 's/b')), []);
    await post(node, 'groups/g/claim?supervised=true&leases=2', { worker: 'w' });
    assert.equal(takenIn(await write(node, 'b', 's/b')), []);
  },
  { nodes: 3 },
);

test('a repeat gives its lease back if the stream has changed', async ([node]) => {
  await put(node, 'groups/g', { streams: 's/*' });
  const write = () => post(node, 'append', { appends: [taking('s/a')] }, { 'Idempotency-Key': 'k' });
  await write();
  await append(node, { stream: 's/a', values: ['more'] });
  assert.equal(takenIn(await write()), []);
  const { json } = await post(node, 'groups/g/claim');
  assert.equal([json.failures, (json.messages as unknown[]).length], [0, 2]);
});

test('a group passes a write only if it has caught up, and the report is written only then', async ([node]) => {
  for (const group of ['g', 'audit']) await put(node, `groups/${group}`, { streams: 's/*' });
  const step = async (...values: number[]): Promise<unknown> => {
    const handled = { group: 'g', report: { stream: 'reports', value: { last: values.at(-1) } } };
    return ((await append(node, { stream: 's/a', values, handled })).json.offsets as string[])[0];
  };
  const first = await step(1, 2);
  await append(node, { stream: 's/a', values: ['foreign'] });
  await step(3);
  assert.equal(await claimed(node), ['foreign', 3]);
  const last = await step(4);
  assert.equal([await claimed(node), await claimed(node, 'audit')], [[], [1, 2, 'foreign', 3, 4]]);
  assert.equal(await get(node, 'stream/reports?offset=-1'), [
    { offset: first, last: 2 },
    { offset: last, last: 4 },
  ]);
});

test('a group passes nothing if the report would be refused', async ([node]) => {
  await put(node, 'groups/g', { streams: 's/*' });
  await append(node, { stream: 'bytes', base64: ['AA=='] });
  await append(node, { stream: 's/a', values: [1], handled: { group: 'g', report: { stream: 'bytes', value: {} } } });
  assert.equal(await claimed(node), [1]);
});

const [withTokens, ...tokens] = tokensFor(
  ['write:s/', 'read:s/', 'write=dead/g', 'write=reports'],
  ['write:s/', 'read:s/', 'write=dead/g'],
  ['write:s/', 'read:s/', 'write=reports'],
  ['write:s/', 'write=dead/g', 'write=reports'],
);

test(
  'a shortcut needs the rights of a claim, and a report its own',
  async ([node]) => {
    const owner = bearer(ownerToken);
    await put(node, 'groups/g', { streams: 's/*' }, owner);
    const granted: unknown[] = [];
    for (const [i, token] of tokens.entries()) {
      const handled = { group: 'g', report: { stream: 'reports', value: {} } };
      const appends = [
        taking(`s/taken-${i}`, { out_of_turn: true }),
        { stream: `s/passed-${i}`, values: [1], handled },
      ];
      const taken = takenIn(await post(node, 'append', { appends }, bearer(token)));
      const delivered = streamsOf(leasesIn(await post(node, 'groups/g/claim?timeout=0&leases=10', {}, owner)));
      granted.push([taken.length === 1, !delivered.includes(`s/passed-${i}`)]);
    }
    assert.equal(granted, [
      [true, true],
      [true, false],
      [false, false],
      [false, false],
    ]);
  },
  withTokens,
);

Shortcuts.run();
