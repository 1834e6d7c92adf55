/** Finished streams, and the queues that are made of them, in a backup. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { connect, type ListedStream, PermanentFailure } from '../../../client/node.ts';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { heavy } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { behindProxy } from '../proxy.ts';
import { run } from '../running.ts';
import { asUser, json, runWith, type User, userSuite } from '../user.ts';

const Backup = userSuite('backup and restore of finished streams');

const at = '2099-01-31T09:00:00.000Z';
const hourMs = 3_600_000;
const append = (user: User, ...appends: object[]) => user.node.call('POST', '/v1/append', { appends });
const linesOf = async <T>(user: User, path: string): Promise<T[]> =>
  `${await user.call('GET', path)}`.split('\n').flatMap((line) => (line ? JSON.parse(line) : []));
const rowsOf = (user: User) => linesOf<ListedStream>(user, '/v1/streams');
const namesOf = async (user: User): Promise<string[]> => (await rowsOf(user)).map(({ stream }) => stream);

async function backUp(user: User): Promise<string> {
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  return file;
}

/** What a restore must keep of each stream. A new group shows where it was finished. */
async function finishesOf(user: User): Promise<unknown[]> {
  await user.succeeds('group probe --streams s/*');
  const rows = await linesOf<ListedStream & { positions: unknown }>(user, '/v1/streams?groups=true');
  await user.call('DELETE', '/v1/groups/probe');
  return rows
    .slice(1)
    .map((row) => [row.stream, row.messages, row.timers, row.closed, !!row.finished_to, row.finish, row.positions]);
}

heavy(Backup)(
  'each stream is finished at the same message with the same limits, even if the restore fails at each write',
  async (user) => {
    const finish = { keep_seconds: 600, keep_streams: 100 };
    const timers = { later: { at, value: 0 } };
    for (const name of ['empty', 'first']) await user.call('PUT', `s/${name}`, json);
    await user.call('PUT', 's/typed', { 'Content-Type': 'application/json; charset=utf-8' });
    await append(
      user,
      ...['small', 'middle', 'closed', 'cut', 'cut before'].map((name) => ({
        stream: `s/${name}`,
        values: [1, 2],
        finish,
      })),
      ...['empty', 'first'].map((name) => ({ stream: `s/${name}`, finish })),
      { stream: 's/bytes', base64: ['AA=='], finish: {} },
      { stream: 's/timer', timers, finish },
      { stream: 's/typed', values: [1], timers, finish },
      { stream: 's/open', values: [1] },
    );
    await user.succeeds(['streams', '--yes', '--truncate', 's/cut', '--before', 'now']);
    await user.succeeds(['streams', '--yes', '--truncate', 's/cut before', '--before', 'now']);
    await append(user, ...['first', 'middle', 'cut before'].map((name) => ({ stream: `s/${name}`, values: [3] })));
    await user.call('POST', 's/closed', { 'Stream-Closed': 'true' });
    assert.match((await user.succeeds('streams s/small')).out, 'finished (deleted after 600 s or 100 newer streams)');
    const file = await backUp(user);
    await asUser(async (other) => {
      const tried = new Set<string>();
      // Each run is refused at every write that no earlier run has tried.
      for (let code: number | null = 1; code !== 0;) {
        const before = tried.size;
        const ran = await behindProxy(
          other.node.url,
          ({ method, url = '', headers }, res) => {
            const write = `${method} ${url.split('?')[0]} ${headers['content-length']}`;
            if (method === 'GET' || !/^\/v1\/(stream|append|truncate)/.test(url) || tried.has(write)) return;
            tried.add(write);
            res.writeHead(403, json).end('{"code":"RIGHT_MISSING","error":"No"}');
          },
          (url) => run([url], ['restore', file]),
        );
        code = ran.code;
        assert.is(code === 0, tried.size === before, ran.err);
      }
      await other.succeeds(['restore', file]);
      assert.equal(await finishesOf(other), await finishesOf(user));
    })();
  },
);

Backup(
  'a group that is running already gets no finished message of a stream that takes several writes',
  async (user) => {
    await append(user, { stream: 's/long', values: Array(5_001).fill(1), finish: {} });
    await append(user, { stream: 's/long', values: [2] });
    const file = await backUp(user);
    await asUser(async (other) => {
      await other.succeeds('group early --streams s/*');
      const noLag = async (): Promise<void> =>
        void lags.push((await other.node.json<{ lag: number }>('GET', '/v1/groups/early')).lag);
      const lags: number[] = [];
      assert.is((await runWith(other, noLag, ['restore', file])).code, 0);
      assert.is(Math.max(...lags), 1);
    })();
  },
);

