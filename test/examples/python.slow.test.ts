/** examples/python/distributed_log.py with all kinds of handlers and inputs. The scenarios are in handlers.py, steps.py and calls.py. */

import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, RetryLater } from '../../client/node.ts';
import { stepQueue } from '../../client/steps/index.ts';
import { stepKeyOf } from '../../database/schema/stepEntries.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { lastRelease, libraryOf } from '../../tools/harness/releases.ts';
import { withLocalNode } from '../command/localNode.ts';
import { behindProxy } from '../command/proxy.ts';
import { asUser } from '../command/user.ts';
import { aCertificate } from '../support/certificate.ts';
import { withServer } from '../support/loopbackServer.ts';
import { needs } from '../support/needs.ts';
import { runPython } from '../support/python.ts';
import { heavy, sampled } from '../support/seeds.ts';
import { until } from '../support/waiting.ts';

const token = 'the-token-of-the-python-programs';

async function play(file: string, scenario: string, url: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  await runPython([`test/examples/${file}`, scenario], { DISTRIBUTED_LOG_URLS: url, API_TOKEN: token, ...env });
}

/** The scenarios mostly wait, so they run at the same time. */
async function playAll(file: string, scenarios: readonly string[], url: string, env = {}): Promise<void> {
  const endings = await Promise.allSettled(scenarios.map((scenario) => play(file, scenario, url, env)));
  assert.is(endings.map((ending) => (ending.status === 'rejected' ? `${ending.reason}\n` : '')).join(''), '');
}

const Python = sampled(suite('the Python file'), 2);
const withPython = needs('python3') ? Python : Python.skip;

withPython('runs, cancels and separates handlers of every kind', () =>
  withLocalNode(({ url }) => {
    const kinds = ['awaitables', 'generators', 'contexts', 'results', 'loops'];
    return playAll('handlers.py', [...kinds, 'failures', 'cancellations', 'shutdown', 'unstarted', 'cleanup'], url);
  }),
);

withPython('stores steps, waits, retries each step, and refuses mistakes', () =>
  withLocalNode(({ url }) =>
    playAll('steps.py', ['waits', 'retries', 'backoffs', 'timeouts', 'mistakes', 'stopping'], url),
  ),
);

heavy(withPython)('calls many children, attaches, restarts, reports unread events, and replays no old progress', () =>
  withLocalNode(async ({ url }) => {
    await playAll(
      'steps.py',
      [
        'families',
        'refusals',
        'attachments',
        'restarts',
        'progress',
        'cache',
        'output',
        'failed_output',
        'full_output',
      ],
      url,
    );
    assert.equal(await (await fetch(`${url}/v1/stream/audit`)).json(), [1, 2]);
  }),
);

withPython('reads at most 15 times the bytes for ten times the rounds of a loop', () =>
  withLocalNode(async ({ url }) => {
    async function countBytes(rounds: number): Promise<number> {
      const sockets = new Set<Socket>();
      await behindProxy(
        url,
        ({ socket }) => sockets.add(socket),
        (proxy) => play('steps.py', 'loop', proxy, { ROUNDS: `${rounds}` }),
      );
      return sockets.values().reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
    }
    const few = await countBytes(4);
    const many = await countBytes(40);
    assert.ok(few > 40_000 && many <= 15 * few, `${few} and ${many} bytes`);
  }),
);

for (const release of [undefined, lastRelease])
  withPython(
    `continues a callAll and a step's tries, and leaves a callAll for the library ${release ?? 'of today'}`,
    () =>
      withLocalNode(async ({ url }) => {
        const library = release ? await libraryOf(release) : { connect, stepQueue };
        const log = connect(url, { notice: () => {} });
        const later = library.connect(url, { notice: () => {} });
        const record = { b: 'é\n🐍', 10: null, 2: [true], '02': 1 };
        const values = [1, 0, 1e-7, 1e-5, 1e16, 1e21, 0.1, record, ...Array(100).keys()];
        const work = (client: typeof log, open: typeof stepQueue) => {
          const children = client.queue('handed');
          return open(client, 'handover').work(async ({ step, callAll }) => {
            await callAll('by the library', children, values);
            const flaky = () => Promise.reject(new RetryLater({ afterMs: 3_600_000 }));
            await step('flaky', flaky, { tries: 3 }).catch(() => {});
            await callAll('empty', children, []);
            return (await callAll('by Python', children, values)).length;
          });
        };
        try {
          const queue = stepQueue(log, 'handover');
          log.queue('handed').work(() => {}, { concurrency: 50 });
          const job = await queue.add(null, { id: 'a' });
          const first = work(log, stepQueue);
          await until('the first try', async () => (await job.status()).state === 'retrying' || undefined);
          await first.stop();
          await queue.retry({ state: 'retrying' });
          await play('steps.py', 'handover', url);
          await queue.send('a', 'library', null);
          work(later, library.stepQueue);
          assert.is(await job.result(), values.length);
        } finally {
          await Promise.all([log.close(), later.close()]);
        }
      }),
  );

