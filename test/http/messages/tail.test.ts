/** Live tails (server-sent events). */
import * as assert from 'uvu/assert';
import { requestError } from '../../support/faultyFacade.ts';
import { type HttpWorld, httpSuite, metricsAt, RawClient, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';

const Tails = httpSuite('http tails');

const tail = ({ port }: HttpWorld, query = '', headers = ''): RawClient =>
  new RawClient(port).say(
    `GET /messages${query} HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n${headers}\r\n`,
  );

/** The ids of the events received so far. */
const idsOf = (text: string): string => [...text.matchAll(/^id: (\d+)$/gm)].map(([, id]) => id).join();

Tails('send existing messages and then new ones, each as one event with its id', async (world) => {
  const { node } = world;
  node.fill(['one', 'two\nlines']);
  const client = tail(world);
  await client.hears(/id: 2\n/);
  node.fill(['three']);
  const text = await client.hears(/"three".*\n\n/);
  assert.match(text, /^HTTP\/1.1 200 OK\r\n/);
  assert.match(text, /Content-Type: text\/event-stream; charset=utf-8\r\n/);
  assert.match(text, /Cache-Control: no-store, no-transform\r\n/);
  assert.match(text, `Lamport-Time: ${world.timeOf(2)}\r\n`);
  assert.is(idsOf(text), '1,2,3');
  const events = [...text.matchAll(/^id: (\d+)\ndata: (.*)\n\n/gm)];
  assert.equal(
    events.map(([, id, data]) => [Number(id), JSON.parse(String(data)).id]),
    [
      [1, 1],
      [2, 2],
      [3, 3],
    ],
  );
  assert.is(JSON.parse(String(events[1]?.[2])).content, 'two\nlines');
});
Tails('resume after Last-Event-ID, which takes precedence over the URL', async (world) => {
  world.node.fill(['1', '2', '3']);
  const client = tail(world, '?after=1', 'Last-Event-ID: 2\r\n');
  assert.is(idsOf(await client.hears(/id: 3\n/)), '3');
});
Tails('wait when Last-Event-ID is newer than what this node has committed', { nodes: 3 }, async (world) => {
  const { node, cluster } = world;
  node.fill(['1']);
  await cluster.settle();
  cluster.cut(1);
  node.fill(['2', '3', '4']);
  const client = tail(world, '', 'Last-Event-ID: 3\r\n');
  await client.hears(/retry: /);
  cluster.heal();
  await cluster.settle();
  assert.is(idsOf(await client.hears(/id: 4\n/)), '4');
});
Tails('end by themselves at their limit', async (world) => {
  world.node.fill(['1', '2', '3']);
  const client = tail(world, '?limit=2', 'Connection: close\r\n');
  assert.is(idsOf(await client.ends()), '1,2');
});
Tails('end for good once their limit is reached, wherever they started', async (world) => {
  world.node.fill(['1', '2', '3', '4', '5', '6']);
  for (const [query, lastEventId, outcome] of [
    ['?limit=2', '2', 204],
    ['?after=2&limit=2', '4', 204],
    ['?after=2&limit=2', '3', '4'],
    ['?after=2&limit=0', '', 204],
    // These ids are outside the URL's range, so the tail starts there and counts its limit afresh.
    ['?limit=2', '4', '5,6'],
    ['?after=4&limit=1', '2', '3'],
  ] as const) {
    const client = tail(world, query, `Connection: close\r\nLast-Event-ID: ${lastEventId}\r\n`);
    const text = await client.ends();
    const label = `${query} after ${lastEventId}`;
    if (outcome === 204) assert.match(text, /^HTTP\/1.1 204 (?![\s\S]*Content-Length)[\s\S]*\r\n\r\n$/, label);
    else assert.is(idsOf(text), outcome, label);
  }
});
Tails('can start with the last messages, and then send a position marker', async (world) => {
  world.node.fill(['1', '2', '3']);
  const client = tail(world, '?last=1');
  assert.match(
    await client.hears(/id: 3\n/),
    new RegExp(`\n\r?\n?.*id: 2@${world.node.logId()}\n\n[\\s\\S]*id: 3\ndata`),
  );
  const fresh = tail(world, '?last=0');
  await fresh.hears(new RegExp(`id: 3@${world.node.logId()}\n\n`));
  world.node.fill(['4']);
  assert.is(idsOf(await fresh.hears(/id: 4\n/)), '4');
  const both = tail(world, '?last=1&limit=1');
  await both.hears(/^HTTP\/1.1 400 [\s\S]*in a live tail, last and limit cannot be combined/);
});
Tails('refuse an invalid Last-Event-ID', async (world) => {
  const client = tail(world, '', 'Last-Event-ID: two\r\n');
  await client.hears(/^HTTP\/1.1 400 [\s\S]*HEADER_INVALID/);
});
Tails('send heartbeats while the log is idle', { limits: { heartbeatMs: 5 } }, async (world) => {
  const client = tail(world);
  await client.hears(/: still here\n\n[\s\S]*: still here\n\n/);
});
Tails('leave nothing behind when the client disconnects', async (world) => {
  const { node } = world;
  const clients = [tail(world), tail(world), tail(world)];
  for (const client of clients) await client.hears(/retry: /);
  assert.is(node.listeners.size, 3);
  assert.match(await metricsAt(world.url), /dlog_http_open_tails 3\n/);
  for (const client of clients) client.hangUp();
  await until(() => node.listeners.size === 0, 'the subscriptions end');
  assert.match(await metricsAt(world.url), /dlog_http_open_tails 0\n/);
});
Tails('at the same position share one read of the log', async (world) => {
  const { node } = world;
  const clients = Array.from({ length: 10 }, () => tail(world));
  for (const client of clients) await client.hears(/retry: /);
  await until(() => node.reads.length === 20, 'all know the end of the log');
  node.fill(['a']);
  for (const client of clients) assert.is(idsOf(await client.hears(/id: 1\n/)), '1');
  assert.is(node.readCalls, 1);
});
Tails('miss nothing that is committed while they start', async (world) => {
  const { node } = world;
  // The commit falls between the read point and the subscription.
  const readPoint = node.readPoint.bind(node);
  node.readPoint = async (request) => {
    const point = await readPoint(request);
    if (node.status().lastId === 0) node.fill(['early']);
    return point;
  };
  const client = tail(world);
  assert.is(idsOf(await client.hears(/id: 1\n/)), '1');
});
Tails('tell a client that has read another log, and restart at the first message of this one', async (world) => {
  const { node } = world;
  node.fill(['one', 'two']);
  const replaced = /event: replaced\nid: 0\ndata: (.*)\n\n/;
  // The first two positions are beyond the end of this log. The third is a browser's marker, which names another log.
  for (const [query, said] of [
    ['', '500'],
    ['?after=500', ''],
    ['', '1@c1-65537'],
  ] as const) {
    const client = tail(world, query, `Last-Event-ID: ${said}\r\n`);
    const text = await client.hears(/id: 2\n/);
    const { code, detail, log_id } = JSON.parse(replaced.exec(text)?.[1] ?? '{}');
    assert.equal([code, log_id], ['LOG_REPLACED', world.node.logId()], said);
    assert.match(
      detail,
      new RegExp(`^you have read up to (500|1) of (another log|log c1-65537), but this is log ${world.node.logId()}$`),
    );
    assert.is(idsOf(text), '0,1,2');
    client.hangUp();
  }
  const client = tail(world, '', `Last-Event-ID: 1@${world.node.logId()}\r\n`);
  assert.is(idsOf(await client.hears(/id: 2\n/)), '2', 'this one');
});
Tails(
  'at a lagging node wait, sending heartbeats, until the node knows which log it has',
  { nodes: 3, limits: { heartbeatMs: 5 } },
  async (world) => {
    const { node, cluster } = world;
    const { logId } = node;
    node.logId = () => null; // As if it had no entries yet.
    cluster.cut(1);
    node.fill(['1', '2', '3']);
    const ahead = tail(world, '', 'Last-Event-ID: 2\r\n');
    const other = tail(world, '', 'Last-Event-ID: 2@c1-65537\r\n');
    for (const client of [ahead, other]) await client.hears(/: still here\n\n[\s\S]*: still here\n\n/);
    node.logId = logId;
    cluster.heal();
    await cluster.settle();
    assert.is(idsOf(await ahead.hears(/id: 3\n/)), '3');
    assert.is(idsOf(await other.hears(/id: 3\n/)), '0,1,2,3');
    node.confirmError = requestError('NO_LEADER');
    const lost = tail(world, '', 'Connection: close\r\nLast-Event-ID: 9\r\n');
    assert.match(await lost.ends(), /retry: 1000\n\n\r\n0\r\n\r\n$/, 'nobody knows: it asks again');
  },
);

/** The header that a browser's `EventSource` sends. */
const browser = 'Cache-Control: no-cache\r\n';
Tails(
  'tell a browser when to reconnect after a transient error, instead of refusing it',
  { limits: { maxTails: 1 } },
  async (world) => {
    const { node } = world;
    node.readError = requestError('STARTING');
    const early = tail(world, '', `${browser}Connection: close\r\n`);
    assert.match(await early.ends(), /^HTTP\/1.1 200 [\s\S]*\r\n\r\nretry: 1000\n: STARTING\n\n$/);
    await tail(world, '', 'Connection: close\r\n').hears(/^HTTP\/1.1 503 [\s\S]*"STARTING"/);
    node.readError = undefined;
    const first = tail(world, '', browser);
    await first.hears(new RegExp(`id: 0@${world.node.logId()}\n\n`));
    const second = tail(world, '', `${browser}Connection: close\r\n`);
    assert.match(await second.ends(), /^HTTP\/1.1 200 [\s\S]*retry: 5000\n: TOO_MANY_TAILS\n\n$/);
    const wrong = tail(world, '?limt=1', browser);
    await wrong.hears(/^HTTP\/1.1 400 [\s\S]*UNKNOWN_PARAMETER/);
    const metrics = await metricsAt(world.url);
    assert.match(
      metrics,
      /http_requests_total\{method="GET",route="\/messages",status="5xx"\} 3\n/,
      'they are counted',
    );
  },
);
Tails(
  'send browsers a position marker with the log id, on each heartbeat and at the end',
  { limits: { heartbeatMs: 50 } },
  async (world) => {
    const client = tail(world, '', `${browser}Connection: close\r\n`);
    world.node.fill(['one']);
    await client.hears(new RegExp(`: still here\nid: 1@${world.node.logId()}\n\n`));
    world.node.fill(['two']);
    await client.hears(/id: 2\n/);
    await world.stop();
    assert.match(await client.ends(), new RegExp(`\nid: 2@${world.node.logId()}\n\n\r\n0\r\n\r\n$`));
  },
);
Tails('are bounded in number', { limits: { maxTails: 1 } }, async (world) => {
  const first = tail(world);
  await first.hears(/retry: /);
  const second = tail(world);
  await second.hears(/^HTTP\/1.1 503 [\s\S]*Retry-After: 5[\s\S]*TOO_MANY_TAILS/);
});
slow(Tails)(
  'with a stalled client block no others, stop reading the log, and later resume where they were',
  async (world) => {
    const { node } = world;
    const stalled = tail(world);
    await stalled.hears(/retry: /);
    stalled.socket.pause();
    const text = 'x'.repeat(10_000);
    const write = (): void => void node.fill(new Array(100).fill(text));
    // Write more than any socket can buffer, so that the tail has to stop reading.
    let calls = -1;
    for (let i = 0; i < 60; i++) {
      write();
      await new Promise((resolve) => setImmediate(resolve));
    }
    while (calls !== node.readCalls) {
      calls = node.readCalls;
      await new Promise((resolve) => setImmediate(resolve));
    }
    const written = node.status().lastId * 10_000;
    assert.ok(node.bytesRead < written / 2, `read ${node.bytesRead} of ${written} bytes`);
    write();
    assert.is(node.readCalls, calls, 'a commit alone makes it read nothing');
    const ids: number[] = [];
    let rest = '';
    stalled.socket.removeAllListeners('data').on('data', (piece: string) => {
      const lines = (rest + piece).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) if (line.startsWith('id: ')) ids.push(Number(line.slice(4)));
    });
    stalled.socket.resume();
    await until(() => ids.at(-1) === node.status().lastId, 'the tail catches up');
    assert.ok(
      ids.every((id, i) => id === i + 1),
      'and nothing is missing',
    );
    stalled.hangUp();
  },
);
Tails('end when the server stops', async (world) => {
  const client = tail(world);
  await client.hears(/retry: /);
  await world.stop();
  assert.match(await client.ends(), /\r\n0\r\n\r\n$/, 'with a clean end');
  assert.is(world.node.listeners.size, 0);
});
Tails.run();
