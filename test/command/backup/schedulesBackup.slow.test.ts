/** Schedules, tenants, priorities and limits in a backup. */
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { behindProxy } from '../proxy.ts';
import { run } from '../running.ts';
import { asUser, json, type User, userSuite } from '../user.ts';

const Backup = userSuite('backup and restore of schedules, tenants, priorities and limits');

const at = '2099-01-31T09:00:00.000Z';
const outOf = async (user: User, line: string): Promise<string> => (await user.succeeds(line)).out;

/** Writes a backup that has the stream `s`, with these settings and timers. */
function aBackup(user: User, settings: object, timers: readonly object[] = []): string {
  const lines = [
    { log_id: 'other', up_to: offsetText(1) },
    { stream: 's', content_type: 'application/json', keep: false, closed: false, ...settings },
    ...timers,
    { streams: 1, messages: 0, timers: timers.length },
  ];
  user.file('backup.streams', lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  return user.file('backup', '');
}

Backup('they all come back, even if the restore fails at each of its writes', async (user) => {
  await user.call('PUT', 'jobs/typed', { 'Content-Type': 'application/json; charset=utf-8' });
  await user.succeeds('streams --change jobs/typed --tenant acme');
  await user.succeeds('timers jobs/typed --set yearly --value 1 --cron @yearly --time-zone Asia/Tokyo');
  await user.succeeds(`timers jobs/small --set poll --value 1 --every-ms 100 --at ${at}`);
  await user.succeeds('append --stream jobs/small --tenant bolt --priority 1', 'one\n');
  await user.succeeds('group g --streams jobs/* --tenant-concurrency 2 --tenant-rate 10/s');
  const file = join(user.folder, 'backup');
  await user.succeeds(['backup', file]);
  await asUser(async (other) => {
    await other.succeeds('group g --streams jobs/* --concurrency 1'); // A worker has been here.
    const tried = new Set<string>();
    // Each run is refused at the first write to a stream that no earlier run has tried.
    for (let code: number | null = 1; code !== 0;) {
      const before = tried.size;
      const ran = await behindProxy(
        other.node.url,
        ({ method, url = '', headers }, res) => {
          const write = `${method} ${url.split('?')[0]} ${headers['content-length']}`;
          if (method === 'GET' || !/^\/v1\/(stream|append)/.test(url) || tried.has(write)) return;
          tried.add(write);
          res.writeHead(403, json).end('{"code":"RIGHT_MISSING","error":"No"}');
        },
        (url) => run([url], ['restore', file]),
      );
      code = ran.code;
      assert.is(code === 0, tried.size === before, ran.err);
    }
    for (const line of ['streams', 'timers jobs/typed', 'timers jobs/small', 'groups --json'])
      assert.is(await outOf(other, line), await outOf(user, line));
  })();
});

Backup('a stream may have more cron schedules than fit into one write', async (user) => {
  const schedules = Array.from({ length: 101 }, (_, i) => ({ schedule: `c${i}`, at, cron: '* * * * * *', value: i }));
  assert.match((await user.succeeds(['restore', aBackup(user, {}, schedules)])).out, '101 timers restored');
});

Backup('an overdue schedule fires once and goes on, and a second restore sets nothing again', async (user) => {
  const overdue = '2001-01-01T00:00:00.000Z';
  const file = aBackup(user, {}, [
    { schedule: 'yearly', at: overdue, cron: '@yearly', time_zone: 'UTC', value: 'yearly' },
    { timer: 'once', at: overdue, value: 'once' },
  ]);
  for (let i = 0; i < 2; i++) {
    await user.succeeds(['restore', file]);
    await user.node.cluster.advance(200);
  }
  assert.equal((await outOf(user, 'read --stream s')).trim().split('\n').sort(), ['once', 'yearly']);
  assert.match(await outOf(user, 'timers s'), new RegExp(`^yearly .* ${overdue} `, 'm'));
  await user.call('POST', 's', json, '"foreign"');
  await user.fails(['restore', file], /the cluster is not new/);
});

Backup('restore refuses damaged fields and another tenant, and writes nothing', async (user) => {
  const schedule = { schedule: 'poll', at, every_ms: 100, value: 1 };
  await user.fails(['restore', aBackup(user, { priority: 9 })], /"priority" must be/);
  await user.fails(['restore', aBackup(user, {}, [{ ...schedule, every_ms: 1 }])], /"every_ms"/);
  assert.is(await outOf(user, 'streams'), '');
  await user.succeeds('append --stream s --tenant bolt', 'one\n');
  await user.fails(['restore', aBackup(user, { tenant: 'acme' })], /the cluster is not new/);
});

Backup.run();
