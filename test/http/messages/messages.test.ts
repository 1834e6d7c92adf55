/** Writing over HTTP, as clients see it: single messages and batches. */
import * as assert from 'uvu/assert';
import { requestError } from '../../support/faultyFacade.ts';
import { asJson, common, httpSuite, jsonOf, RawClient, until } from '../../support/httpWorld.ts';

const post = (body?: string | URLSearchParams, headers: Record<string, string> = {}): RequestInit => ({
  method: 'POST',
  headers,
  ...(body !== undefined && { body }),
});

// ---------------------------------------------------------------------------------------------------------- writes

const Writes = httpSuite('http writes');

Writes('accept a JSON message and return its position', async ({ url, node, timeOf }) => {
  node.fill(['one', 'two']);
  const answer = await fetch(url, asJson({ message: 'three ✓' }));
  assert.is(answer.status, 200);
  assert.equal(await answer.json(), { id: 3, lamport_timestamp: timeOf(3), seen: 2, ...common });
  assert.is(answer.headers.get('lamport-time'), `${timeOf(3)}`);
  assert.is(String(node.appends[0]?.contents[0]), 'three ✓');
});
Writes('accept a message in the query, a text body or a form', async ({ url, node }) => {
  await fetch(`${url}/?message=from+the%20query`, post());
  await fetch(url, post('{"a":"text"}', { 'content-type': 'text/plain' }));
  await fetch(url, post(new URLSearchParams({ message: 'a form & more' })));
  const messages = node.appends.map(({ contents }) => contents.map(String));
  assert.equal(messages, [['from the query'], ['{"a":"text"}'], ['a form & more']]);
});
Writes('need exactly one message', async ({ url, node }) => {
  assert.is((await jsonOf(await fetch(url, post()))).code, 'MESSAGE_MISSING');
  assert.is((await jsonOf(await fetch(`${url}/?message=a`, post('b')))).code, 'PARAMETER_INVALID');
  assert.is((await jsonOf(await fetch(`${url}/?message=a&message=b`, post()))).code, 'PARAMETER_INVALID');
  assert.is(node.appends.length, 0);
});
Writes('with two keys are refused', async ({ port, node }) => {
  const head = 'POST /?message=a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nIdempotency-Key: a';
  const twice = new RawClient(port).say(`${head}\r\nIDEMPOTENCY-KEY: b\r\n\r\n`);
  await twice.hears(/^HTTP\/1.1 400 [\s\S]*HEADER_INVALID/);
  const once = new RawClient(port).say(`${head}, b\r\n\r\n`);
  await once.hears(/^HTTP\/1.1 200 /);
  assert.equal(
    node.appends.map(({ key }) => key?.key),
    ['a, b'],
  );
});
Writes('are refused before their body is read while the node accepts no writes', async ({ port, node }) => {
  node.refusing = requestError('OVERLOADED', { retryAfterMs: 1000 });
  for (const path of ['/', '/messages']) {
    const client = new RawClient(port).say(
      `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 1000000\r\n\r\n[`,
    );
    const text = await client.hears(/\r\n\r\n\{.*\}/);
    assert.match(text, /^HTTP\/1.1 503 [\s\S]*Retry-After: 1\r\n[\s\S]*"code":"OVERLOADED","outcome":"not_done"/);
    client.hangUp();
  }
  assert.is(node.appends.length, 0);
});
Writes('pass the timeout, the Lamport token and the idempotency key to the node', async ({ url, node }) => {
  node.fill(['one']);
  await fetch(url, asJson({ message: 'a' }));
  await fetch(`${url}/?timeout=60000`, asJson({ message: 'b' }, { 'lamport-time': '2', 'idempotency-key': 'k 1' }));
  const [plain, full] = node.appends;
  const unset = { lamportTime: undefined, key: undefined, keySince: undefined };
  assert.equal(plain, { contents: [Buffer.from('a')], timeoutMs: 10_000, ...unset });
  assert.is(full?.timeoutMs, 60_000);
  assert.is(full?.lamportTime, 2);
  assert.is(full?.key?.key, 'k 1');
  assert.is(full?.key?.bodyHash.length, 16);
});
Writes('pass Key-Since to the node if the client sends it', async ({ url, node }) => {
  const key = { 'idempotency-key': 'k' };
  assert.is((await fetch(url, asJson({ message: 'a' }, { ...key, 'key-since': '2' }))).status, 200);
  assert.is(node.appends[0]?.keySince, 2);
  for (const headers of [{ 'key-since': '41' }, { ...key, 'key-since': 'x' }, { ...key, 'key-since': '' }]) {
    const answer = await fetch(url, asJson({ message: 'a' }, headers));
    assert.equal([answer.status, (await jsonOf(answer)).code], [400, 'HEADER_INVALID']);
  }
  node.writeError = requestError('KEY_EXPIRED', { outcome: 'unknown' });
  const late = await fetch(url, asJson({ message: 'a' }, { ...key, 'key-since': '41' }));
  const { code, outcome, hint } = await jsonOf(late);
  assert.equal([late.status, code, outcome], [409, 'KEY_EXPIRED', 'unknown']);
  assert.match(String(hint), /Read the log before you write again/);
});
Writes('refuse an invalid timeout, token or key before it reaches the node', async ({ url, node }) => {
  for (const timeout of ['0', '60001', '1.5', '-1', 'abc', '']) {
    const answer = await fetch(`${url}/?timeout=${timeout}`, asJson({ message: 'a' }));
    assert.is(answer.status, 400, timeout);
    assert.is((await jsonOf(answer)).code, 'PARAMETER_INVALID');
  }
  for (const headers of [{ 'lamport-time': '1.5' }, { 'lamport-time': '-1' }, { 'idempotency-key': 'k'.repeat(129) }]) {
    const answer = await fetch(url, asJson({ message: 'a' }, headers as unknown as Record<string, string>));
    assert.is(answer.status, 400);
    assert.is((await jsonOf(answer)).code, 'HEADER_INVALID');
  }
  assert.is(node.appends.length, 0);
});
Writes('repeat the original response for a known key, and refuse the key with another body', async ({ url, node }) => {
  const key = { 'idempotency-key': 'k' };
  const first = await (await fetch(url, asJson({ message: 'a' }, key))).text();
  const again = await (await fetch(url, post('a', { ...key, 'content-type': 'text/plain' }))).text();
  assert.is(again, first);
  assert.is(node.status().lastId, 1);
  const other = await fetch(url, asJson({ message: 'b' }, key));
  assert.is(other.status, 422);
  assert.is((await jsonOf(other)).code, 'KEY_REUSED');
});
Writes(
  'report an error in the wording of the specification, with its outcome and when to retry',
  async ({ url, node }) => {
    node.writeError = requestError('NO_LEADER', { retryAfterMs: 1500, detail: 'two of three are away' });
    const answer = await fetch(url, asJson({ message: 'a' }));
    assert.is(answer.status, 503);
    assert.is(answer.headers.get('retry-after'), '2');
    const { hint, ...body } = await jsonOf(answer);
    assert.type(hint, 'string');
    assert.equal(body, {
      error: 'No leader available',
      code: 'NO_LEADER',
      outcome: 'not_done',
      detail: 'two of three are away',
      retry_after_ms: 1500,
    });
    node.writeError = requestError('LEADER_UNREACHABLE');
    assert.is((await jsonOf(await fetch(url, asJson({ message: 'a' })))).error, 'Leader not reachable');
  },
);
Writes('suggest a retry after an unknown outcome only if a key makes it safe', async ({ url, node }) => {
  node.writeError = requestError('OUTCOME_UNKNOWN', { outcome: 'unknown' });
  const bare = await fetch(url, asJson({ message: 'a' }));
  assert.is(bare.status, 503);
  assert.is(bare.headers.get('retry-after'), null);
  const body = await jsonOf(bare);
  assert.is(body.outcome, 'unknown');
  assert.not('retry_after_ms' in body);
  const keyed = await fetch(url, asJson({ message: 'a' }, { 'idempotency-key': 'k' }));
  assert.is(keyed.headers.get('retry-after'), '1');
});
Writes('hide a bug from the client and show it in the log', async ({ url, node, lines }) => {
  node.bug = new Error('secret details');
  const answer = await fetch(url, asJson({ message: 'a' }));
  assert.is(answer.status, 500);
  const text = await answer.text();
  assert.match(text, /"code":"INTERNAL"/);
  assert.not.match(text, /secret|at /);
  const line = lines.find(({ event }) => event === 'http_bug');
  assert.is(line?.level, 'error');
  assert.match(String(line?.fields.stack), /secret details\n\s+at /);
});
Writes('survive a client that disconnects while its write is in flight', async ({ url, node, http }) => {
  node.holding = true;
  const abort = new AbortController();
  const gone = fetch(url, { ...asJson({ message: 'a' }), signal: abort.signal }).catch(() => 'gone');
  await until(() => node.appends.length === 1, 'the write arrives');
  abort.abort();
  assert.is(await gone, 'gone');
  node.release();
  assert.is((await fetch(url, asJson({ message: 'b' }))).status, 200);
  assert.is(http.server.listening, true);
});
Writes.run();

