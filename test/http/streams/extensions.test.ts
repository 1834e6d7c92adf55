/** Our additions to the Durable Streams protocol, and its bounds, over HTTP. conformance.soak.test.ts covers the protocol itself. */
import { gzipSync } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import type { TestNode } from '../../../testing/cluster.ts';
import type { HttpAnswer, HttpCall } from '../../support/httpCall.ts';
import { RawClient, until } from '../../support/httpWorld.ts';
import { bearer, callAt, clusterTests, errorOf, ownerToken, tokensFor, trimAll } from '../../support/nodeCalls.ts';
import { slow } from '../../support/seeds.ts';
import { largeWrites } from '../../support/testCluster.ts';

const Streams = suite('named streams over HTTP');
const test = clusterTests(Streams, largeWrites);

const put = (node: TestNode, name: string, more: HttpCall = {}): Promise<HttpAnswer> =>
  callAt(node, `/v1/stream/${name}`, { method: 'PUT', body: '', ...more });
const post = (node: TestNode, name: string, body: string | Buffer, headers = {}): Promise<HttpAnswer> =>
  callAt(node, `/v1/stream/${name}`, { body, headers });
const get = (node: TestNode, path: string, headers = {}): Promise<HttpAnswer> =>
  callAt(node, `/v1/stream/${path}`, { headers });
const transact = (node: TestNode, appends: readonly object[], headers = {}): Promise<HttpAnswer> =>
  callAt(node, '/v1/append', { body: JSON.stringify({ appends }), headers });
const tailOf = ({ headers }: HttpAnswer): string => headers['stream-next-offset'] as string;
const envelopesIn = ({ json }: HttpAnswer) => json as unknown as { stream: string; offset: string; value: unknown }[];
const valuesIn = (answer: HttpAnswer): unknown[] => envelopesIn(answer).map(({ value }) => value);

test('exactly one of three writers that expect the same offset wins, every time', async (nodes) => {
  let tail = tailOf(await put(nodes[0], 'race'));
  for (let round = 0; round < 20; round++) {
    const answers = await Promise.all(
      nodes.map((node) => post(node, 'race', `${round}`, { 'Stream-Expected-Offset': tail })),
    );
    assert.equal(answers.map(({ status }) => status).sort(), [204, 409, 409]);
    tail = tailOf(answers.find(({ status }) => status === 204)!);
    for (const lost of answers.filter(({ status }) => status === 409))
      assert.equal([lost.json.code, lost.json.tail, tailOf(lost)], ['OFFSET_CONFLICT', tail, tail]);
  }
  assert.is((await get(nodes[1], 'race')).json.length, 20);
});

test('a transaction is whole or absent, stores values as they were written, and can be repeated with its key', async ([
  one,
  two,
]) => {
  const body =
    '{"appends": [{"stream": "tx/a", "expected": "-1", "values": [12345678901234567890, {"a" : "],:"}]}, {"stream": "tx/b", "base64": ["AP8="]}]}';
  const send = (node: TestNode): Promise<HttpAnswer> =>
    callAt(node, '/v1/append', { body, headers: { 'Idempotency-Key': 'tx' } });
  const { offsets } = (await send(one)).json as { offsets: string[] };
  assert.equal((await send(two)).json, { offsets });
  const refused = await transact(two, [
    { stream: 'tx/c', values: [1] },
    { stream: 'tx/a', expected: '-1', values: [2] },
  ]);
  assert.equal([errorOf(refused), refused.json.stream, refused.json.tail], ['409 OFFSET_CONFLICT', 'tx/a', offsets[0]]);
  assert.is(errorOf(await get(one, 'tx/c')), '404 STREAM_NOT_FOUND');
  assert.is(String((await get(one, 'tx/a')).body), '[12345678901234567890,{"a" : "],:"}]');
  const envelopes = (await get(one, 'tx/b?envelope=true')).json as unknown as [{ time: string }];
  assert.equal(envelopes, [{ stream: 'tx/b', offset: offsets[1], time: envelopes[0].time, base64: 'AP8=' }]);
});

