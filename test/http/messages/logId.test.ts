/** How responses identify their log, and what a client gets if it has used another log. */
import * as assert from 'uvu/assert';
import { requestError } from '../../support/faultyFacade.ts';
import { asJson, httpSuite, jsonOf, RawClient } from '../../support/httpWorld.ts';
import { handshake, StreamClient } from '../../support/streamClient.ts';

const Logs = httpSuite('http log id');
const theirs = 'c1-65537';

Logs(
  'is on every response, and cross-origin pages may read and send it',
  { allowedOrigins: ['https://log.example'] },
  async ({ url, port, node, timeOf }) => {
    const ours = node.logId();
    node.fill(['one', 'two']);
    for (const path of ['/messages', '/messages/1', '/messages/9', '/health', '/leader', '/metrics', '/nowhere']) {
      const { headers } = await fetch(url + path, { headers: { origin: 'https://log.example' } });
      assert.is(headers.get('log-id'), ours, path);
      assert.match(headers.get('access-control-expose-headers') ?? '', /Lamport-Time, Log-Id/);
      assert.match(headers.get('access-control-allow-headers') ?? '', /Log-Id/);
    }
    assert.is((await fetch(url, asJson({ message: 'three' }))).headers.get('log-id'), ours);
    assert.is((await fetch(`${url}/health`)).headers.get('lamport-time'), `${timeOf(3)}`, 'of the newest message');
    const stream = new RawClient(port).say(handshake());
    await stream.hears(new RegExp(`^HTTP/1.1 101 [\\s\\S]*Log-Id: ${ours}\r\n`));
    stream.hangUp();
    node.logId = () => null;
    assert.is((await fetch(`${url}/health`)).headers.get('log-id'), null, 'it has no entry yet');
  },
);
Logs(
  'in a request must match this log, but a node without entries reports only that it is lagging',
  async ({ url, port, node }) => {
    const ours = `${node.logId()}`;
    node.fill(['one']);
    const outcomes = async (logId: string): Promise<readonly unknown[]> => {
      const headers = { 'log-id': logId };
      const answers = [
        await fetch(`${url}/messages`, { headers }),
        await fetch(`${url}/messages/1`, { headers }),
        await fetch(`${url}/messages?limit=1`, { headers: { ...headers, accept: 'text/event-stream' } }),
        await fetch(url, asJson({ message: 'a' }, headers)),
        await fetch(`${url}/messages`, asJson(['a'], headers)),
      ];
      return Promise.all(
        answers.map(async (answer) => (answer.ok ? 'ok' : `${answer.status} ${(await jsonOf(answer)).code}`)),
      );
    };
    assert.equal(new Set(await outcomes(ours)), new Set(['ok']));
    const { length } = node.appends;
    assert.equal(new Set(await outcomes(theirs)), new Set(['412 LOG_REPLACED']));
    const stream = new RawClient(port).say(handshake('/append', `Log-Id: ${theirs}\r\n`));
    await stream.hears(
      new RegExp(
        `^HTTP/1.1 412 [\\s\\S]*"LOG_REPLACED".*"you asked for log c1-65537, but this is log ${ours}".*"${ours}"`,
      ),
    );
    node.logId = () => null;
    assert.equal(new Set(await outcomes(ours)), new Set(['503 LOG_NOT_CAUGHT_UP']));
    assert.is(node.appends.length, length, 'nothing was written');
  },
);
Logs(
  "counts as replaced if the leader never reached the client's Lamport-Time, but not while there is no leader",
  async ({ url, port, node }) => {
    node.fill(['one']);
    const headers = { 'lamport-time': '500' };
    const outcomes = async (): Promise<readonly unknown[]> => [
      (await jsonOf(await fetch(`${url}/messages?timeout=1`, { headers }))).code,
      (await jsonOf(await fetch(`${url}/?timeout=1`, asJson({ message: 'a' }, headers)))).code,
      (await new StreamClient(port, '?timeout=1', headers).opened().then((one) => one.send('a').closed)).failure?.code,
    ];
    assert.equal(await outcomes(), ['LOG_REPLACED', 'LOG_REPLACED', 'LOG_REPLACED']);
    node.confirmError = requestError('NO_LEADER');
    assert.equal(await outcomes(), ['LOG_NOT_CAUGHT_UP', 'LOG_NOT_CAUGHT_UP', 'LOG_NOT_CAUGHT_UP']);
  },
);
Logs.run();
