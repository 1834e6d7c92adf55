/** The client at real nodes of earlier releases, and an earlier client at current nodes. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure } from '../../client/node.ts';
import { run } from '../command/running.ts';
import { type RealNode, withRunningCluster } from '../support/realCluster.ts';
import { libraryOf } from '../support/releases.ts';
import { heavy } from '../support/seeds.ts';
import { until, untilTrue } from '../support/waiting.ts';
import { all, failureOf } from './outcomes.ts';
import { holdingFirstAppend } from './proxy.ts';
import { assertTooOld } from './queues/queues.ts';
import { account, ones } from './state/replicas.ts';

const Releases = suite('client: at earlier releases');

const urlOf = ({ port }: RealNode): string => `http://127.0.0.1:${port}`;

heavy(Releases)('follow() leaves a node of release 0.1.0 that is cut off', () =>
  withRunningCluster({ cables: true, release: '0.1.0' }, async (cluster) => {
    const urls = cluster.nodes.map(urlOf);
    let tailAt = '';
    const [notices, seen]: [string[], string[]] = [[], []];
    const log = connect(urls, {
      notice: (text) => notices.push(text),
      fetch: (url, init) => {
        if (String(url).includes('/messages')) tailAt = new URL(String(url)).origin;
        return fetch(url, init);
      },
    });
    const following = (async () => {
      for await (const { text } of log.follow()) seen.push(text);
    })();
    const write = async (text: string, except?: string): Promise<void> => {
      await connect(urls.filter((url) => url !== except)).append(text);
      await untilTrue(`the reader to see "${text}"`, () => seen.includes(text));
    };
    try {
      await write('before');
      const left = tailAt;
      cluster.dropAll(urls.indexOf(left) + 1);
      await write('after', left);
      assert.ok(notices.some((text) => text.startsWith(`${left}: `) && text.includes('switching to')));
    } finally {
      await log.close();
    }
    await following;
    assert.equal(seen, ['before', 'after']);
  }),
);

for (const release of ['0.1.0', '0.7.1'])
  Releases(`says that a node of release ${release} has no streams`, () =>
    withRunningCluster({ nodes: 1, release }, async (cluster) => {
      const stream = connect(urlOf(cluster.node(1))).stream('chat/tea');
      const calls = [stream.append([1]), stream.delete(), all(stream.read()), all(stream.follow())];
      const errors = await Promise.all(calls.map(failureOf));
      for (const { code, message } of errors) assert.match(`${code}: ${message}`, /^FORMAT_TOO_OLD: .*has no streams/);
      assert.is(errors[0]?.outcome, 'not_done');
    }),
  );

for (const [release, outcome, lateAnswer] of [
  ['0.8.0', 'unknown', 'committed'],
  ['0.9.0', 'not_done', 'KEY_REUSED'],
  ['0.10.0', 'not_done', 'KEY_REUSED'],
] as const)
  Releases(`reports a conflict after a lost attempt as ${outcome} at a node of release ${release}`, () =>
    withRunningCluster({ nodes: 1, release }, async (cluster) => {
      const url = urlOf(cluster.node(1));
      const { fetch, deliver } = holdingFirstAppend();
      await connect(url).stream('late').append(['old']);
      const stream = connect(url, { fetch }).stream('late');
      const error = await failureOf(stream.append(['new'], { expected: '-1' }));
      await stream.delete();
      assert.equal([error.code, error.outcome, await deliver()], ['OFFSET_CONFLICT', outcome, lateAnswer]);
    }),
  );

heavy(Releases)('backs up the streams of a node of release 0.9.0, and says that its groups are missing', () =>
  withRunningCluster({ nodes: 1, release: '0.9.0' }, async (cluster) => {
    const url = urlOf(cluster.node(1));
    const file = join(cluster.folder, 'backup');
    await fetch(`${url}/v1/stream/jobs`, { method: 'PUT', body: 'one' });
    assert.is((await run([url], ['backup', file])).code, 0);
    await run([url], ['group', 'old', '--streams', 'jobs']);
    const saved = await run([url], ['backup', file]);
    assert.match(saved.out, '1 stream with 1 message');
    assert.match(`${saved.code} ${saved.err}`, /^4 .* but not these consumer groups: old\nNodes before 0.10.0/);
    const restored = await run([url], ['restore', file]);
    assert.match(`${restored.code} ${restored.err}`, /^0 This backup does not hold consumer groups.* again: old\n/);
  }),
);

heavy(Releases)(
  'says that a node of release 0.8.0 lacks the newer calls, and still uses it for snapshots and backups',
  () =>
    withRunningCluster({ nodes: 1, release: '0.8.0' }, async (cluster) => {
      const url = urlOf(cluster.node(1));
      const [notices, folder] = [[] as string[], mkdtempSync(join(tmpdir(), 'dlog-release-'))];
      const log = connect(url, { notice: (text) => notices.push(text) });
      const stream = log.stream('old');
      try {
        const offset = await stream.append([1]);
        assert.equal(await all(stream.read()), [{ stream: 'old', offset, value: 1 }]);
        const calls = [
          () => all(stream.read({ since: new Date() })),
          () => all(stream.read({ until: new Date(0) })),
          () => all(stream.follow({ since: new Date() })),
          () => stream.schedule(2, { afterMs: 0 }),
          () => stream.timers(),
          () => log.stream('brief', { ttlSeconds: 60 }).append([1]),
          () => log.consume('ttl', { streams: 'old' }, () => [{ stream: 'brief', values: [1], ttlSeconds: 60 }]).done,
          () => stream.configure({ keep: true }),
          () => stream.truncate({ before: 'now' }),
          () => log.deleteStreams({ prefix: 'old' }),
          () => log.consume('old', { streams: 'old', maxBackoffMs: 1 }, () => {}).done,
          () => log.consume('old', { streams: 'old' }, () => Promise.reject(new PermanentFailure('no'))).done,
          () => log.group('old').pause(),
          () => log.group('old').replay(),
          () => all(log.group('old').deadLetters()),
        ];
        for (const call of calls) assert.is((await failureOf(call())).code, 'FORMAT_TOO_OLD', String(call));
        const { code, err } = await run([url], ['read', '--stream', 'old', '--since', '2030-01-31T14:00:00Z']);
        assert.match(`${code} ${err}`, /^1 This cluster does not support reads by time yet/);
        assert.match((await run([url], ['streams', '--erase', 'old'])).err, /does not support erasure yet/);

        await log.state('old', { ...account, version: '1' });
        for (const messages of [1, 2]) {
          await stream.append(ones(1_000));
          await until('a snapshot', async () =>
            (await log.listStreams({ prefix: 'snapshots/' })).find((row) => row.messages === messages),
          );
        }
        assert.not.match(notices.join(), 'snapshots/');
        assert.match((await run([url], ['backup', join(folder, 'backup')])).out, '2 streams with 2003 messages');
      } finally {
        rmSync(folder, { recursive: true });
        await log.close();
      }
    }),
);

/** Places 300 orders side by side, a tenth of them in conflict, and has a worker that was idle bill them. */
async function placeAndBill(log: ReturnType<typeof connect>): Promise<void> {
  const ids = Array.from({ length: 300 }, (_, id) => id);
  const place = (id: number) => log.stream(`orders/${id}`).append([id], { expected: '-1' });
  try {
    log.consume<number>('billing', { streams: 'orders/*', concurrency: 8 }, ({ value }) => [
      { stream: 'invoices', values: [value] },
    ]);
    await Promise.all(ids.filter((id) => id % 10 === 0).map(place));
    const outcomes = await Promise.allSettled(ids.map(place));
    assert.equal(
      outcomes.map((outcome) => outcome.status === 'rejected' && outcome.reason.code),
      ids.map((id) => id % 10 === 0 && 'OFFSET_CONFLICT'),
    );
    await until('all orders to be billed', async () => (await log.listGroups())[0]?.lag === 0 || undefined);
    const invoices = (await all(log.stream<number>('invoices').read())).map(({ value }) => value);
    assert.equal(
      invoices.sort((a, b) => a - b),
      ids,
    );
  } finally {
    await log.close();
  }
}

