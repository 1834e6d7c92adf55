/** Streams and consumer groups of a real node while its archive fails or hangs (R67). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { ArchivedNode } from '../../command/archive/archivedNode.ts';
import { advanceUntil } from '../../command/localNode.ts';
import { asJson } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';
import { until } from '../../support/waiting.ts';

const Outage = suite('http: streams during an outage of the archive');

let world: ArchivedNode;
/** The offsets after the last archived and the first local message of `old/mixed`. */
let [archivedTail, firstLocal] = ['', ''];

async function call(path: string, init?: RequestInit) {
  const answer = await fetch(`${world.url}/v1/${path}`, init);
  const text = await answer.text();
  const json = /^[[{]/.test(text) ? JSON.parse(text) : undefined;
  return { status: answer.status, headers: answer.headers, text, json };
}
const put = (path: string, body: unknown, headers = {}) => call(path, { ...asJson(body, headers), method: 'PUT' });
const append = async (name: string, value: unknown): Promise<string> =>
  (await call(`stream/${name}`, asJson(value))).headers.get('stream-next-offset') ?? '';
const valuesOf = (list: readonly { value?: unknown }[]): unknown[] => list.map((each) => each.value ?? each);
/** Reads to the end. One response may hold only the messages of one archived chunk, and chunks are cut by time. */
async function readAll(path: string): Promise<string> {
  const { text, json, headers } = await call(`stream/${path}`);
  assert.ok(Array.isArray(json), `${path}: ${text}`);
  const values = valuesOf(json).join('');
  if (headers.has('stream-up-to-date') || !path.includes('offset=')) return values;
  return values + (await readAll(path.replace(/offset=[^&]+/, `offset=${headers.get('stream-next-offset')}`)));
}
const claim = (group: string, timeoutMs = 0) =>
  call(`groups/${group}/claim?timeout=${timeoutMs}`, asJson({ worker: 'w' }));

Outage.before(async () => {
  world = await ArchivedNode.start();
  await put('stream/old/only', ['a', 'b']);
  await put('stream/old/mixed', ['c']);
  archivedTail = await append('old/mixed', 'd');
  await put('stream/fork', [], { 'Stream-Forked-From': '/v1/stream/old/only' });
  // These make the trim delete the segment that holds the streams.
  for (let i = 0; i < 6; i++) await world.node.append(['x'.repeat(500_000)]);
  await world.node.change({ first_id: await world.node.append(['first on disk']) });
  await advanceUntil(
    world.node.cluster,
    'the segment to be deleted',
    () => !world.node.files().has('segment-0000000001'),
  );
  firstLocal = await append('old/mixed', 'e');
  await append('old/mixed', 'f');
  await append('fork', 'g');
  await put('stream/old/recent', ['h']);
  await put('stream/new/one', ['i']);
});
Outage.after(() => world.stop());

Outage('reads that need old messages get a 503, and succeed once the bucket is back', async () => {
  const reads = {
    'old/only': 'ab',
    'old/mixed': 'cdef',
    'old/mixed?offset=first&envelope=true': 'cdef',
    'old/mixed?offset=-1&live=long-poll': 'cdef',
    'old/mixed?envelope=true&last=3': 'def',
    'old/only?offset=last': 'b',
    fork: 'abg',
    'fork?envelope=true&last=2': 'bg',
    'old/*?offset=first': 'abcdefh',
  };
  world.setBucket('down');
  for (const path of [...Object.keys(reads), 'old/only?offset=-1&live=sse']) {
    const { status, json, headers } = await call(`stream/${path}`);
    assert.equal([status, json?.code, headers.get('retry-after')], [503, 'ARCHIVE_UNAVAILABLE', '1'], path);
  }
  const headers = { accept: 'text/event-stream', 'cache-control': 'no-cache' };
  assert.is(
    (await call('stream/old/only?offset=-1&live=sse', { headers })).text,
    'retry: 1000\n: ARCHIVE_UNAVAILABLE\n\n',
  );
  const cut = {
    'Stream-Forked-From': '/v1/stream/old/only',
    'Stream-Fork-Offset': offsetText(0),
    'Stream-Fork-Sub-Offset': '1',
  };
  assert.is((await put('stream/cut', [], cut)).json?.code, 'ARCHIVE_UNAVAILABLE');

  world.setBucket('up');
  for (const [path, values] of Object.entries(reads)) assert.is(await readAll(path), values, path);
  assert.is((await put('stream/cut', [], cut)).status, 201);
});

slow(Outage)(
  'reads of recent messages do not wait for a bucket that hangs, and the others give up in time',
  async () => {
    world.setBucket('hanging');
    const reads = {
      'old/recent': 'h',
      'new/one?offset=first': 'i',
      'new/*?offset=first': 'i',
      [`old/mixed?offset=${archivedTail}`]: 'ef',
      [`old/mixed?offset=${archivedTail}&live=long-poll`]: 'ef',
      [`old/*?offset=${firstLocal}`]: 'fh',
      'old/mixed?envelope=true&last=2': 'ef',
      'old/mixed?offset=last': 'f',
      'old/only?offset=now': '',
      'fork?envelope=true&last=1': 'g',
    };
    for (const [path, values] of Object.entries(reads)) {
      const { text, json } = await call(`stream/${path}`);
      assert.ok(Array.isArray(json) && valuesOf(json).join('') === values, `${path}: ${text}`);
    }
    assert.is((await call('stream/old/only', { method: 'HEAD' })).status, 200);
    assert.is((await put('stream/whole', [], { 'Stream-Forked-From': '/v1/stream/old/only' })).status, 201);
    const late = ['old/only?', 'old/mixed?envelope=true&last=3&', 'old/*?offset=first&'].map((path) =>
      call(`stream/${path}timeout=1000`),
    );
    for (const { json } of await Promise.all(late)) assert.is(json?.code, 'ARCHIVE_UNAVAILABLE');
    world.setBucket('up');
  },
);

Outage("a claim serves the group's other streams, counts no failure, and delivers the rest later", async () => {
  await put('groups/all', { streams: 'old/*', tries: 2, backoff_ms: 0 });
  world.setBucket('down');
  const { json: lease } = await claim('all');
  assert.equal(valuesOf(lease.messages), ['h']);
  await call('groups/all/ack', asJson({ receipt: lease.messages[0].receipt }));
  // These are more rounds than the group has tries.
  for (let round = 0; round < 3; round++) {
    await until('the streams to be ready again', async () => {
      await world.node.cluster.advance(2000);
      return (await call('groups/all')).json.backing_off === 0 || undefined;
    });
    assert.is((await claim('all')).json?.code, 'ARCHIVE_UNAVAILABLE');
    assert.is((await claim('all')).json?.code, 'ARCHIVE_UNAVAILABLE', 'while they rest, the group has not caught up');
  }
  world.setBucket('up');
  const delivered: unknown[] = [];
  await until('all messages', async () => {
    const { status, json } = await claim('all');
    if (status === 503) await world.node.cluster.advance(2000);
    if (status !== 200) return status === 204 || undefined;
    assert.is(json.failures, 0);
    delivered.push(...valuesOf(json.messages));
    await call('groups/all/ack', asJson({ receipt: json.messages.at(-1).receipt }));
    return undefined;
  });
  assert.is(delivered.sort().join(''), 'abcdef');
  const { lag, dead } = (await call('groups/all')).json;
  assert.equal([lag, dead], [0, 0]);
});

slow(Outage)('a lease does not run out while the bucket hangs, and the next claim hardly waits for it', async () => {
  await put('groups/short', { streams: 'old/*', lease_ms: 3000 });
  world.setBucket('hanging');
  assert.equal(valuesOf((await claim('short', 10_000)).json.messages), ['h']);
  const { behind } = (await call('groups/short')).json as { behind: { failures: number }[] };
  assert.equal(
    behind.map(({ failures }) => failures),
    [0, 0, 0],
  );
});

Outage.run();
