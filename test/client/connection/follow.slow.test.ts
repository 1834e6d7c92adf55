/**
 * Readers and workers at nodes and proxies that keep the connection open and deliver nothing. The client takes several seconds of
 * real time to notice that, so the cases run side by side.
 */
import { request } from 'node:http';
import { createGzip } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Message } from '../../../client/node.ts';
import { anHttpWorld, type HttpWorld, until } from '../../support/httpWorld.ts';
import { withServer } from '../../support/loopbackServer.ts';
import { atNodes } from '../../support/nodeCalls.ts';
import { untilTrue } from '../../support/waiting.ts';
import { event, fakeNodes, never, raw, says } from '../falseNodes.ts';
import { all } from '../outcomes.ts';
import { withClients } from '../world.ts';

const Follow = suite('client: follow');

type Messages = AsyncIterator<Message<string>>;
interface Scene {
  /** The node that the reader has chosen, and the other one. */
  readonly own: HttpWorld;
  readonly other: HttpWorld;
  readonly notices: readonly string[];
  /** The id that the reader is waiting for. */
  readonly nextId: Promise<number>;
  /** Waits until the reader has checked its node `count` more times. */
  checks(count: number): Promise<void>;
}

/** Two nodes with one message, and a reader that has received it. Behind a balancer they share one address. */
async function inScene(use: (scene: Scene) => Promise<void>, { hasBalancer = false } = {}): Promise<void> {
  const worlds = [await anHttpWorld(), await anHttpWorld()] as const;
  worlds[1].node.logId = worlds[0].node.logId;
  for (const { node } of worlds) node.fill(['first']);
  const notices: string[] = [];
  const healthUrls: string[] = [];
  let balanced = worlds[0];
  const log = connect(hasBalancer ? 'http://balancer.test' : worlds.map(({ url }) => url), {
    notice: (text) => notices.push(text),
    fetch: (url, init) => {
      if (String(url).endsWith('/health')) healthUrls.push(String(url));
      return fetch(String(url).replace('http://balancer.test', balanced.url), init);
    },
  });
  try {
    const messages: Messages = log.follow()[Symbol.asyncIterator]();
    await messages.next();
    balanced = worlds[1];
    const [own, other] = worlds[0].node.listeners.size > 0 ? worlds : [worlds[1], worlds[0]];
    const nextId = messages.next().then(({ value }) => value?.id);
    const checksSoFar = (): number => healthUrls.filter((url) => url === `${own.url}/health`).length;
    const checks = (count: number, wanted = checksSoFar() + count): Promise<void> =>
      until(() => checksSoFar() >= wanted, `${count} checks`);
    await use({ own, other, notices, nextId, checks });
  } finally {
    await log.close();
    await Promise.all(worlds.map(({ stop }) => stop()));
  }
}

/** The deadline is below the 35 s after which a silent connection is dropped anyway. */
async function soon<T>(promise: Promise<T>, withinMs = 30_000): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => (isSettled = true));
  await until(() => isSettled, 'a promise to settle', withinMs);
  return promise;
}
const cutOff = ({ node }: HttpWorld): void => {
  node.statusPatch = { leaderId: null };
};

/** Each kind of reader waits at node 1, which is then cut off. If it is paused, its clients receive nothing from it either. */
const leaving = (isPaused: boolean, reason: string) =>
  atNodes(([one], cluster) =>
    withClients(cluster, async ({ client }) => {
      let isSilent = false;
      const waiting = new Set<string>();
      const waitingAt = (path: string) =>
        client({
          first: one,
          fetch: async (url, init) => {
            const isOwn = String(url).startsWith(`${one.url}/`);
            if (isOwn && String(url).includes(path)) waiting.add(path);
            const response = await fetch(url, init);
            return isOwn && isSilent ? fakeNodes(never).fetch(`${one.url}/paused`, init) : response;
          },
        });
      const { log } = client({ first: cluster.leader });
      await Promise.all([log.append('before'), log.stream('in').append(['before'])]);
      const [tail, follower, worker] = [waitingAt('/messages'), waitingAt('long-poll'), waitingAt('/claim')];
      const messages = tail.log.follow()[Symbol.asyncIterator]();
      await messages.next();
      const next = [messages.next(), follower.log.stream('in').follow({ after: 'now' })[Symbol.asyncIterator]().next()];
      worker.log.consume('moves', { streams: 'in', from: 'now' }, ({ value }) => [
        { stream: 'out/1', values: [value] },
      ]);
      await untilTrue('all three to wait', () => waiting.size === 3);
      cluster.cut(one.id);
      isSilent = isPaused;
      await Promise.all([log.append('after'), log.stream('in').append(['after'])]);
      for (const { value } of await soon(Promise.all(next))) assert.is(value.value, 'after');
      await soon(log.stream('out/*').follow()[Symbol.asyncIterator]().next());
      assert.equal(
        (await all(log.stream('out/*').read())).map(({ value }) => value),
        ['after'],
      );
      for (const { notices } of [tail, follower, worker])
        assert.match(notices.join('\n'), new RegExp(`^${one.url}: .*${reason}; switching to http`, 'm'));
    }),
  );