test('an append gets the same response on the fast path, without Koa, and through the router', async ([node]) => {
  await put(node, 'paths');
  const cases = [
    ['/v1/stream/paths', '', '1'],
    ['/v1/stream/paths', 'Stream-Expected-Offset: -1\r\n', '1'],
    ['/v1/stream/paths', 'Producer-Id: a\r\nProducer-Epoch: 0\r\nProducer-Seq: 5\r\n', '1'],
    ['/v1/stream/paths?timeout=0', '', '1'],
    ['/v1/stream/paths', '', '{'],
    ['/v1/stream/missing', '', '1'],
    ['/v1/stream/a/../b', '', '1'],
    ['/v1/append', '', '{"appends":[{"stream":"paths","values":[1]}]}'],
  ];
  const responseTo = async (target: string, headers: string, body: string): Promise<string[]> => {
    const head = `POST ${target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n${headers}`;
    const client = new RawClient(node.port).say(`${head}Content-Length: ${body.length}\r\n\r\n${body}`);
    await until(() => /^HTTP\/1.1 204 .*\r\n\r\n$|}\n$/s.test(client.received), 'the response');
    client.hangUp();
    return client.received
      .replace(/(Date: |Lamport-Time: ).*|\d{16}_/g, '$1')
      .split('\r\n')
      .sort();
  };
  for (const [path = '', headers = '', body = ''] of cases) {
    const expected = await responseTo(`http://localhost${path}`, headers, body);
    assert.equal(await responseTo(path, headers, body), expected, path);
    assert.equal(await responseTo(path, `${headers}X-Unusual: 1\r\n`, body), expected, path);
  }
});

test('a delete that is repeated with its key succeeds, and spares a newer stream', async ([one, two]) => {
  const remove = (node: TestNode, name = 'again') =>
    callAt(node, `/v1/stream/${name}`, { method: 'DELETE', headers: { 'Idempotency-Key': 'delete-1' } });
  assert.is((await remove(one)).status, 404);
  await put(one, 'again');
  assert.equal([(await remove(one)).status, (await remove(two)).status], [204, 204]);
  await put(one, 'again', { body: '"newer"' });
  assert.is((await remove(two)).status, 204);
  assert.equal((await get(two, 'again')).json, ['newer']);
  assert.is((await remove(two, 'other')).json.code, 'KEY_REUSED');
});

test('the OpenAPI document lists the headers that producers and readers get', async ([node]) => {
  type Responses = Record<number, { headers: object }>;
  const paths = (await callAt(node, '/openapi.json')).json.paths as Record<
    string,
    Record<string, { responses: Responses }>
  >;
  const own = (names: object): string[] =>
    Object.keys(names)
      .map((name) => name.toLowerCase())
      .filter((name) => /^(producer-|stream-id)/.test(name))
      .sort();
  const produce = (epoch: number, seq: number) =>
    post(node, 'described', '1', { 'Producer-Id': 'p', 'Producer-Epoch': `${epoch}`, 'Producer-Seq': `${seq}` });
  await put(node, 'described');
  const answers = [
    ['post', await produce(1, 0)],
    ['post', await produce(1, 0)],
    ['post', await produce(0, 0)],
    ['post', await produce(1, 5)],
    ['get', await get(node, 'described')],
  ] as const;
  assert.equal(
    answers.map(([, { status }]) => status),
    [200, 204, 403, 409, 200],
  );
  for (const [method, { status, headers }] of answers)
    assert.equal(own(paths['/v1/stream/{name}']?.[method]?.responses[status]?.headers ?? {}), own(headers));
});

test('a malformed transaction is refused with its cause', async ([node]) => {
  const cases: [readonly object[], RegExp][] = [
    [[], /at least one append/],
    [[{ stream: 'a', values: [] }], /append 1: .*empty/],
    [[{ stream: 'a', values: [1], base64: ['AA=='] }], /either/],
    [[{ stream: 'a', base64: ['not base64'] }], /either/],
    [[{ stream: 'a', values: [1], expect: '-1' }], /no other fields/],
    [[{ stream: 'a', values: [1], expected: 7 }], /"expected" must/],
    [[{ stream: 'a/*', values: [1] }], /without "\*"/],
    [
      [
        { stream: 'a', values: [1] },
        { stream: 'a', values: [2] },
      ],
      /append 2: .*twice/,
    ],
  ];
  for (const [appends, cause] of cases) {
    const answer = await transact(node, appends);
    assert.is(errorOf(answer), '400 PARAMETER_INVALID');
    assert.match(answer.json.detail as string, cause);
  }
  assert.is((await get(node, 'a')).status, 404);
});

