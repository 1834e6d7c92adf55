/** A call resolves only if all of it has happened, whatever a server answers and whenever its source fails. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocketServer } from 'ws';
import { connect, type Log, LogError } from '../../../client/node.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { fakeNodes, raw, refuses, says } from '../falseNodes.ts';
import { failureOf } from '../outcomes.ts';

const Results = suite('client: results');

const first = <T>(items: AsyncIterable<T>): Promise<unknown> => items[Symbol.asyncIterator]().next();
const at = (id: unknown) => ({ id, lamport_timestamp: 9 });

const invalidAnswers: Readonly<Record<string, readonly [(log: Log<string>) => Promise<unknown>, ...unknown[]]>> = {
  append: [(log) => log.append('x'), [], [at(1)], {}, 'null', { messages: [] }, { messages: [at('1')] }, at(0)],
  appendBatch: [(log) => log.appendBatch(['x', 'y']), at(1), { messages: [at(1)] }, { messages: [at(1), null] }],
  get: [(log) => log.get(3), [], {}, at(3), raw(4)],
  relation: [(log) => log.relation(1, 2), [], {}, { relation: 'cousin' }],
  read: [(log) => first(log.read()), '{}\n', '{"id":1}\n', '<h1>Welcome</h1>\n', `[\n${raw(1).trim()}]\n`],
  follow: [(log) => first(log.follow({ timeoutMs: 100 })), 'data: {"content":"no id"}\n\n'],
};

for (const [name, [call, ...answers]] of Object.entries(invalidAnswers)) {
  Results(`${name} takes no answer that a node would not give`, async () => {
    for (const answer of answers) {
      const { fetch } = fakeNodes(() => says(200, answer, { 'Last-Id': '1' }), refuses);
      const error = await failureOf(call(connect('http://a.test', { fetch, timeoutMs: 100 })));
      assert.instance(error, LogError);
      assert.is.not(error.outcome, 'done');
    }
  });
}

Results('appendFrom takes no acknowledgement that does not match its frames', async () => {
  const ack = { n: 2, count: 2, first_id: 1, lamport_timestamp: 9 };
  const lines = [{ ...ack, n: 5, count: 5 }, { ...ack, count: 1 }, { ...ack, first_id: null }, { n: 2 }, null];
  for (const line of [...lines.map((each) => JSON.stringify(each)), 'an echo']) {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    await once(server, 'listening');
    server.on('connection', (socket) => socket.once('message', () => socket.send(line)));
    const notFound = fakeNodes(() => new Response('', { status: 404 })).fetch;
    try {
      const log = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { fetch: notFound });
      const { outcome, hint } = await failureOf(log.appendFrom(['1', '2'], { session: 's' }));
      assert.equal([outcome, hint], ['unknown', 'Resume with from: 1.'], line);
    } finally {
      for (const socket of server.clients) socket.terminate();
      server.close();
    }
  }
});

for (const [what, second, words] of [
  ['throws', () => Promise.reject(new Error('the disk is gone')), 'the disk is gone'],
  ['gives a value that is refused', () => '\ud800', 'surrogate'],
] as const) {
  Results(
    `appendFrom fails if its source ${what} while the stream is changing connections`,
    inWorld(async ({ url, node }) => {
      const stopping = { kind: 'trouble', code: 'STOPPING', outcome: 'not_done', detail: '' } as const;
      node.writeError = stopping;
      let hasFailed: () => void = () => {};
      const connectionFailed = new Promise<void>((resolve) => (hasFailed = resolve));
      async function* source(): AsyncGenerator<string> {
        yield 'first';
        await connectionFailed;
        node.writeError = undefined;
        yield second();
      }
      const error = await failureOf(
        connect(url, { notice: hasFailed }).appendFrom(source(), { session: 's', from: 2 }),
      );
      assert.match(error.message, words);
    }),
  );
}

Results(
  'read() fails if the client closes before the last message, and not if it closes after it',
  inWorld(async ({ url, node }) => {
    node.fill(['1', '2', '3']);
    const closingAt = async (last: number): Promise<void> => {
      const log = connect(url);
      for await (const { id } of log.read()) if (id === last) await log.close();
    };
    assert.is((await failureOf(closingAt(2))).code, 'CLOSED');
    await closingAt(3);
  }),
);

Results('numbers that are not numbers are refused', async () => {
  const log = connect('http://a.test', { fetch: fakeNodes(refuses).fetch, timeoutMs: 100 });
  assert.throws(() => log.read({ limit: Number.NaN }), /`limit` must be a number/);
  assert.match(
    (await failureOf(log.appendFrom(['x'], { session: 's', from: Number.NaN }))).message,
    'must be an integer',
  );
});

const writeToken = 'w'.repeat(43);

Results(
  'all three kinds of append work with a token that may only write',
  inWorld(
    async ({ url, node }) => {
      const log = connect([url, url.replace('127.0.0.1', 'localhost')], { auth: writeToken });
      await log.append('a');
      await log.appendBatch(['b', 'c']);
      await log.appendFrom(['d'], { session: 's' });
      assert.is(node.status().lastId, 4);
      assert.is((await failureOf(log.get(1))).code, 'RIGHT_MISSING');
    },
    {
      tokenFor: 'all',
      sessionSecret: 'a secret that only this test knows',
      tokens: [{ name: 'writer', may: ['write'], digest: createHash('sha256').update(writeToken).digest('hex') }],
    },
  ),
);

Results.run();