heavy(Releases)('places and bills orders on the socket of a 0.9.0 node, which takes no joint writes', () =>
  withRunningCluster({ nodes: 1, release: '0.9.0' }, async (cluster) => {
    const requests: string[] = [];
    // A client that is given a `fetch` uses no socket, so the global one is watched instead.
    const { fetch } = globalThis;
    globalThis.fetch = (url, init) => {
      if (init?.body) requests.push(String(url));
      return fetch(url, init);
    };
    await placeAndBill(connect(urlOf(cluster.node(1)))).finally(() => Object.assign(globalThis, { fetch }));
    assert.equal(requests, []);
  }),
);

Releases('places and bills orders at a node of release 0.10.0', () =>
  withRunningCluster({ nodes: 1, release: '0.10.0' }, (cluster) => placeAndBill(connect(urlOf(cluster.node(1))))),
);

Releases('runs a queue at a node of release 0.10.0, which lacks the newer calls on its socket and over HTTP', () =>
  withRunningCluster({ nodes: 1, release: '0.10.0' }, async (cluster) => {
    for (const options of [{}, { fetch }]) {
      const log = connect(urlOf(cluster.node(1)), options);
      const retrying = assertTooOld(log).then(() => failureOf(log.group('q').retry()));
      assert.is((await retrying.finally(() => log.close())).code, 'FORMAT_TOO_OLD');
    }
  }),
);

for (const release of ['0.9.0', '0.10.0'])
  Releases(`the library of ${release} places and bills orders at today's node`, () =>
    withRunningCluster({ nodes: 1 }, async (cluster) =>
      placeAndBill((await libraryOf(release)).connect(urlOf(cluster.node(1)))),
    ),
  );

Releases.run();
