/** `follow()` at nodes that keep the connection open and deliver nothing. The nodes are real servers with logs in memory. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Message } from '../../client/node.ts';
import { anHttpWorld, type HttpWorld, inWorld, until } from '../support/httpWorld.ts';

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
  for (const { node } of worlds) node.fill(['first']);
  const notices: string[] = [];
  const healthUrls: string[] = [];
  let requests = 0;
  const log = connect(hasBalancer ? 'http://balancer.test' : worlds.map(({ url }) => url), {
    notice: (text) => notices.push(text),
    fetch: (url, init) => {
      if (String(url).endsWith('/health')) healthUrls.push(String(url));
      return fetch(String(url).replace('http://balancer.test', worlds[requests++ === 0 ? 0 : 1].url), init);
    },
  });
  try {
    const messages: Messages = log.follow()[Symbol.asyncIterator]();
    await messages.next();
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

/** Each case waits several seconds for the reader's checks, so they run side by side. */
const cases: Readonly<Record<string, () => Promise<void>>> = {
  'leaves a node that has lost the majority, with a notice': () =>
    inScene(async ({ own, other, notices, nextId }) => {
      cutOff(own);
      other.node.fill(['second']);
      assert.is(await soon(nextId), 2);
      assert.match(notices.join(), new RegExp(`${own.url}: .*cut off from the majority; switching to ${other.url}`));
    }),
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
};
let outcomes: readonly Promise<void>[] | undefined;
Object.keys(cases).forEach((name, i) => {
  Follow(name, () => {
    outcomes ??= Object.values(cases).map((run) => run());
    void Promise.allSettled(outcomes); // A case may fail before its turn has come.
    return outcomes[i];
  });
});

Follow(
  'ends without a heartbeat when it is returned, aborted or closed while it waits',
  inWorld(
    async ({ url, node }) => {
      node.fill(['first']);
      for (const way of ['return', 'abort', 'close'] as const) {
        const log = connect(url);
        const stop = new AbortController();
        const messages: Messages = log.follow({ signal: stop.signal })[Symbol.asyncIterator]();
        await messages.next();
        const pending = messages.next().catch(({ code }) => code);
        await new Promise(setImmediate);
        const end = { return: () => messages.return?.(), abort: () => stop.abort(), close: () => log.close() }[way];
        await soon(Promise.resolve<unknown>(end()));
        assert.equal(await soon(pending), way === 'abort' ? 'ABORTED' : { done: true, value: undefined });
        assert.is((await messages.next()).done, true);
        await until(() => node.listeners.size === 0, 'the tail to close');
      }
    },
    { limits: { heartbeatMs: 600_000 } },
  ),
);

Follow.run();
