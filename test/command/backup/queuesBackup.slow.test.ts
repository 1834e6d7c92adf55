/** Job queues in a backup, also beside the library of the last release. */

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { asRecord } from '../../../protocol/unknown.ts';
import { lastRelease, libraryOf } from '../../../tools/harness/releases.ts';
import { QueueCalls } from '../../http/queues/queueCalls.ts';
import { addWaitingJobs, readyOrder, runAll } from '../../http/queues/waitingJobs.ts';
import { heavy } from '../../support/seeds.ts';
import { untilTrue } from '../../support/waiting.ts';
import { behindProxy } from '../proxy.ts';
import { run } from '../running.ts';
import { asUser, json, type User, userSuite } from '../user.ts';
import { addJobs, finishes, hourMs, pictureOf, unfinished, withLog, workUntil } from './queuesWorld.ts';

const Backup = userSuite('backup and restore of job queues');
const released = await libraryOf(lastRelease);

async function backUp(user: User): Promise<string> {
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  return file;
}

const queueOf = ({ node }: User): QueueCalls => new QueueCalls(node.cluster.leader, 'q');

/** The end of a back-off is converted between two clocks, so it can move a little. */
const withoutBackoffs = (picture: readonly object[]): object[] =>
  picture.map((job) =>
    asRecord(job).state === 'retrying'
      ? { ...job, until: Date.parse(`${asRecord(job).until}`) > Date.now() + 9 * hourMs }
      : job,
  );

Backup(
  'jobs are as they were, also runs of schedules, unique jobs, and dead jobs without their record',
  async (user) => {
    const runs = ['dead-run', 'dead-replayed-run', 'failing-run', 'done-run'];
    const forgotten = ['dead-gone', 'dead-replayed-gone', 'dead-reused', 'dead-replayed-reused'];
    await withLog(user, (log) =>
      addJobs(log, undefined, async () => {
        const queue = log.queue<string>('q');
        for (const name of runs) await queue.schedule(name, name, { everyMs: 24 * hourMs, at: new Date() });
        await untilTrue('the runs', async () => (await queue.counts()).waiting === runs.length);
        await queue.addAll(forgotten, (id) => ({ id, tenant: 'bolt' }));
        await queue.add('failing-unique', { unique: 'freed' });
        await workUntil(log, 10, 4);
        for (const id of forgotten) await log.stream(`jobs/q/${id}`).delete();
        for (const id of forgotten.slice(2)) await queue.add('newer', { id });
        await queue.add('unique', { unique: 'held' });
      }),
    );
    const file = await backUp(user);
    await asUser(async (other) => {
      await other.succeeds(['restore', file]);
      assert.equal(withoutBackoffs(await pictureOf(other)), withoutBackoffs(await pictureOf(user)));
      assert.match((await other.succeeds('jobs q --unique held --add "duplicate"')).out, 'nothing was added');
      await other.succeeds('jobs q --unique freed --add "freed"');
      await finishes(other, [
        ...unfinished,
        ...runs.slice(0, 3),
        ...forgotten,
        'newer',
        'newer',
        'failing-unique',
        'unique',
        'freed',
      ]);
    })();
  },
);

Backup('a unique job that was in its first lease has its key again, unless a newer job has that', async (user) => {
  const holderOf = async (at: User, unique: string): Promise<unknown> =>
    (await queueOf(at).post('/jobs', { value: 1, unique })).id;
  const queue = queueOf(user);
  const running = await holderOf(user, 'regained');
  await holderOf(user, 'taken');
  await queue.claim();
  await queue.claim();
  const newer = await holderOf(user, 'taken');
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    assert.equal([await holderOf(other, 'regained'), await holderOf(other, 'taken')], [running, newer]);
  })();
});

Backup('a restore does not extend the maximum wait of a debounce', async (user) => {
  const dueTimesIn = async (at: User): Promise<number[]> => {
    const times: number[] = [];
    for (const key of ['plain', 'ordered --sequence s']) {
      const add = `jobs q --add 1 --replace --after-ms ${20 * hourMs} --max-wait-ms ${10 * hourMs} --json --unique ${key}`;
      const { id } = JSON.parse((await at.succeeds(add)).out);
      times.push(Date.parse(JSON.parse((await at.succeeds(`jobs q ${id} --json`)).out).until));
    }
    return times;
  };
  const deadlines = await dueTimesIn(user);
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    assert.equal(await dueTimesIn(other), deadlines);
    assert.ok(deadlines.every((time) => time < Date.now() + 11 * hourMs));
  })();
});

