/** Missing messages: the gap after a rescue, and those before the start of a trimmed or restored log. */
import * as assert from 'uvu/assert';
import { connect, type LogError } from '../../../client/node.ts';
import { type HttpWorld, httpSuite, RawClient } from '../../support/httpWorld.ts';

const Gone = httpSuite('missing messages');

const ndjson = 'application/x-ndjson';
const idsOf = (text: string): string => [...text.matchAll(/"id":(\d+)/g)].map(([, id]) => id).join();
const list = async ({ url }: HttpWorld, query = '', accept = ndjson): Promise<readonly [number, string]> => {
  const answer = await fetch(`${url}/messages${query}`, { headers: { accept } });
  const text = await answer.text();
  if (answer.ok && !query.startsWith('/'))
    assert.is(answer.headers.get('last-id'), idsOf(text).split(',').at(-1) || '0', `Last-Id of ${query}`);
  if (answer.ok) return [answer.status, idsOf(text)];
  const { code, first_id } = JSON.parse(text);
  return [answer.status, `${code} ${first_id}`];
};
/** Writes the ids 1 to 3, the gap of a restore, and then 2000001 and 2000002. */
const skip = async ({ node }: HttpWorld): Promise<void> => {
  node.fill(['1', '2', '3']);
  await node.change({ next_id: 2000001 });
  node.fill(['2000001', '2000002']);
};
/** The same with the gap of a rescue. */
const lose = async (world: HttpWorld): Promise<void> => {
  await skip(world);
  const { idsAfter } = world.node;
  world.node.idsAfter = (id) => ({ ...idsAfter(id), missing: idsAfter(id).first > id + 1 ? 'lost' : null });
};

Gone(
  'are reported with the id to continue at, while a list that starts before them shows the others',
  async (world) => {
    await lose(world);
    for (const after of [3, 4, 1999999])
      assert.equal(await list(world, `?after=${after}`), [410, 'MESSAGE_GONE 2000001']);
    assert.equal(await list(world, '?after=2000000'), [200, '2000001,2000002']);
    assert.equal(await list(world), [200, '1,2,3,2000001,2000002']);
    assert.equal(await list(world, '?after=1&limit=3'), [200, '2,3,2000001']);
    assert.equal(await list(world, '?last=4'), [200, '2,3,2000001,2000002']);
    assert.equal(await list(world, '?last=9'), [200, '1,2,3,2000001,2000002']);
    for (const path of ['/4', '/2000000', '/1/relation/4'])
      assert.equal(await list(world, path), [410, 'MESSAGE_GONE 2000001']);
    assert.equal(await list(world, '/2000003'), [404, 'MESSAGE_NOT_FOUND undefined']);
    const gone = (await (await fetch(`${world.url}/messages/4`)).json()) as Readonly<Record<string, unknown>>;
    const { detail, last_id } = gone;
    assert.is(last_id, 3);
    assert.match(String(detail), /^messages 4 to 2000000 cannot be read: anything acknowledged there was lost/);
  },
);

Gone('do not hide earlier messages, even if nothing has been written since', async (world) => {
  world.node.fill(['1', '2', '3']);
  await world.node.change({ next_id: 2000001 });
  assert.equal([await list(world), await list(world, '?last=2')], [[200, '1,2,3'], [200, '2,3']]); // biome-ignore format: one line
  assert.equal([await list(world, '?after=4'), await list(world, '?after=2000000')], [[410, 'MESSAGE_GONE 2000001'], [200, '']]); // biome-ignore format: one line
  assert.equal(await list(world, '?last=0'), [200, '']);
});