test('a room can be read from its end, and scrolled back', async ([one, two]) => {
  await put(one, 'room');
  for (const values of ['[1,2,3]', '4', '[5,6]']) await post(one, 'room', values);
  assert.is(String((await get(two, 'room?offset=last')).body), '[6]');
  const pages: unknown[][] = [];
  for (let before = ''; pages.at(-1)?.length !== 0;) {
    const page = await get(two, `room?envelope=true&last=4${before}`);
    pages.push(valuesIn(page));
    before = `&before=${envelopesIn(page)[0]?.offset}`;
  }
  assert.equal(pages, [[3, 4, 5, 6], [1, 2], []]);
  assert.is(errorOf(await get(two, 'room?envelope=true&last=1001')), '400 PARAMETER_INVALID');
});

test('a prefix is read in log order, also live, and its streams are listed', async ([one, two]) => {
  for (const [i, stream] of ['chat/b', 'chatter', 'chat/a', 'chat/gone', 'chat/b'].entries())
    await transact(one, [{ stream, values: [i] }]);
  await callAt(one, '/v1/stream/chat/gone', { method: 'DELETE' });
  const all = await get(two, 'chat/*');
  assert.equal([valuesIn(all), all.headers['stream-up-to-date']], [[0, 2, 4], 'true']);
  const live = get(two, `chat/*?live=long-poll&offset=${tailOf(all)}`);
  for (const stream of ['chatter', 'chat/new']) await transact(one, [{ stream, values: [stream] }]);
  assert.equal(valuesIn(await live), ['chat/new']);
  const lines = String((await callAt(two, '/v1/streams?prefix=chat/&after=chat/a')).body)
    .trim()
    .split('\n');
  const rows = lines.map((line) => JSON.parse(line));
  assert.equal(
    rows.map(({ stream, messages }) => `${stream} ${messages}`),
    ['chat/b 2', 'chat/new 1'],
  );
  const [folder, stream] = await connect(two.url).listStreams({
    prefix: 'chat',
    delimiter: '/',
  });
  assert.equal(folder, { folder: 'chat/', streams: 3, messages: 4, bytes: 13 });
  assert.is(stream && 'stream' in stream && stream.stream, 'chatter');
  assert.is(errorOf(await callAt(two, '/v1/streams?delimiter=-')), '400 PARAMETER_INVALID');
});

slow(test)('a long stream comes in one answer, but its envelopes come in pieces', async ([one, two]) => {
  await put(one, 'long');
  for (let i = 0; i < 5; i++) await post(one, 'long', JSON.stringify(`${i}`.repeat(600_000)));
  assert.is((await get(two, 'long')).json.length, 5);
  const piece = await get(two, 'long?envelope=true');
  assert.equal([envelopesIn(piece).length, piece.headers['stream-up-to-date']], [1, undefined]);
  assert.is(tailOf(piece), envelopesIn(piece)[0]?.offset);
  const live = await get(two, 'long?live=long-poll&offset=-1');
  assert.equal([live.json.length, tailOf(live), live.headers['stream-up-to-date']], [1, tailOf(piece), undefined]);
});

test('bodies may be gzipped, and limits count the unpacked bytes', async ([node]) => {
  const headers = { 'Content-Encoding': 'gzip' };
  await put(node, 'zipped');
  assert.is((await post(node, 'zipped', gzipSync('[1,2]'), headers)).status, 204);
  assert.is((await callAt(node, '/', { body: gzipSync('{"message":"hello"}'), headers })).status, 200);
  assert.is(
    errorOf(await post(node, 'zipped', gzipSync(`"${'x'.repeat(4 * 2 ** 20)}"`), headers)),
    '413 BODY_TOO_LARGE',
  );
  assert.is(errorOf(await post(node, 'zipped', gzipSync('[3]').subarray(0, -4), headers)), '400 MALFORMED_REQUEST');
  assert.is(String((await get(node, 'zipped')).body), '[1,2]');
});