withPython("continues the library's job, with the same messages and keys, and leaves it for the library again", () =>
  withLocalNode(async ({ url }) => {
    const log = connect(url, { notice: () => {} });
    const queue = stepQueue<number>(log, 'mixed');
    const id = 'é 1';
    const name = 'by "Python" 🐍';
    const work = () =>
      queue.work(async ({ step, waitFor, sleep, call }) => {
        await step('by the library', () => 1);
        await waitFor('first', 'python');
        const key = await step(name, () => 'it has run again');
        await sleep('nap', { afterMs: 1 });
        return [key, await call('child', queue, 0), await waitFor('second', 'library')];
      });
    try {
      const job = await queue.add(0, { id });
      const first = work();
      await until('the first wait', async () => (await queue.steps(id))[1]);
      await first.stop();
      await play('steps.py', 'mixed', url);
      await queue.send(id, 'library', 8);
      work();
      const { added_at } = asRecord(await (await fetch(`${url}/v1/queues/mixed/job?id=${id}`)).json());
      const key = stepKeyOf('mixed', id, Date.parse(`${added_at}`), name);
      assert.equal(await job.result(), [key, 7, { event: 'library', data: 8 }]);

      const stored = (await (await fetch(`${url}/v1/stream/jobs/mixed/steps/${id}`)).json()) as {
        readonly ms?: number;
      }[];
      assert.equal(stored.slice(3, 7), [
        { step: name, result: key, ms: stored[3]!.ms },
        { wait: 'nap', after_ms: 1 },
        { step: 'nap' },
        { call: 'child', queue: 'mixed', jobs: ['child'] },
      ]);
    } finally {
      await log.close();
    }
  }),
);

withPython('stops when its queue is deleted, and does not bring it back', () =>
  withLocalNode(({ url }) => play('handlers.py', 'deletion', url)),
);

withPython('declares its queue again in a log that has replaced its own', () =>
  withLocalNode((old) => withLocalNode(({ url }) => play('handlers.py', 'replacement', `${old.url} ${url}`))),
);

withPython("leaves its deaths for a library's worker with onDead", () =>
  withLocalNode(async ({ url }) => {
    await play('handlers.py', 'generators', url);
    const log = connect(url, { notice: () => {} });
    let heard: string | undefined;
    log.queue('generators').work(() => {}, { onDead: (_, { name }) => (heard = name) });
    assert.is(await until('onDead', () => heard).finally(() => log.close()), 'PermanentFailure');
  }),
);

withPython('warns of a time without a zone, and mends or refuses tokens and addresses without printing them', () =>
  withLocalNode(({ url }) => playAll('calls.py', ['times', 'lists', 'tokens', 'addresses'], url, { TZ: 'JST-9' }), {
    http: { apiToken: token },
  }),
);

withPython("keeps the token out of a proxy's error", () => {
  const quote: RequestListener = (req, res) => res.writeHead(502).end(`Bad gateway for ${req.headers.authorization}`);
  return withServer(quote, (url) => play('calls.py', 'proxies', url));
});

const certificate = aCertificate();
withPython(
  'reads the certificate authorities once, and again if they do not suffice',
  asUser(
    (user) => {
      const files = { SSL_CERT_FILE: user.file('trusted', ''), CERTIFICATE: user.file('node', certificate.cert) };
      return play('calls.py', 'https', user.node.url.replace('http:', 'https:'), files);
    },
    { http: { certificate } },
  ),
);

withPython('uses a connection again, but only in the process that has opened it', () =>
  withLocalNode(async ({ url }) => {
    const sockets: unknown[] = [];
    await behindProxy(
      url,
      ({ socket }) => sockets.push(socket),
      (proxy) => play('calls.py', 'connections', proxy),
    );
    assert.is(sockets.length, 22);
    assert.is(sockets.filter((socket) => socket === sockets[20]).length, 1);
    // A busy machine can pause the producer for so long that it opens another one.
    assert.ok(new Set(sockets).size < 10);
  }),
);

Python.run();