Backup('the cleanup may run during a backup and a restore, but spares what a pause or a replay holds', async (user) => {
  const finish = { keep_seconds: 0 };
  await user.succeeds('group g --streams s/*');
  await append(
    user,
    { stream: 's/paused', values: [1] },
    { stream: 's/replayed', values: [1] },
    { stream: 's/open', values: [1] },
  );
  await append(user, { stream: 'dead/g', values: [{ stream: 's/replayed', offset: offsetText(1), value: 1 }] });
  await user.node.call('POST', '/v1/groups/g/pause', { stream: 's/paused' });
  await user.node.call('POST', '/v1/groups/g/replay', {});
  await append(user, { stream: 's/paused', finish }, { stream: 's/replayed', finish });
  await append(
    user,
    { stream: 's/early', values: [1], finish },
    { stream: 's/late', values: [1], finish: { keep_streams: 1 } },
  );
  await append(user, { stream: 's/later', values: [1], finish: { keep_seconds: 60 } });
  const file = join(user.folder, 'backup');
  let cleanup: Promise<void> | undefined;
  const cleanUpAtFirstRead = async (path: string): Promise<void> => {
    if (path.startsWith('/v1/stream/')) cleanup ??= user.node.cluster.advance(6_000);
    await cleanup;
  };
  assert.is((await runWith(user, cleanUpAtFirstRead, ['backup', file])).code, 0);
  assert.not.match(readFileSync(`${file}.streams`, 'utf8'), 's/early');
  await asUser(async (other) => {
    let pause: Promise<void> | undefined;
    const waitBeforePositions = async (path: string): Promise<void> => {
      if (path.startsWith('/v1/stream/') && !path.includes('restore-')) pause ??= other.node.cluster.advance(61_000);
      await pause;
    };
    const ran = await runWith(other, waitBeforePositions, ['restore', file]);
    assert.is(ran.code, 0, ran.err);
    assert.match(ran.err, 'expiry or cleanup was due: 1 stream');
    await other.succeeds(['restore', file]);
    await other.node.cluster.advance(20_000);
    assert.equal(
      (await rowsOf(other)).map(({ stream, finish }) => [stream, finish]),
      [
        ['dead/g', undefined],
        ['s/late', { keep_streams: 1 }],
        ['s/open', undefined],
        ['s/paused', finish],
        ['s/replayed', finish],
      ],
    );
  })();
});

Backup(
  'a restored queue runs only the jobs that were left, each at its time, and cleans all of them up',
  async (user) => {
    const options = { keepFinished: { seconds: 60 } };
    const old = connect(user.urls);
    const queue = old.queue<string, string>('q', options);
    const worker = queue.work(({ value }) => {
      if (value === 'dead') throw new PermanentFailure('no');
      return value;
    });
    await (await queue.add('done', { id: 'done' })).result();
    await (await queue.add('first', { sequence: 's' })).result();
    await (await queue.add('dead', { id: 'dead' })).result().catch(() => {});
    await worker.stop();
    for (const id of ['second', 'cancelled in sequence', 'third']) await queue.add(id, { id, sequence: 's' });
    for (const id of ['waiting', 'cancelled']) await queue.add(id, { id });
    for (const id of ['delayed', 'cancelled delay']) await queue.add(id, { id, afterMs: hourMs });
    await queue.add('due', { afterMs: 1 });
    for (const id of ['cancelled', 'cancelled in sequence', 'cancelled delay']) await queue.job(id).cancel();
    await queue.schedule('hourly', 'scheduled', { everyMs: hourMs });
    await user.node.cluster.advance(100);
    await old.close();
    const file = await backUp(user);

    await asUser(async (other) => {
      await other.succeeds(['restore', file]);
      const log = connect(other.urls);
      try {
        const restored = log.queue<string, string>('q', options);
        const states = await Promise.all(
          ['done', 'dead', 'cancelled', 'delayed'].map((id) => restored.job(id).status()),
        );
        assert.equal(
          states.map(({ state }) => state),
          ['done', 'dead', 'cancelled', 'delayed'],
        );
        const ran: string[] = [];
        const workUntil = async (count: number): Promise<string[]> => {
          const consumer = restored.work(({ value }) => `${ran.push(value)}`);
          await untilTrue(
            'the jobs',
            async () => ran.length >= count && (await log.listGroups()).every(({ lag }) => lag === 0),
          );
          await consumer.stop();
          return ran.splice(0).sort();
        };
        assert.equal(await workUntil(4), ['due', 'second', 'third', 'waiting']);
        await other.node.cluster.advance(hourMs + 1_000);
        assert.equal(await workUntil(2), ['delayed', 'scheduled']);
        await other.node.cluster.advance(61_000);
        assert.equal(await namesOf(other), ['dead/q', 'jobs/q/schedules/hourly']);
      } finally {
        await log.close();
      }
    })();
  },
);

Backup('restore refuses a damaged finish, and writes nothing', async (user) => {
  await append(user, { stream: 's', values: [1], finish: { keep_seconds: 600 } });
  const file = await backUp(user);
  await asUser(async (other) => {
    writeFileSync(`${file}.streams`, readFileSync(`${file}.streams`, 'utf8').replace(':600', ':-1'));
    await other.fails(['restore', file], /"keep_seconds" must be/);
    assert.equal(await namesOf(other), []);
  })();
});

Backup.run();
