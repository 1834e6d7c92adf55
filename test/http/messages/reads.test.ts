/** Reading over HTTP: lists, single messages, sessions, relations. */
import * as assert from 'uvu/assert';
import { requestError } from '../../support/faultyFacade.ts';
import { asJson, common, httpSuite, jsonOf, until } from '../../support/httpWorld.ts';

const Reads = httpSuite('http reads');

Reads('show all messages in order as a JSON array', async ({ url, node, timeOf }) => {
  node.fill(['one', 'a "quoted"\n✓\u0000\u2028']);
  node.fill(['']);
  const answer = await fetch(`${url}/messages`);
  assert.is(answer.headers.get('content-type'), 'application/json; charset=utf-8');
  assert.is(answer.headers.get('lamport-time'), `${timeOf(3)}`);
  assert.equal(await answer.json(), [
    { id: 1, content: 'one', lamport_timestamp: timeOf(1), seen: 0, ...common },
    { id: 2, content: 'a "quoted"\n✓\u0000\u2028', lamport_timestamp: timeOf(2), seen: 0, ...common },
    { id: 3, content: '', lamport_timestamp: timeOf(3), seen: 2, ...common },
  ]);
});
Reads('show an empty log as an empty list', async ({ url }) => {
  const answer = await fetch(`${url}/messages`);
  assert.equal(await answer.json(), []);
  assert.is(answer.headers.get('lamport-time'), '0');
  assert.is(await (await fetch(`${url}/messages`, { headers: { accept: 'application/x-ndjson' } })).text(), '');
});
Reads('select a range with after, last and limit, regardless of batch boundaries', async ({ url, node, timeOf }) => {
  node.fill(['1', '2', '3']);
  node.fill(['4', '5']);
  node.fill(['6']);
  const ids = async (query: string): Promise<string> => {
    const answer = await fetch(`${url}/messages?${query}`);
    const list = (await answer.json()) as { id: number }[];
    return `${list.map(({ id }) => id).join()} @${answer.headers.get('lamport-time')}`;
  };
  assert.is(await ids('after=1&limit=3'), `2,3,4 @${timeOf(4)}`);
  assert.is(await ids('after=4'), `5,6 @${timeOf(6)}`);
  assert.is(await ids('limit=1'), `1 @${timeOf(1)}`);
  assert.is(await ids('limit=0'), ' @0');
  assert.is(await ids('after=6'), ' @0');
  assert.is(await ids('after=99&limit=9007199254740991'), ' @0');
  assert.is(await ids('last=2'), `5,6 @${timeOf(6)}`);
  assert.is(await ids('last=3&limit=1'), `4 @${timeOf(4)}`);
  assert.is(await ids('last=99'), `1,2,3,4,5,6 @${timeOf(6)}`);
  assert.is(await ids('last=0'), ' @0');
  for (const query of [
    'after=-1',
    'after=x',
    'limit=1.5',
    'limit=',
    'after=1&after=1',
    'last=1&after=1',
    'consistency=strong',
  ]) {
    const answer = await fetch(`${url}/messages?${query}`);
    assert.is(answer.status, 400, query);
    assert.is((await jsonOf(answer)).code, 'PARAMETER_INVALID', query);
  }
});
Reads('and writes refuse an unknown parameter, and list the known ones', async ({ url, node }) => {
  node.fill(['1', '2']);
  for (const [method, path, name, known] of [
    ['GET', '/messages?limt=5', 'limt', 'after, last, limit, timeout, consistency'],
    ['GET', '/messages?after_id=1', 'after_id', 'after, last, limit, timeout, consistency'],
    ['GET', '/messages?After=1', 'After', 'after, last, limit, timeout, consistency'],
    ['GET', '/messages/1?after=1', 'after', 'timeout, consistency'],
    ['GET', '/messages/1/relation/2?limit=1', 'limit', 'timeout, consistency'],
    ['POST', '/?message=a&ttl=5', 'ttl', 'message, timeout'],
    ['POST', '/messages?message=a', 'message', 'timeout'],
    ['GET', '/messages?__proto__=1', '__proto__', 'after, last, limit, timeout, consistency'],
  ] as const) {
    const answer = await fetch(url + path, { method });
    const { code, detail } = await jsonOf(answer);
    assert.equal([answer.status, code], [400, 'UNKNOWN_PARAMETER'], path);
    assert.is(detail, `"${name}" is not a parameter of this endpoint, which accepts ${known}`);
  }
  assert.is(node.appends.length, 0);
  assert.is(
    (await fetch(`${url}/health?cached=no`)).status,
    200,
    'what a node says of itself takes none, and minds none',
  );
});
Reads('return NDJSON on request, and 406 for unsupported types', async ({ url, node }) => {
  node.fill(['one', 'two']);
  const lines = await fetch(`${url}/messages`, { headers: { accept: 'application/x-ndjson' } });
  assert.is(lines.headers.get('content-type'), 'application/x-ndjson; charset=utf-8');
  assert.is(lines.headers.get('cache-control'), 'no-store, no-transform');
  const contents = (await lines.text()).split('\n').map((line) => line && JSON.parse(line).content);
  assert.equal(contents, ['one', 'two', '']);
  const image = await fetch(`${url}/messages`, { headers: { accept: 'image/png' } });
  assert.is(image.status, 406);
});
Reads('return a snapshot as of their start, even if it takes many blocks', async ({ url, node, timeOf }) => {
  const text = 'x'.repeat(1000);
  for (let i = 0; i < 30; i++) node.fill(new Array(100).fill(text));
  const answer = await fetch(`${url}/messages`);
  node.fill(['too late']);
  assert.is(answer.headers.get('lamport-time'), `${timeOf(3000)}`);
  const list = (await answer.json()) as { id: number; content: string }[];
  assert.is(list.length, 3000);
  assert.ok(list.every(({ id, content }, i) => id === i + 1 && content === text));
  assert.ok(node.readCalls >= 10, `read in blocks: ${node.readCalls}`);
});
Reads('return a single message, or 404 if it does not exist', async ({ url, node, timeOf }) => {
  node.fill(['one', 'two']);
  const answer = await fetch(`${url}/messages/2`);
  assert.equal(await answer.json(), { id: 2, content: 'two', lamport_timestamp: timeOf(2), seen: 0, ...common });
  assert.is(answer.headers.get('lamport-time'), `${timeOf(2)}`);
  for (const [id, status, code] of [
    ['3', 404, 'MESSAGE_NOT_FOUND'],
    ['0', 404, 'MESSAGE_NOT_FOUND'],
    ['two', 400, 'PARAMETER_INVALID'],
    ['-1', 400, 'PARAMETER_INVALID'],
  ]) {
    const none = await fetch(`${url}/messages/${id}`);
    assert.is(none.status, status, String(id));
    assert.is((await jsonOf(none)).code, code);
  }
});
Reads('answer HEAD with headers only', async ({ url, node }) => {
  node.fill(['one']);
  for (const path of ['/messages', '/messages/1', '/health', '/metrics']) {
    const answer = await fetch(url + path, { method: 'HEAD' });
    assert.is(answer.status, 200, path);
    assert.is(await answer.text(), '');
  }
});
Reads('can be asked to be linearizable', async ({ url, node }) => {
  await fetch(`${url}/messages?consistency=session`);
  await fetch(`${url}/messages?consistency=linearizable&timeout=500`);
  assert.equal(node.reads, [{ timeoutMs: 10_000 }, { timeoutMs: 500, linearizable: true }]);
  node.readError = requestError('NOT_LINEARIZABLE');
  const answer = await fetch(`${url}/messages?consistency=linearizable`);
  assert.is(answer.status, 503);
  assert.is(answer.headers.get('retry-after'), '1');
});
Reads.run();