slow(test)('each bound of a write can be reached, and one more is refused', async ([node]) => {
  const [longest, tooLong] = ['n'.repeat(255), 'n'.repeat(256)];
  assert.is((await put(node, longest)).status, 201);
  for (const name of [tooLong, 'a//b', 'a/%2E%2E', 'a%00', 'a%ff', 'a/*', '__ds/a'])
    assert.is(errorOf(await put(node, name)), '400 STREAM_NAME_INVALID', name);
  const producer = (id: string) => ({ 'Producer-Id': id, 'Producer-Epoch': '0', 'Producer-Seq': '0' });
  assert.is((await post(node, longest, '1', { ...producer(longest), 'Stream-Seq': longest })).status, 200);
  for (const headers of [producer(tooLong), { 'Stream-Seq': tooLong }, { 'Content-Type': `a/${tooLong}` }])
    assert.match((await post(node, longest, '1', headers)).json.detail as string, /255 bytes/);
  assert.is((await post(node, longest, JSON.stringify(Array(9_999).fill(0)))).status, 204);
  assert.is(errorOf(await post(node, longest, JSON.stringify(Array(10_000).fill(0)))), '413 BATCH_TOO_LARGE');
  assert.is((await post(node, longest, `"${'x'.repeat(4 * 2 ** 20 - 2)}"`)).status, 204);
  const many = (count: number) => Array.from({ length: count }, (_, i) => ({ stream: `many/${i}`, values: [i] }));
  assert.is(errorOf(await transact(node, many(101))), '413 BATCH_TOO_LARGE');
  assert.is((await transact(node, many(100))).status, 200);
});

test('the error for a write that is too large names the limit, and nothing of it is stored', async ([node]) => {
  const refused = async (call: Promise<HttpAnswer>, pattern: RegExp): Promise<void> => {
    const answer = await call;
    assert.match(`${errorOf(answer)}: ${answer.json.detail}`, pattern);
  };
  const typed = (bytes: number): HttpCall => ({ headers: { 'Content-Type': 'a/'.padEnd(bytes, 'b') } });
  const halves = (count: number) =>
    [4_999, count].map((length, i) => ({ stream: `large/${i}`, values: Array(length).fill(0) }));
  const many = Array.from({ length: 101 }, (_, i) => ({ stream: `large/${i}`, values: [i] }));
  await refused(put(node, `large/${'n'.repeat(250)}`), /^400 .* 255 bytes/);
  await refused(put(node, 'large/type', typed(256)), /^400 .* 255 bytes/);
  const zipped = { body: gzipSync(`"${'x'.repeat(4 * 2 ** 20 - 1)}"`), headers: { 'Content-Encoding': 'gzip' } };
  await refused(put(node, 'large/body', zipped), /^413 .* 4194304 /);
  await refused(put(node, 'large/count', { body: JSON.stringify(Array(10_000).fill(0)) }), /^413 .* 9999 messages/);
  await refused(transact(node, halves(5_000)), /^413 .* 10000 messages and appends/);
  await refused(transact(node, many), /^413 .* 100 streams/);
  assert.is(String((await callAt(node, '/v1/streams?prefix=large/')).body), '');
  assert.equal(
    [(await put(node, 'large/type', typed(255))).status, (await transact(node, halves(4_999))).status],
    [201, 200],
  );

  const fork = (depth: number) =>
    put(node, `deep/${depth}`, { headers: { 'Stream-Forked-From': `/v1/stream/deep/${depth - 1}` } });
  await put(node, 'deep/0', { body: '1' });
  for (let depth = 1; depth <= 16; depth++) assert.is((await fork(depth)).status, 201);
  await refused(fork(17), /^403 STREAM_LIMIT: .* 16 deep/);
  assert.equal([(await get(node, 'deep/16')).json, (await get(node, 'deep/17')).status], [[1], 404]);
});