Backup('onCancelled is called after a restore, also for a job whose handler had yet to stop', async (user) => {
  const queue = queueOf(user);
  await withLog(user, async (log) => {
    const worker = log.queue('q').work(() => {}, { leaseMs: 600_000, onCancelled: () => {} });
    await (await log.queue('q').add('first')).result();
    await worker.stop();
    for (const id of ['running', 'stopped']) {
      const job = await log.queue('q').add(id, { id });
      const { receipt } = await queue.claim();
      await job.cancel();
      if (id === 'stopped') await queue.post('/release', { receipt });
    }
    await untilTrue('the first notice', async () => (await log.describeGroup('q.undo')).lag === 1);
  });
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    await withLog(other, async (log) => {
      const calls: unknown[] = [];
      log.queue('q').work(() => {}, { onCancelled: ({ value }) => void calls.push(value) });
      await untilTrue('both calls', () => calls.length === 2);
      assert.equal(calls, ['stopped', 'running']);
    });
  })();
});

Backup("a sequence's jobs that are due together keep their order", async (user) => {
  const steps = ['open', 'deposit', 'withdraw', 'close', 'audit'];
  const at = new Date(Date.now() + 10 * hourMs);
  const options = (id: string) => ({ id, sequence: 's', at });
  await withLog(user, async (log) => {
    await log.queue<string>('q').addAll(steps.slice(0, 3), options);
    for (const step of steps.slice(3)) await log.queue('q').add(step, options(step));
  });
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    await other.succeeds('jobs q --retry --state delayed');
    const runs: string[] = [];
    await withLog(other, async (log) => {
      log.queue<string>('q').work(({ value }) => void runs.push(value));
      await Promise.all(steps.map((id) => log.queue('q').job(id).result()));
    });
    assert.equal(runs, steps);
  })();
});

heavy(Backup)(
  'a restore continues after a failure at any step, and workers of the last release then run its jobs',
  async (user) => {
    await withLog(user, addJobs);
    const file = await backUp(user);
    await asUser(async (other) => {
      const tried = new Set<string>();
      // Each run is refused at the first write that no earlier run has tried.
      for (let code: number | null = 1; code !== 0;) {
        const before = tried.size;
        const ran = await behindProxy(
          other.node.url,
          ({ method, url = '', headers }, res) => {
            const write = `${method} ${url.split('?')[0]} ${headers['content-length']}`;
            if (method === 'GET' || tried.has(write)) return;
            tried.add(write);
            res.writeHead(403, json).end('{"code":"RIGHT_MISSING","error":"No"}');
          },
          (url) => run([url], ['restore', file]),
        );
        code = ran.code;
        assert.is(code === 0, tried.size === before, ran.err);
      }
      assert.not.match((await other.succeeds('streams')).out, 'restore-');
      assert.equal(withoutBackoffs(await pictureOf(other)), withoutBackoffs(await pictureOf(user)));
      await finishes(other, unfinished, released);
    })();
  },
);

Backup(
  'restored jobs stay as they are when the deletion of a sequence makes the leader sweep their queue',
  async (user) => {
    await withLog(user, (log) => addJobs(log));
    const file = await backUp(user);
    await asUser(async (other) => {
      await other.succeeds(['restore', file]);
      const restored = await pictureOf(other);
      await withLog(other, async (log) => {
        const job = await log.queue('q').add('extra', { id: 'extra', sequence: 'extra' });
        await log.stream('jobs/q/sequences/extra').delete();
        await untilTrue('the sweep', async () => (await job.status())?.state === 'cancelled');
        await log.stream('jobs/q/extra').delete();
      });
      assert.equal(await pictureOf(other), restored);
    })();
  },
);

Backup('a paused queue stays paused, and a second restore never takes it out of service', async (user) => {
  await user.succeeds('jobs q --id 1 --add 1');
  await user.succeeds('jobs q --pause');
  const file = await backUp(user);
  await asUser(async (other) => {
    for (let i = 0; i < 2; i++) await other.succeeds(['restore', file]);
    await other.succeeds('jobs q 1 --cancel');
    await other.fails(['restore', file], /differs from the backup/);
    assert.match((await other.succeeds('jobs')).out, /^q \(paused\)( +0){7} +1$/m);
  })();
});

