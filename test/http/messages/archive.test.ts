/** Lists, single messages and live tails while the archive fails or hangs: a 503 or a broken response, and never a gap (R67). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type LogError } from '../../../client/node.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { type HttpWorld, inWorld, jsonOf, metricsAt, RawClient, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';

const Outage = suite('http: messages during an outage of the archive');

const down = requestError('ARCHIVE_UNAVAILABLE');
const events = { accept: 'text/event-stream' };
const eventSource = { ...events, 'cache-control': 'no-cache' };
const idsIn = (text: string): number[] => [...text.matchAll(/\{"id":(\d+)/g)].map(([, id]) => Number(id));
const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

/** Writes 1,000 messages that take several blocks. Those up to 600 are only in the archive, which fails from `failsFrom` on. */
const withArchive = (failsFrom: number, body: (world: HttpWorld) => Promise<void>) =>
  inWorld((world) => {
    const { node } = world;
    for (let i = 0; i < 100; i++) node.fill(Array(10).fill('x'.repeat(1000)));
    node.archivedBefore = 601;
    node.bucket = async (id) => (id >= failsFrom ? down : undefined);
    return body(world);
  });

Outage(
  'every read of an archived message gets a 503 that says when to retry, and recent messages are served',
  withArchive(1, async ({ url }) => {
    const old = ['', '?after=599', '?last=401', '/600', '/700/relation/5', '/5/relation/700'];
    for (const [path, headers] of [...old.map((path) => [path, {}] as const), ['?after=7', events] as const]) {
      const answer = await fetch(`${url}/messages${path}`, { headers });
      const { code, outcome } = await jsonOf(answer);
      const found = [answer.status, answer.headers.get('retry-after'), code, outcome];
      assert.equal(found, [503, '1', 'ARCHIVE_UNAVAILABLE', 'not_done'], path);
    }
    assert.is((await fetch(`${url}/messages`, { method: 'HEAD' })).status, 503);
    const counts = { '?after=600': 400, '?last=400': 400, '?limit=0': 0, '/601': 1, '/601/relation/700': 0 };
    for (const [path, count] of Object.entries(counts)) {
      const answer = await fetch(`${url}/messages${path}`);
      assert.equal([answer.status, idsIn(await answer.text()).length], [200, count], path);
    }
    assert.equal(idsIn(await (await fetch(`${url}/messages?after=600&limit=1`, { headers: events })).text()), [601]);
  }),
);

Outage(
  'a list or a tail that has begun breaks off',
  withArchive(200, async ({ url }) => {
    for (const headers of [{}, events]) {
      const answer = await fetch(`${url}/messages?limit=1000`, { headers });
      assert.is(answer.status, 200);
      assert.is(await answer.text().catch(() => 'broken'), 'broken');
    }
  }),
);

Outage(
  'an EventSource is told to reconnect after a pause, and then continues with the next message',
  withArchive(200, async ({ url, node }) => {
    const tail = async (lastId?: number): Promise<string> => {
      const headers = { ...eventSource, ...(lastId && { 'last-event-id': `${lastId}` }) };
      const answer = await fetch(`${url}/messages?limit=1000`, { headers });
      assert.is(answer.status, 200);
      return answer.text();
    };
    const retry = 'retry: 1000\n: ARCHIVE_UNAVAILABLE\n\n';
    const first = await tail();
    assert.ok(first.endsWith(`\n\n${retry}`));
    const seen = idsIn(first);
    assert.is(await tail(seen.at(-1)), retry);
    node.bucket = async () => undefined;
    assert.equal([...seen, ...idsIn(await tail(seen.at(-1)))], upTo(1000));
  }),
);

slow(Outage)(
  'a bucket that hangs holds up no local list, and its readers get a 503 in the end',
  withArchive(1, async ({ url, node }) => {
    const hanging: ((failure: typeof down) => void)[] = [];
    node.bucket = () => new Promise((resolve) => hanging.push(resolve));
    const patient = upTo(5).map(() => fetch(`${url}/messages?timeout=60000`));
    await until(() => hanging.length === 5, 'all reads to reach the bucket');
    assert.is(idsIn(await (await fetch(`${url}/messages?after=600`)).text()).length, 400);
    const asked = [fetch(`${url}/messages?timeout=1`), fetch(`${url}/messages/5?timeout=1`)];
    for (const answer of await Promise.all([...asked, fetch(`${url}/messages?timeout=1`, { headers: events })]))
      assert.equal([answer.status, (await jsonOf(answer)).code], [503, 'ARCHIVE_UNAVAILABLE']);
    for (const fail of hanging) fail(down);
    await Promise.all(patient);
  }),
);

Outage(
  'a client that leaves while the bucket is slow leaves no tail behind',
  withArchive(1, async ({ url, port, node }) => {
    let answer: ((failure: undefined) => void) | undefined;
    node.bucket = () => new Promise((resolve) => (answer = resolve));
    const gauge = async (name: string): Promise<number> => {
      const text = await metricsAt(url);
      return Number(new RegExp(`^dlog_http_open_${name} (\\d+)`, 'm').exec(text)?.[1]);
    };
    const client = new RawClient(port).say(
      'GET /messages HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n',
    );
    await until(() => answer !== undefined, 'the read to reach the bucket');
    const open = await gauge('connections');
    client.hangUp();
    await client.ends();
    for (let tries = 0; tries < 100 && (await gauge('connections')) >= open; tries++);
    node.bucket = async () => undefined;
    answer?.(undefined);
    assert.is(await gauge('tails'), 0);
  }),
);

slow(Outage)(
  'the client library retries without skipping, and at its deadline says what failed',
  withArchive(200, async ({ url, node }) => {
    const impatient = connect(url, { timeoutMs: 1500 });
    const seen: number[] = [];
    const failure = await (async () => {
      for await (const { id } of impatient.read()) seen.push(id);
    })().catch((error: LogError) => error);
    assert.is(failure?.code, 'ARCHIVE_UNAVAILABLE');
    assert.match(failure?.message ?? '', /timed out.*Archive unavailable/);
    assert.equal(seen, upTo(seen.length));
    await impatient.close();

    for (const method of ['read', 'follow'] as const) {
      let failures = 0;
      node.bucket = async (id) => (id >= 200 && failures++ < 2 ? down : undefined);
      const log = connect(url);
      const ids: number[] = [];
      for await (const { id } of log[method]({ limit: 1000 })) ids.push(id);
      assert.equal([ids, failures > 2], [upTo(1000), true]);
      await log.close();
    }
  }),
);

Outage.run();
