/** `streams` with --change, --truncate, --delete-prefix and --erase, and what a backup makes of those changes. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { connect, PermanentFailure } from '../../../client/node.ts';
import { NameSet } from '../../../command/backup/nameSet.ts';
import { until } from '../../support/waiting.ts';
import { behindProxy } from '../proxy.ts';
import { run } from '../running.ts';
import { asUser, json, runWith, type User, userSuite } from '../user.ts';

const Actions = userSuite('commands that change and delete streams');

const rowsOf = async (user: User) =>
  (await user.succeeds('streams --json')).out.split('\n').flatMap((line) => (line ? [JSON.parse(line)] : []));
const namesOf = async (user: User) => (await rowsOf(user)).map(({ stream }) => stream);

Actions('set a time to live, change settings, and truncate', async (user) => {
  await user.succeeds('append --stream a --ttl 60', 'one\ntwo\n');
  const [{ tail, ttl_seconds }] = await rowsOf(user);
  assert.is(ttl_seconds, 60);
  const { out } = await user.succeeds('streams --change a --keep yes --ttl none');
  assert.is(out, 'The stream a is kept, and does not expire.\n');
  await user.succeeds(`streams --truncate a --before ${tail} --yes`);
  assert.match((await user.succeeds('streams')).out, /\na +1 .* kept, truncated\n$/);
  assert.is((await user.succeeds('read --stream a')).out, 'two\n');
  await user.fails('streams --change b --ttl 5', /does not exist/);
  const wrong = ['--change a', '--keep yes', '--change a --keep 1', '--truncate a', '--truncate a --before 3'];
  for (const words of [...wrong, '--delete a --erase a', '--delete-prefix *', '--delete a --idle-days 1'])
    await user.exits(2, `streams ${words}`);
  await user.exits(2, 'append --ttl 5');
});

Actions('--delete-prefix shows the count, and deletes only after a confirmation', async (user) => {
  for (const name of ['old/1', 'old/2', 'older']) await user.call('PUT', name, json, '[1]');
  assert.match((await user.exits(2, 'streams --delete-prefix old/')).err, /^2 streams with the prefix old\/ will be/);
  assert.is((await user.succeeds('streams --delete-prefix old/ --idle-days 1')).out, 'Deleted 0 streams.\n');
  assert.is((await user.succeeds('streams --delete-prefix old/* --yes')).out, 'Deleted 2 streams.\n');
  assert.equal(await namesOf(user), ['older']);
});

Actions('--erase removes the snapshot and the dead letters, and says what is left and for how long', async (user) => {
  for (const name of ['c/ann', 'c/bob', 'snapshots/c/ann']) await user.call('PUT', name, json, '[1]');
  await user.call('PUT', 'fork', { 'Stream-Forked-From': '/v1/stream/c/ann' });
  const log = connect(user.urls);
  for (const group of ['former', 'mail']) {
    log.consume(group, { streams: 'c/*' }, () => Promise.reject(new PermanentFailure('no')));
    await until('dead letters', async () =>
      (await log.listGroups()).find((one) => one.group === group && one.dead === 2),
    );
  }
  await log.close();
  await user.succeeds('group former --delete --yes');
  const { out, err } = await user.exits(1, 'streams --erase c/ann --yes');
  assert.is(out, 'Deleted c/ann and snapshots/c/ann.\nDiscarded 1 dead letter.\n');
  assert.match(err, /^Forks still hold the messages of c\/ann.*\ndead\/former still has dead letters of c\/ann/);
  assert.match((await user.succeeds('groups mail --dead')).out, /^letter.*\n\S+ +c\/bob +.*\n$/);

  for (const name of ['fork', 'dead/former']) await user.call('DELETE', name);
  const mentions = () => [...user.node.files().values()].join().split('c/ann').length;
  const before = mentions();
  assert.match(
    (await user.succeeds('streams --erase c/ann --yes')).out,
    /^There is no stream.*\n.*\n.* never leave the disks/,
  );
  await user.succeeds('retention --days 7 --yes');
  assert.match((await user.succeeds('streams --erase c/ann --yes')).out, /within 8 days\.\n$/);
  assert.is(mentions(), before, 'a repeat has logged the name');
});

Actions(
  'backup and restore carry changed settings, and a truncation even if it comes during the backup',
  async (user) => {
    const file = join(user.folder, 'backup');
    for (const name of ['cut', 'empty', 'late', 'set']) await user.call('PUT', name, json, '[0,2]');
    await user.succeeds(['backup', file]);
    await user.succeeds(`streams --truncate cut --before ${(await rowsOf(user))[0].tail} --yes`);
    await user.succeeds('streams --truncate empty --before now --yes');
    await user.succeeds('streams --change set --keep yes --ttl 3600');
    let reads = 0;
    const summarize = async (path: string): Promise<void> => {
      if (!path.startsWith('/v1/stream/late') || ++reads > 1) return;
      await user.succeeds('streams --truncate late --before now --yes');
      await user.call('POST', 'late', json, '"summary"');
    };
    assert.equal(await runWith(user, summarize, ['backup', file]).then(({ code, err }) => [code, err]), [0, '']);
    const contentsOf = async (one: User) => [
      (await rowsOf(one)).map((row) => [row.stream, row.messages, row.keep, row.ttl_seconds, !row.truncated_to]),
      (await one.succeeds('read --stream *')).out.split('\n').sort(),
    ];
    await asUser(async (other) => {
      await other.call('PUT', 'late', json, '[1]');
      await other.fails(['restore', file], /stream late .* the cluster is not new/);
      await other.call('DELETE', 'late');
      await other.call('PUT', 'late', json, '[0]'); // An interrupted run has left its placeholder.
      for (let i = 0; i < 2; i++) await other.succeeds(['restore', file]);
      assert.equal(await contentsOf(other), await contentsOf(user));
    })();
  },
);

Actions('backup lists the streams again if the list is cut off', async (user) => {
  const file = join(user.folder, 'backup');
  for (const name of ['a', 'b']) await user.call('PUT', name, json, '[1]');
  const whole = await fetch(`${user.node.url}/v1/streams`);
  const [headers, text] = [{ 'Lamport-Time': `${whole.headers.get('Lamport-Time')}` }, await whole.text()];
  const cuts = [text.indexOf('\n') + 1, text.length - 9];
  const { code, err } = await behindProxy(
    user.node.url,
    ({ url }, res) =>
      url?.includes('timers=true') && cuts.length > 0 && res.writeHead(200, headers).end(text.slice(0, cuts.pop())),
    (url) => run([url], ['backup', file]),
  );
  assert.equal([code, err, cuts], [0, '', []]);
  assert.match(readFileSync(`${file}.streams`, 'utf8'), '{"streams":2,"messages":2}');
  assert.equal(readdirSync(user.folder), ['backup', 'backup.bookmark', 'backup.streams']);
});

Actions('the names of a restore are still known after their set has grown', async () => {
  const [set, names] = [new NameSet(), Array.from({ length: 1_500 }, (_, i) => `s/${i}`)];
  assert.ok(names.every((name) => set.add(name)));
  assert.ok(names.every((name) => set.has(name) && !set.add(name) && !set.has(`${name}.`)));
});

Actions.run();