Gone('end a live tail and are reported on reconnect, and a browser continues after them by itself', async (world) => {
  await lose(world);
  const tail = (from: string, more = ''): RawClient =>
    new RawClient(world.port).say(
      `GET /messages HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n${from}${more}\r\n`,
    );
  const text = await tail('').hears(/\r\n0\r\n\r\n$/);
  assert.is(idsOf(text), '1,2,3');
  assert.match(
    await tail('Last-Event-ID: 3\r\n', 'Connection: close\r\n').ends(),
    /^HTTP\/1.1 410 .*"first_id":2000001/s,
  );
  const browser = tail(`Last-Event-ID: 3@${world.node.logId()}\r\n`, 'Cache-Control: no-cache\r\n');
  const heard = await browser.hears(/id: 2000002\n/);
  assert.match(heard, /event: gone\nid: 2000000\ndata: {"error":"Message gone",.*"first_id":2000001,"last_id":3}\n\n/);
  assert.is(idsOf(heard), '2000001,2000002');
});

Gone('before the start of the log are no error for a reader that asks for everything', async (world) => {
  const { node } = world;
  await node.change({ next_id: 500 });
  assert.equal(await list(world), [200, '']);
  assert.equal(await list(world, '?after=0'), [410, 'MESSAGE_GONE 500']);
  node.fill(['500', '501']);
  assert.equal(await list(world), [200, '500,501']);
  assert.equal(await list(world, '?last=5'), [200, '500,501']);
  assert.equal(await list(world, '?limit=1'), [200, '500']);
  const [browser, other] = ['Cache-Control: no-cache\r\n', ''].map((more) =>
    new RawClient(world.port).say(
      `GET /messages HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n${more}\r\n`,
    ),
  );
  for (const client of [browser, other]) {
    const heard = await client?.hears(/id: 501\n/);
    assert.not.match(heard ?? '', 'gone');
    client?.hangUp();
  }
});

Gone('are gone as soon as they are trimmed, even if they are still on disk', async (world) => {
  for (const text of ['1', '2', '3', '4', '5']) world.node.fill([text]);
  await world.node.change({ first_id: 4 });
  assert.equal([await list(world), await list(world, '?last=9')], [[200, '4,5'], [200, '4,5']]); // biome-ignore format: one line
  for (const path of ['/3', '/4/relation/3', '?after=2'])
    assert.equal(await list(world, path), [410, 'MESSAGE_GONE 4']);
  assert.equal(await list(world, '/4'), [200, '4']);
});

Gone('stop a reader of the client library with an error that says where to continue', async (world) => {
  await lose(world);
  const log = connect(world.url);
  for (const read of [() => log.read(), () => log.follow()]) {
    const seen: number[] = [];
    const error = await (async (): Promise<LogError | undefined> => {
      try {
        for await (const { id } of read()) seen.push(id);
      } catch (reason) {
        return reason as LogError;
      }
      return undefined;
    })();
    assert.equal([seen, error?.code, error?.firstId], [[1, 2, 3], 'MESSAGE_GONE', 2000001]);
  }
  for await (const { id } of log.follow({ after: 2000000, limit: 1 })) assert.is(id, 2000001);
  await log.close();
});

Gone('after a restore stop only the readers that have read one of them', async (world) => {
  const { node } = world;
  const log = connect(world.url);
  const idsIn = (messages: AsyncIterable<{ readonly id: number }>) => Array.fromAsync(messages, ({ id }) => id);
  node.fill(['1', '2', '3']);
  await node.change({ next_id: 2000001 });
  assert.equal(await list(world, '?after=3'), [200, '']);
  const following = idsIn(log.follow({ after: 1, limit: 4 }));
  const tail = new RawClient(world.port).say(
    'GET /messages HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n',
  );
  await tail.hears(/id: 3\n/);
  node.fill(['2000001', '2000002']);
  assert.is(idsOf(await tail.hears(/id: 2000002\n/)), '1,2,3,2000001,2000002');
  tail.hangUp();
  assert.equal(await following, [2, 3, 2000001, 2000002]);
  assert.equal(await idsIn(log.read()), [1, 2, 3, 2000001, 2000002]);
  assert.equal(await list(world, '?after=3'), [200, '2000001,2000002']);
  for (const path of ['?after=4', '/4']) assert.equal(await list(world, path), [410, 'MESSAGE_GONE 2000001']);
  await log.close();
});

Gone.run();