Backup('connected workers get each job once, even if the backup has no group for their queue', async (user) => {
  const values = ['a', 'b', 'c'];
  await withLog(user, (log) => log.queue('q').addAll(values, (id) => ({ id: `${id}`, sequence: 's' })), released);
  const file = await backUp(user);
  for (const library of [undefined, released])
    await asUser((other) =>
      withLog(
        other,
        async (log) => {
          const runs: unknown[] = [];
          log.queue('q').work(({ value }) => void runs.push(value));
          await untilTrue('the worker to declare its queue', async () => (await other.run('jobs q')).code === 0);
          await other.succeeds(['restore', file]);
          await log.queue('q').job('c').result({ timeoutMs: 30_000 });
          assert.equal(runs, values);
        },
        library,
      ),
    )();
});

const backupOfFormat7 = new URL('backup-format7.streams', import.meta.url);

Backup(
  'in a backup of log format 7, a job whose last failure has no letter yet is dead after the restore',
  async (user) => {
    const file = user.file('backup', '');
    copyFileSync(backupOfFormat7, `${file}.streams`);
    await asUser(async (other) => {
      await other.succeeds(['restore', file]);
      assert.match((await other.succeeds('jobs q --list --state dead')).out, /^dead +dying .*no way\n$/);
      assert.not.match((await other.succeeds('groups')).out, 'q.dead');
      await finishes(other, ['dying']);
    })();
  },
);

Backup('a saved pause of the group QUEUE.dead becomes a pause of its queue', async (user) => {
  const file = user.file('backup', '');
  const saved = readFileSync(backupOfFormat7, 'utf8');
  writeFileSync(
    `${file}.streams`,
    saved.replace('"max_backoff_ms":5000,"paused":false', '"max_backoff_ms":5000,"paused":true'),
  );
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    assert.match((await other.succeeds('groups --json')).out, /^{"group":"q",.*"paused":true/m);
  })();
});

Backup('waiting jobs keep their order', async (user) => {
  await addWaitingJobs(user.node.cluster);
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.node.cluster.advance(70_000); // The back-offs have ended by the first cluster's clock.
    await other.succeeds(['restore', file]);
    // A backup has no time for a replay, or for a sequence's next turn. They go by their oldest messages.
    const order = await runAll(queueOf(other));
    assert.equal(order.toSorted(), readyOrder.toSorted());
    const isListed = (id: unknown): boolean => id !== 'replayed' && id !== 'line-2';
    assert.equal(order.filter(isListed), readyOrder.filter(isListed));
  })();
});

Backup('plain jobs come back in one call, and keep their order and their times through two restores', async (user) => {
  // The leader looks more closely at a job that contains "unique".
  const jobs = ['z', 'unique', 'a/b', 'm'].map((id) => ({ id, value: id, ...(id === 'm' && { headers: { a: 'b' } }) }));
  await queueOf(user).post('/add-many', { jobs });
  const file = await backUp(user);
  await asUser(async (second) => {
    await second.succeeds(['restore', file]);
    const secondFile = await backUp(second);
    await asUser(async (third) => {
      const writes: string[] = [];
      const ran = await behindProxy(
        third.node.url,
        ({ url = '' }) => void writes.push(url),
        (url) => run([url], ['restore', secondFile]),
      );
      assert.is(ran.code, 0, ran.err);
      assert.is(writes.filter((url) => url.includes('/add-many')).length, 1);
      const list = 'jobs q --list --json';
      assert.is((await third.succeeds(list)).out, (await user.succeeds(list)).out);
      for (const { id } of jobs) assert.is(await queueOf(third).run('/complete'), id);
    })();
  })();
});

Backup("a default count stays a default, a set one stays set, and producers' limits stay in force", async (user) => {
  const bodies = { a: {}, b: { keep_finished: { count: 100_000 } }, c: { keep_at_least: { seconds: 200_000 } } };
  const putAll = ({ node }: User, isEmpty: boolean) =>
    Promise.all(
      Object.entries(bodies).map(([name, body]) => new QueueCalls(node.cluster.leader, name).put(isEmpty ? {} : body)),
    );
  const saved = await putAll(user, false);
  const file = await backUp(user);
  await asUser(async (other) => {
    await other.succeeds(['restore', file]);
    assert.equal(await putAll(other, true), saved);
  });
});

Backup.run();
