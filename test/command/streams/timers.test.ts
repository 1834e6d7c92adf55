/** The commands for timers and reads by time, and timers in a backup. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { offsetText } from '../../../database/schema/envelopes.ts';
import { asUser, json, type User, userSuite } from '../user.ts';

const Timers = userSuite('commands for timers');

const at = '2099-01-31T09:00:00.000Z';
const big = '12345678901234567890123';
const outOf = async (user: User, line: string): Promise<string> => (await user.succeeds(line)).out;

Timers('timers sets, lists and cancels, and read chooses by time', async (user) => {
  assert.is(await outOf(user, `timers mail --set bill --value ${big} --at ${at}`), 'The timer bill is set.\n');
  assert.match(await outOf(user, 'timers mail'), new RegExp(`^timer +due +value\nbill +${at} +${big}\n$`));
  assert.is(await outOf(user, 'timers mail --json'), `${await user.call('GET', '/v1/timers/mail')}`);
  assert.match(await outOf(user, 'streams'), /^mail .* 1 timer$/m);
  for (const value of [1, 2, 3]) {
    await user.succeeds(`timers mail --set soon --value ${value} --after-ms 50`);
    await user.node.cluster.advance(200);
  }
  await user.succeeds('timers mail --cancel bill');
  assert.equal(await user.run('timers mail'), { code: 0, out: '', err: 'mail has no pending timers.\n' });
  await user.fails('timers missing', /not found/i);

  const [, since, until] = (await outOf(user, 'read --stream mail --json')).match(/(?<="time":")[^"]+/g) ?? [];
  assert.is(await outOf(user, `read --stream * --since ${since} --until ${until}`), '2\n');
  assert.is(await outOf(user, `read --stream mail --since ${since} --follow --limit 2`), '2\n3\n');
});

Timers('timers sets and lists schedules, and says whether a cancelled one was pending', async (user) => {
  const nightly = ['--cron', '30 2 * * *', '--time-zone', 'Europe/Berlin', '--at', at];
  const { out } = await user.succeeds(['timers', 'jobs', '--set', 'nightly', '--value', big, ...nightly]);
  assert.is(out, 'The schedule nightly is set.\n');
  await user.succeeds('timers jobs --set poll --value 1 --every-ms 1000');
  await user.node.cluster.advance(1_500);
  const [head, poll, night] = (await outOf(user, 'timers jobs')).split('\n');
  assert.match(`${head}`, /^timer +due +schedule +last run +value$/);
  assert.match(`${poll}`, /^poll +\S+Z +every 1 s +\S+Z +1$/);
  assert.equal(night?.split(/ {2,}/), ['nightly', at, '30 2 * * * (Europe/Berlin)', big]);
  const linesOf = (text: string | Buffer): string[] => `${text}`.split('\n').sort();
  assert.equal(linesOf(await outOf(user, 'timers jobs --json')), linesOf(await user.call('GET', '/v1/timers/jobs')));
  assert.match(await outOf(user, 'read --stream jobs --json'), /"due":"\S+Z","value":1}/);
  assert.is(await outOf(user, 'timers jobs --cancel poll'), 'The timer poll is cancelled.\n');
  assert.is(await outOf(user, 'timers jobs --cancel poll'), 'The timer poll was not pending.\n');
  assert.is(JSON.parse(await outOf(user, 'timers missing --cancel poll --json')).was_pending, false);
});

Timers('invalid arguments are named', async (user) => {
  const faults = {
    'timers s --set t --value { --at 2030-02-30T09:00:00Z': /--value: .*\n *--at: /,
    'timers s --set t --value 1': /--set: needs --at, --after-ms, --cron or --every-ms/,
    'timers s --set t --after-ms 1': /--set: needs --value/,
    'timers s --cron @daily': /--cron: needs --set/,
    'timers s --set t --value 1 --cron never': /invalid pattern "never"/,
    'timers s --set t --value 1 --cron @daily --time-zone Mars': /unknown time zone "Mars"/,
    'timers s --set t --value 1 --every-ms 99 --time-zone UTC': /--every-ms: 99.*\n *--time-zone: needs --cron/,
    'timers s --set t --value 1 --cron @daily --every-ms 100 --after-ms 1': /--after-ms cannot.*--cron and --every-ms/s,
    [`timers s --set t --after-ms 1 --value "${'x'.repeat(4_096)}"`]: /the limit is 4096/,
    [`read --since ${at}`]: /--since: needs --stream/,
    [`read --stream s --since today --until ${at} --follow`]: /--since: today.*\n *--until/,
  };
  for (const [line, fault] of Object.entries(faults)) assert.match((await user.exits(2, line)).err, fault);
});

Timers('restore brings back timers, and sets none twice when it is run again', async (user) => {
  const timers = Object.fromEntries(Array.from({ length: 501 }, (_, i) => [`t${i}`, { at, value: i }]));
  await user.node.call('POST', '/v1/append', { appends: [{ stream: 'many', values: ['first'], timers }] });
  await user.succeeds(`timers only --set "é" --value ${big} --at ${at}`);
  await user.succeeds('timers many --set soon --value "fired" --after-ms 60000');
  const file = join(user.folder, 'backup');
  assert.match(await outOf(user, `backup ${file}`), '2 streams with 1 message and 503 timers');
  await user.succeeds('timers many --cancel soon');
  const saved = readFileSync(`${file}.streams`, 'utf8');
  await asUser(async (other) => {
    other.file('cut.streams', saved.replace(/^{"timer":"t7".*\n/m, ''));
    await other.fails(['restore', other.file('cut', '')], /totals do not match/);
    for (const waitMs of [60_000, 0]) {
      assert.match(await outOf(other, `restore ${file}`), '2 streams with 1 message and 503 timers restored');
      await other.node.cluster.advance(waitMs);
    }
    assert.is(await outOf(other, 'read --stream many'), 'first\nfired\n');
    for (const line of ['timers many', 'timers only']) assert.is(await outOf(other, line), await outOf(user, line));
    await other.call('POST', 'only', json, '"foreign"');
    await other.fails(['restore', file], /stream only .* the cluster is not new/);
  })();
});

Timers('restore keeps a stream that only its timers kept from expiring', async (user) => {
  const stream = { stream: 'late', content_type: 'application/json', keep: false, closed: false };
  const lines = [
    { log_id: 'other', up_to: offsetText(1) },
    { ...stream, expires_at: '2020-01-01T00:00:00.000Z' },
    { timer: 'bill', at, value: 1 },
    { streams: 1, messages: 0, timers: 1 },
  ];
  user.file('backup.streams', lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  assert.match((await user.succeeds(['restore', user.file('backup', '')])).err, /late is past its expiry time/);
  assert.match(await outOf(user, 'timers late'), /^bill /m);
});

Timers.run();