// -------------------------------------------------------------------------------------------------------- sessions

const Sessions = httpSuite('http sessions');

Sessions('wait until the node has what the client has seen', async ({ url, node, timeOf }) => {
  const answer = fetch(`${url}/messages`, { headers: { 'lamport-time': `${timeOf(1)}` } });
  await until(() => node.reads.length === 1, 'the read waits');
  node.fill(['one']);
  assert.is(((await (await answer).json()) as unknown[]).length, 1);
});
Sessions('give up with a hint when the node does not catch up in time', async ({ url, node, timeOf }) => {
  node.confirmError = requestError('NO_LEADER');
  const answer = await fetch(`${url}/messages?timeout=1`, { headers: { 'lamport-time': '7' } });
  assert.is(answer.status, 503);
  const { code, detail } = await jsonOf(answer);
  assert.is(code, 'LOG_NOT_CAUGHT_UP');
  assert.is(detail, `Lamport-Time 7, this node has ${timeOf(0)}`);
  assert.is(answer.headers.get('retry-after'), '1');
});
Sessions('refuse a token that no node can have issued', async ({ url }) => {
  const absurd = await fetch(url, asJson({ message: 'a' }, { 'lamport-time': '9007199254740991' }));
  assert.is(absurd.status, 400);
  assert.is((await jsonOf(absurd)).code, 'LAMPORT_TIME_ABSURD');
});
Sessions(
  'never go back: the token is the greater of what was sent and what is shown',
  async ({ url, node, timeOf }) => {
    node.fill(['one', 'two', 'three']);
    const tokenOf = async (path: string): Promise<string | null> =>
      (await fetch(url + path, { headers: { 'lamport-time': `${timeOf(2)}` } })).headers.get('lamport-time');
    assert.is(await tokenOf('/messages/1'), `${timeOf(2)}`);
    assert.is(await tokenOf('/messages/3'), `${timeOf(3)}`);
    assert.is(await tokenOf('/messages?limit=1'), `${timeOf(2)}`);
    assert.is(await tokenOf('/messages'), `${timeOf(3)}`);
    assert.is(await tokenOf('/messages/1/relation/3'), `${timeOf(3)}`);
  },
);
Sessions.run();

// ------------------------------------------------------------------------------------------------------- relations

const Relations = httpSuite('http relations');

Relations(
  'distinguish before, after and concurrent by what the origin node had seen',
  { nodes: 3 },
  async ({ url, node, cluster }) => {
    node.fill(['1']); // seen 0
    await cluster.settle();
    cluster.cut(1);
    node.fill(['2', '3']); // One write: seen 1.
    const fourth = node.append({ contents: [Buffer.from('4')], timeoutMs: 60_000 }); // Its origin has not seen 2 and 3.
    cluster.heal();
    await cluster.settle();
    await fourth;
    const relation = async (a: number, b: number): Promise<unknown> =>
      (await jsonOf(await fetch(`${url}/messages/${a}/relation/${b}`))).relation;
    assert.is(await relation(1, 2), 'before');
    assert.is(await relation(2, 1), 'after');
    assert.is(await relation(2, 3), 'before', 'one write, in order');
    assert.is(await relation(3, 2), 'after');
    assert.is(await relation(3, 4), 'concurrent');
    assert.is(await relation(4, 3), 'concurrent');
    assert.is(await relation(1, 4), 'before');
    assert.is(await relation(4, 4), 'same');
    assert.is((await fetch(`${url}/messages/1/relation/5`)).status, 404);
    assert.is((await fetch(`${url}/messages/x/relation/1`)).status, 400);
  },
);
Relations.run();