/** The proxy, like most, buffers small chunks while it compresses. */
const compressed = (isPolite: boolean) =>
  atNodes(
    ([{ port }]) =>
      withServer(
        (req, res) => {
          const { method, url: path, headers } = req;
          const onward = request({ host: '127.0.0.1', port, method, path, headers }, (answer) => {
            const keep = isPolite && /no-transform/.test(answer.headers['cache-control'] ?? '');
            const { 'content-length': _length, ...others } = answer.headers;
            res.writeHead(answer.statusCode ?? 502, keep ? answer.headers : { ...others, 'content-encoding': 'gzip' });
            res.flushHeaders();
            answer.on('error', () => res.destroy());
            (keep ? answer : answer.pipe(createGzip())).pipe(res);
          });
          onward.on('error', () => res.destroy());
          res.on('close', () => onward.destroy());
          req.pipe(onward);
        },
        async (url) => {
          const notices: string[] = [];
          const log = connect(url, { notice: (text) => notices.push(text) });
          await log.append('first');
          const seen: string[] = [];
          for await (const { text } of log.follow()) {
            if (seen.push(text) === 3) break;
            void log.append(`live ${seen.length}`);
          }
          await log.close();
          assert.equal(seen, ['first', 'live 1', 'live 2']);
          assert.is(notices.join().includes('buffers live messages'), !isPolite);
        },
      ),
    { nodes: 1 },
  );

const cases: Readonly<Record<string, () => Promise<void>>> = {
  'leaves a node that is cut off, as do stream followers and idle workers': leaving(false, 'cut off from the majority'),
  'leaves a node that is paused, as do stream followers and idle workers': leaving(true, 'did not answer in time'),
  'gets live messages through a compressing proxy that honours no-transform': compressed(true),
  'gets live messages through a compressing proxy that ignores no-transform': compressed(false),
  'leaves a node that calls itself healthy but falls behind': () =>
    inScene(async ({ other, nextId }) => {
      other.node.fill(['second']);
      assert.is(await soon(nextId), 2);
    }),
  'reconnects behind a load balancer that has newer messages elsewhere': () =>
    inScene(
      async ({ other, nextId }) => {
        other.node.fill(['second']);
        assert.is(await soon(nextId), 2);
      },
      { hasBalancer: true },
    ),
  'stays at a healthy node while the log is idle': () =>
    inScene(async ({ own, other, notices, nextId, checks }) => {
      await checks(6);
      own.node.fill(['second']);
      assert.equal([await soon(nextId), notices, other.node.reads], [2, [], []]);
    }),
  'stays where it is while no node has a majority, and says so once': () =>
    inScene(async ({ own, other, notices, nextId, checks }) => {
      for (const world of [own, other]) cutOff(world);
      await checks(4);
      own.node.fill(['second']);
      assert.equal([await soon(nextId), notices.length, other.node.reads], [2, 1, []]);
      assert.match(notices.join(), 'no other address is healthy');
    }),
  'misses nothing with `last: 0` behind a proxy that holds tails back': async () => {
    let tails = 0;
    const { fetch } = fakeNodes(({ headers, query }) => {
      if (headers.get('accept') === 'application/json') return says(200, `[${raw(4)}]`);
      if (headers.get('accept') !== 'text/event-stream') return says(200, query.get('after') === '4' ? raw(5) : '');
      if (++tails > 1) return says(200, event(6));
      return new Response(new ReadableStream(), { headers: { 'Lamport-Time': '40' } });
    });
    for await (const { id } of connect('http://a.test', { fetch }).follow({ last: 0, limit: 1 })) assert.is(id, 5);
  },
};
let outcomes: readonly Promise<void>[] | undefined;
Object.keys(cases).forEach((name, i) => {
  Follow(name, () => {
    outcomes ??= Object.values(cases).map((run) => run());
    void Promise.allSettled(outcomes); // A case may fail before its turn has come.
    return outcomes[i];
  });
});

Follow.run();