test('a kept stream outlives a trim, and another one says what it has lost', async ([one, two]) => {
  await put(one, 'kept', { body: '1', headers: { 'Stream-Keep': 'true' } });
  await put(one, 'plain', { body: '1' });
  await trimAll(one);
  for (const name of ['kept', 'plain']) await post(one, name, '2');
  assert.is(String((await get(two, 'kept')).body), '[1,2]');
  for (const name of ['plain', '*']) assert.is(errorOf(await get(two, name)), '410 OFFSET_GONE');
  assert.is(String((await get(two, 'plain?offset=first')).body), '[2]');
  assert.equal(valuesIn(await get(two, '*?offset=first')), [2, 2]);
  assert.equal(valuesIn(await get(two, 'plain?envelope=true&last=5')), [2]);
});

test('a trim fails a prefix reader only if it has missed a message', async ([one, two]) => {
  const appendTo = (...names: string[]) =>
    transact(
      one,
      names.map((stream) => ({ stream, values: [stream] })),
    );
  await callAt(one, '/', { body: '{"message":"before the start"}' });
  await appendTo('idle/a', 'idle/b', 'missed/a', 'lost/a');
  const offset = tailOf(await get(two, 'idle/*?offset=now'));
  const waiting = get(two, `idle/*?live=long-poll&offset=${offset}`);
  await appendTo('missed/a', 'lost/a');
  await trimAll(one);
  assert.equal((await get(two, `idle/*?offset=${offset}`)).json, []);
  await appendTo('idle/a', 'idle/new', 'missed/a');
  for (const answer of [await waiting, await get(two, `idle/*?offset=${offset}`)])
    assert.equal(valuesIn(answer), ['idle/a', 'idle/new']);
  for (const path of [`missed/*?offset=${offset}`, `lost/*?offset=${offset}`, 'idle/*'])
    assert.is(errorOf(await get(two, path)), '410 OFFSET_GONE', path);
});

const [guarded, token] = tokensFor(['read:orders/', 'write:invoices/']);

test(
  'a right with a prefix opens only those streams',
  async ([node]) => {
    await transact(
      node,
      ['orders/1', 'secrets'].map((stream) => ({ stream, values: [1] })),
      bearer(ownerToken),
    );
    const headers = bearer(token);
    const forkOf = (source: string): HttpCall => ({
      headers: { ...headers, 'Stream-Forked-From': `/v1/stream/${source}` },
    });
    const invoice = { stream: 'invoices/1', values: [1] };
    const allowed = [
      await get(node, 'orders/1', headers),
      await get(node, 'orders/*', headers),
      await callAt(node, '/v1/streams?prefix=orders/', { headers }),
      await transact(node, [invoice], headers),
      await put(node, 'invoices/2', forkOf('orders/1')),
    ];
    assert.equal(
      allowed.map(({ status }) => status),
      [200, 200, 200, 200, 201],
    );
    const denied = [
      ...['secrets', '*', 'invoices/1', 'orders'].map((name) => get(node, name, headers)),
      ...['/v1/streams', '/messages', '/cluster'].map((path) => callAt(node, path, { headers })),
      callAt(node, '/', { body: '{"message":"x"}', headers }),
      callAt(node, '/metrics', { headers }),
      callAt(node, '/v1/stream/orders/1', { method: 'DELETE', headers }),
      post(node, 'orders/1', '2', headers),
      transact(node, [invoice, { stream: 'orders/1', values: [2] }], headers),
      put(node, 'invoices/3', forkOf('secrets')),
    ];
    for (const [i, answer] of (await Promise.all(denied)).entries())
      assert.is(errorOf(answer), '403 RIGHT_MISSING', `${i}`);
    assert.is(errorOf(await get(node, 'orders/1')), '401 TOKEN_REQUIRED');
    assert.is(errorOf(await transact(node, [invoice])), '401 TOKEN_REQUIRED');
  },
  guarded,
);

Streams.run();