// --------------------------------------------------------------------------------------------------------- batches

const Batches = httpSuite('http batches');

Batches('become one write, and return the position of every message', async ({ url, node, timeOf }) => {
  node.fill(['zero']);
  const answer = await fetch(`${url}/messages`, asJson(['a', { message: 'b' }]));
  assert.is(answer.status, 200);
  assert.equal(await answer.json(), {
    count: 2,
    first_id: 2,
    messages: [
      { id: 2, lamport_timestamp: timeOf(2) },
      { id: 3, lamport_timestamp: timeOf(3) },
    ],
    seen: 1,
    ...common,
  });
  assert.is(answer.headers.get('lamport-time'), `${timeOf(3)}`);
  assert.equal(node.appends[0]?.contents.map(String), ['a', 'b']);
});
Batches('may be NDJSON', async ({ url, node }) => {
  const lines = '"a"\n{"message":"b"}\n';
  const answer = await fetch(`${url}/messages`, post(lines, { 'content-type': 'application/x-ndjson' }));
  assert.is((await jsonOf(answer)).count, 2);
  assert.equal(node.appends[0]?.contents.map(String), ['a', 'b']);
});
Batches('with one invalid element are refused entirely, and the error names the element', async ({ url, node }) => {
  const answer = await fetch(`${url}/messages`, asJson(['a', { text: 'b' }]));
  assert.is(answer.status, 400);
  const { code, element, detail } = await jsonOf(answer);
  assert.equal({ code, element, detail }, { code: 'MESSAGE_MISSING', element: 1, detail: 'element 1' });
  assert.is(node.appends.length, 0);
});
Batches('are bounded in number and in bytes', async ({ url, node }) => {
  const many = await fetch(`${url}/messages`, asJson(new Array(10_001).fill('x')));
  assert.is(many.status, 413);
  assert.is((await jsonOf(many)).code, 'BATCH_TOO_LARGE');
  const big = await fetch(`${url}/messages`, asJson(new Array(5).fill('x'.repeat(1024 * 1024))));
  assert.is(big.status, 413);
  assert.is((await jsonOf(big)).code, 'BODY_TOO_LARGE');
  assert.is((await fetch(`${url}/messages`, asJson(new Array(10_000).fill('x')))).status, 200);
  assert.is(node.appends.length, 1);
});
Batches.run();
