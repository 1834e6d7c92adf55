/** What the client of a bucket does when the store, or the way to it, misbehaves. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { piecesOf } from '../../../storage/archive/http.ts';
import { s3BucketUrl } from '../../../storage/archive/s3.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { aCertificate } from '../../support/certificate.ts';
import { fakeCloudStorage } from '../../support/fakeCloudStorage.ts';
import { slow } from '../../support/seeds.ts';
import {
  type Calls,
  closeAll,
  failureOf,
  failureOfAll,
  got,
  kindOf,
  localStore,
  promised,
  type Respond,
  refusing,
  standIn,
} from '../../support/standIn.ts';

const Bucket = suite('bucket client');
Bucket.after.each(closeAll);

const keys = { AWS_ACCESS_KEY_ID: 'secret-id', AWS_SECRET_ACCESS_KEY: 'secret-key', AWS_SESSION_TOKEN: 'secret-token' };
const s3At = (url: string, silenceMs?: number): Calls =>
  promised(localStore('s3://logs/p', { ...keys, AWS_ENDPOINT_URL: url }, silenceMs));
const s3That = async (respond: Respond, silenceMs?: number): Promise<Calls> =>
  s3At((await standIn(respond)).url, silenceMs);

const answering =
  (status: number, body: string | Buffer = '', headers = {}): Respond =>
  (_, response) =>
    response.writeHead(status, { etag: '"1"', ...headers }).end(body);
const page = (names: readonly string[], token?: string): string =>
  `<ListBucketResult><IsTruncated>${token !== undefined}</IsTruncated><NextContinuationToken>${token ?? ''}</NextContinuationToken>${names.map((name) => `<Contents><Key>${name}</Key></Contents>`).join('')}</ListBucketResult>`;

Bucket('puts the bucket in the host name only at AWS, and only if the certificate can match', () => {
  assert.is(s3BucketUrl('logs', 'eu-west-1', undefined), 'https://logs.s3.eu-west-1.amazonaws.com');
  assert.is(s3BucketUrl('my.logs', 'cn-north-1', undefined), 'https://s3.cn-north-1.amazonaws.com.cn/my.logs');
  assert.is(s3BucketUrl('logs', 'auto', new URL('http://127.0.0.1:9/s3/')), 'http://127.0.0.1:9/s3/logs');
});

Bucket('signs the condition and the checksum, and reuses its connection', async () => {
  const { url, received } = await standIn(answering(200));
  const store = s3At(url);
  for (const name of ['a', 'b']) got(await store.create(name, ['ab', 'c']));
  const [first, second] = received;
  assert.is(first?.url.pathname, '/logs/p/a');
  assert.is(first?.headers['content-md5'], 'kAFQmDzST7DWlj99KOF/cg==');
  assert.match(first?.headers.authorization ?? '', /=content-md5;host;if-none-match;.*;x-amz-security-token,/);
  assert.ok(first?.socket === second?.socket);
});

Bucket('splits an upload into small pieces without copying it', () => {
  const bytes = randomBytes(24 * 2 ** 20 + 1);
  const pieces = [...piecesOf([bytes.subarray(0, 5), bytes.subarray(5)])];
  assert.is(pieces.length, 7);
  assert.ok(pieces.flat().every(({ buffer }) => buffer === bytes.buffer));
  assert.ok(Buffer.concat(pieces.flat()).equals(bytes));
});

Bucket('says what to do about each error, in the same words each time, and follows no redirect', async () => {
  const elsewhere = await standIn(answering(200));
  const moved = { location: elsewhere.url, 'x-amz-bucket-region': 'eu-west-1' };
  const wrongRegion = 'the bucket is in eu-west-1, not in us-east-1: set AWS_REGION=eu-west-1';
  const cases: readonly (readonly [Respond, string])[] = [
    [
      refusing(404, 'NoSuchBucket'),
      'the bucket does not exist: create it, or correct its name (HTTP 404 NoSuchBucket)',
    ],
    [refusing(301, 'PermanentRedirect', moved), wrongRegion],
    [refusing(400, 'AuthorizationHeaderMalformed', {}, '<Region>eu-west-1</Region>'), wrongRegion],
    [refusing(307, 'TemporaryRedirect', { location: elsewhere.url }), 'the bucket is at another address'],
    [refusing(403, 'SignatureDoesNotMatch'), 'the credentials are wrong: check AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN'],
    [refusing(400, 'ExpiredToken'), 'the credentials have expired'],
    [refusing(403, 'AccessDenied'), 'access is denied: allow s3:ListBucket'],
    [refusing(403, 'InvalidObjectState'), 'an object is in Glacier or another offline storage class: restore it'],
    [refusing(403, 'AccountProblem'), 'the store refused the request: look up this code'],
    [refusing(403, 'RequestTimeTooSkewed'), "this machine's clock differs"],
    [refusing(409, 'ConditionalRequestConflict'), 'another request changed the object at the same time: try again'],
    [refusing(503, 'SlowDown'), 'the store is limiting the rate'],
    [refusing(500, 'secret-token'), 'the store is failing: try again later, or check its status (HTTP 500)'],
    [answering(404, '<html>Not Found</html>'), 'the server does not answer like an object store'],
    [(_, response) => response.end('<html>Welcome</html>'), 'the server does not answer like an object store'],
  ];
  for (const [respond, expected] of cases)
    assert.match(await failureOfAll(await s3That(respond)), `s3://logs/p: ${expected}`);
  assert.is(elsewhere.received.length, 0);
});

Bucket('explains the errors of Cloud Storage', async () => {
  const { host } = await standIn(fakeCloudStorage('logs', 'secret-token'));
  const failure = (url: string, token?: string): Promise<string> =>
    failureOfAll(promised(localStore(url, { STORAGE_EMULATOR_HOST: host, GOOGLE_OAUTH_ACCESS_TOKEN: token })));
  assert.match(await failure('gs://other', 'secret-token'), 'gs://other: the bucket does not exist');
  assert.match(
    await failure('gs://logs', 'old-secret'),
    /wrong or has expired: check GOOGLE_OAUTH_ACCESS_TOKEN, .* an hour.*_TOKEN_FILE/,
  );
  assert.match(await failure('gs://logs'), 'needs roles/storage.objectUser');
});

Bucket('explains a refused connection, a wrong protocol and an unknown certificate', async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  assert.is(
    await failureOfAll(s3At(url)),
    `s3://logs/p: the store at ${url} refused the connection: check the network and AWS_ENDPOINT_URL`,
  );
  const plain = await standIn(answering(200));
  assert.match(await failureOfAll(s3At(`https://${plain.host}`)), 'whether its URL needs http:// or https://');
  const secure = await standIn(answering(200), createServer(aCertificate()));
  assert.match(await failureOfAll(s3At(`https://${secure.host}`)), 'name its CA in NODE_EXTRA_CA_CERTS');
  assert.is(secure.received.length, 0);
});

Bucket('repeats a request if an idle connection was closed, but not if a new one is', async () => {
  const server = await standIn(answering(200));
  const store = s3At(server.url);
  got(await store.create('a'));
  const idle = server.received[0]?.socket;
  server.respond = (request, response) =>
    request.socket === idle ? idle.resetAndDestroy() : answering(200)(request, response);
  got(await store.create('b', ['again']));
  assert.is(server.received.map(({ body }) => body).join(), 'x,again,again');
  server.respond = ({ socket }) => socket.resetAndDestroy();
  assert.match(failureOf(await store.create('c')), 'closed the connection before it had answered');
  assert.is(server.received.length, 5);
});

Bucket('sends a large body only if the store wants it, or does not say', async () => {
  const { url, server, received } = await standIn(answering(200));
  const [store, large] = [s3At(url), Buffer.alloc(16 * 2 ** 20)];
  server.once('checkContinue', (_, response) => response.writeHead(403, { connection: 'close' }).end());
  assert.match(failureOf(await store.create('a', [large])), 'access is denied');
  server.once('checkContinue', (request, response) => server.emit('request', request, response));
  got(await store.create('a', [large]));
  assert.equal(
    received.map(({ body }) => body.length),
    [large.length],
  );
});

Bucket('gives up on a store that is silent, or that answers in a trickle', async () => {
  assert.match(await failureOfAll(await s3That(() => {}, 50)), 'did not answer in time');
  const trickling = await s3That((_, response) => {
    const timer = setInterval(() => response.write('x'), 5);
    response.on('close', () => clearInterval(timer));
  }, 100);
  assert.match(failureOf(await trickling.get('a', 0, 2 ** 20)), 'did not answer in time');
});

Bucket('never takes a cut or misplaced range for the real one', async () => {
  const cut = await s3That(({ socket }, response) => {
    response.writeHead(206, { 'content-range': 'bytes 0-9/10', 'content-length': 10 }).write('012', () => socket.end());
  });
  assert.match(failureOf(await cut.get('a', 0, 10)), 'closed the connection');
  for (const range of ['bytes 0-2/3', 'bytes 5-7/100', '']) {
    const store = await s3That(answering(206, 'abc', { 'content-range': range }));
    assert.match(failureOf(await store.get('a', 5, 10)), 'returned another range');
  }
});

Bucket('cuts the range out itself if the store ignores it', async () => {
  const bytes = randomBytes(500_000);
  const store = await s3That(answering(200, bytes));
  for (const offset of [0, 70_001, 450_000, 600_000])
    assert.ok(got(await store.get('a', offset, 100_000)).equals(bytes.subarray(offset, offset + 100_000)));
});

Bucket('stops reading an answer that has no end', async () => {
  for (const status of [200, 500]) {
    const store = await s3That((_, response) => {
      const more = (): unknown => response.write(Buffer.alloc(2 ** 16, 'x'), (error) => error || setImmediate(more));
      response.writeHead(status);
      more();
    });
    assert.match(failureOf(await store.list()), `(HTTP ${status})`);
  }
});

Bucket('follows empty pages, decodes entities, and skips the marker of its own folder', async () => {
  const store = await s3That(({ url }, response) => {
    const token = url.searchParams.get('continuation-token');
    if (token === null) response.end(page(['p/'], 'a+b&amp;='));
    else response.end(token === 'a+b&=' ? page(['p/&quot;&lt;&amp;lt;', 'p/&#65;&#x42;&apos;'], 'more') : '');
  });
  assert.equal(got(await store.list()), { names: ['"<&lt;', "AB'"], isLast: false });
});

Bucket('lists past the delete markers that a versioned bucket gathers in several days', async () => {
  const store = await s3That(({ url }, response) => {
    const at = Number(url.searchParams.get('continuation-token'));
    response.end(at < 150 ? page([], `${at + 1}`) : page(['p/a']));
  });
  assert.equal(got(await store.list()), { names: ['a'], isLast: true });
});

Bucket('warns once if a deletion only adds a marker', async () => {
  const server = await standIn(answering(204));
  const warnings: string[] = [];
  const env = { ...keys, AWS_ENDPOINT_URL: server.url };
  const store = promised(localStore('s3://logs/p', env, undefined, (message) => warnings.push(message)));
  got(await store.remove('a'));
  assert.equal(warnings, []);
  server.respond = answering(204, '', { 'x-amz-delete-marker': 'true' });
  for (const name of ['b', 'c']) got(await store.remove(name));
  assert.is(warnings.length, 1);
  assert.match(warnings[0] ?? '', /versioned.*lifecycle rule/);
});

slow(Bucket)('repeats a write once if the store limits the rate of writes to a name', async () => {
  const statuses = [429, 412, 429, 429];
  const store = await s3That((request, response) => answering(statuses.shift() ?? 200)(request, response));
  assert.is(kindOf(await store.create('probe')), 'exists');
  assert.match(failureOf(await store.create('probe')), 'the store is limiting the rate');
});

Bucket('refuses a listing that would skip names or never end', async () => {
  const failure = async (xml: string): Promise<string> =>
    failureOf(await (await s3That(answering(200, xml))).list('t/', 't/3'));
  for (const names of [['p/t/5', 'p/t/4'], ['p/t/3'], ['p/s/4']])
    assert.match(await failure(page(names)), 'does not list the requested names in order');
  assert.match(await failure(page([], '')), 'does not say where its listing continues');
  assert.match(await failure(page([], 'again')), 'too many empty pages');
  assert.match(await failure(page(['p/t/4']).slice(0, -5)), 'does not answer like an object store');
});

Bucket('fails calls in progress and later ones once it is closed', async () => {
  const { url, server } = await standIn(() => {});
  const store = localStore('s3://logs', { ...keys, AWS_ENDPOINT_URL: url });
  const waiting = promised(store).get('a');
  await once(server, 'request');
  store.close();
  assert.is(failureOf(await waiting), 's3://logs: the store is closed');
  assert.is(await failureOfAll(promised(store)), 's3://logs: the store is closed');
});

Bucket.run();
