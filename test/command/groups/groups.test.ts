/** The commands for consumer groups. process.slow.test.ts has `read --group` with real pipes. */
import * as assert from 'uvu/assert';
import type { GroupStatus } from '../../../client/node.ts';
import type { Lease } from '../../../client/wire.ts';
import { slow } from '../../support/seeds.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { advanceUntil } from '../localNode.ts';
import { behindProxy } from '../proxy.ts';
import { Call, run } from '../running.ts';
import { type User, userSuite } from '../user.ts';

const Groups = userSuite('commands for consumer groups');

const look = ({ node }: User): Promise<GroupStatus> => node.json('GET', '/v1/groups/jobs');

async function aGroup({ node }: User, values: readonly string[], settings = {}): Promise<void> {
  await node.call('PUT', '/v1/stream/jobs', values);
  await node.call('PUT', '/v1/groups/jobs', { streams: 'jobs', backoff_ms: 0, ...settings });
}

Groups('status names a group that makes no progress, and still succeeds', async (user) => {
  await aGroup(user, ['a']);
  assert.is((await user.exits(0, 'status')).err, '');
  await user.node.cluster.advance(31_000);
  assert.match(
    (await user.exits(0, 'status')).err,
    /group jobs makes no progress: its lag is 1, .* is \d+ \w+ old. No worker/,
  );
});

Groups('status speaks of jobs if a queue makes no progress', async (user) => {
  await user.exits(0, 'jobs mail --add 1');
  await user.exits(0, 'status');
  await user.node.cluster.advance(31_000);
  assert.match(
    (await user.exits(0, 'status')).err,
    /^The queue mail makes no progress: it has 1 job to run, and the oldest has waited \d+ \w+. No worker is taking its jobs/,
  );
});

Groups(
  'group creates, changes and deletes a group, and groups, retention and the metrics show its lag',
  async (user) => {
    assert.match(
      (await user.exits(1, 'group billing --tries 2')).err,
      /There is no group billing. To create it, add --streams/,
    );
    await user.node.call('PUT', '/v1/stream/orders/old', [1]);
    await user.exits(0, 'group billing --streams orders/* --from now --lease-ms 600000 --tries 2');
    const changed = await user.exits(0, 'group billing --streams orders/* --backoff-ms 0 --from start --json');
    assert.equal(JSON.parse(changed.out), {
      group: 'billing',
      streams: 'orders/*',
      lease_ms: 600_000,
      backoff_ms: 0,
      tries: 2,
      max_backoff_ms: 600_000,
      paused: false,
    });
    assert.match(changed.err, /--from does not move it/);
    assert.match((await user.exits(1, 'group billing --streams other')).err, /reads other streams/);

    await user.node.call('PUT', '/v1/stream/orders/1', [1, 2, 3]);
    const claim = () => user.node.json<Lease>('POST', '/v1/groups/billing/claim', { worker: 'w1' });
    for (let i = 0; i < 3; i++)
      await user.node.call('POST', '/v1/groups/billing/fail', {
        receipt: (await claim()).messages[0]?.receipt,
        error: 'no\x1bgood',
      });
    await claim();
    const table =
      'group    streams   lag  leased  backing off  dead\nbilling  orders/*    2       1            0     1\n';
    assert.is((await user.exits(0, 'groups')).out, table);
    assert.is(
      (await user.exits(0, 'groups billing')).out,
      `${table}
A lease lasts 600000 ms, and the first back-off 0 ms. After 2 failures, a message goes to dead/billing.

stream    lag  failures  worker  last error
orders/1    2         1  w1      no\\x1bgood
`,
    );
    assert.equal(String(await user.call('GET', '/metrics', { Accept: 'text/plain' })).match(/^dlog_group_.*/gm), [
      'dlog_group_handled_total{group="billing"} 1',
      'dlog_group_stalled_age_seconds{group="billing"} 0',
      'dlog_group_lag{group="billing"} 2',
      'dlog_group_leases{group="billing"} 1',
      'dlog_group_dead_letters{group="billing"} 1',
      ...['replaying', 'backoffs', 'stuck_streams', 'paused', 'paused_streams', 'limited', 'rate_used', 'tenants'].map(
        (name) => `dlog_group_${name}{group="billing"} 0`,
      ),
    ]);
    // A node's response to a claim that finds nothing has no Lamport-Time, which the client must accept.
    const idle = await user.exits(0, 'read --group billing');
    assert.is(idle.out, '');
    assert.match(idle.err, /More messages wait for a lease or a back-off to end/);
    assert.match((await user.exits(2, 'retention --days 7')).err, /have not handled them: billing \(lag 2\)\n/);

    assert.is((await user.exits(0, 'group billing --delete --yes')).out, 'The group billing is deleted.\n');
    assert.is((await user.exits(0, 'group billing --delete --yes')).out, 'There is no group billing.\n');
    assert.match((await user.exits(1, 'read --group billing')).err, /There is no group billing. To create it/);
  },
);

Groups('group pauses, ends a back-off, and replays or discards the letters that groups --dead lists', async (user) => {
  const outOf = async (line: string) => (await user.succeeds(line)).out;
  const failNext = async (fields: object) => {
    const { messages } = await user.node.json<Lease>('POST', '/v1/groups/jobs/claim', { worker: 'w1' });
    await user.node.call('POST', '/v1/groups/jobs/fail', { receipt: messages[0]?.receipt, error: 'no', ...fields });
  };
  await aGroup(user, ['a', 'b', 'c']);
  assert.is(JSON.parse(await outOf('group jobs --max-backoff-ms 5 --json')).max_backoff_ms, 5);
  for (const fields of [{ permanent: true }, { permanent: true }, { retry_after_ms: 600_000 }]) await failNext(fields);
  assert.is(await outOf('group jobs --pause'), 'The group jobs is paused.\n');
  await user.succeeds('group jobs --pause --stream jobs');
  assert.match(await outOf('groups jobs'), /\njobs \(paused\) .*\njobs is paused.\njobs backs off until 2\S+Z.\n/s);
  for (const action of ['--resume', '--resume --stream jobs', '--retry --stream jobs'])
    await user.succeeds(`group jobs ${action}`);
  assert.is(await outOf('read --group jobs'), 'c\n');

  assert.is(await outOf('groups jobs --dead --json'), `${await user.call('GET', '/v1/groups/jobs/dead')}`);
  const [, letter] =
    /^letter +stream +error\n(\w+) +jobs +no\n\w+ +jobs +no\n$/.exec(await outOf('groups jobs --dead')) ?? [];
  assert.is(await outOf(`group jobs --discard --letter ${letter}`), 'Discarded 1 dead letter.\n');
  await user.fails(`group jobs --replay --letter ${letter}`, /is not a dead letter that can be replayed/);
  assert.is(await outOf('group jobs --replay --json'), '{"group":"jobs","letters":1}\n');
  assert.is(await outOf('read --group jobs'), 'b\n');
  await user.fails('group other --pause', /^There is no group other/);
});

Groups('group --clean deletes finished letters, up to the oldest that any group needs', async (user) => {
  const outOf = async (line: string) => (await user.succeeds(line)).out;
  const clean = async () => JSON.parse(await outOf('group jobs --clean --json'));
  const heldBy = (needed_by: string, left: number, truncated: boolean) => ({
    group: 'jobs',
    truncated,
    left,
    needed_by,
  });
  await aGroup(user, ['a', 'b', 'c', 'd']);
  assert.is(await outOf('group jobs --clean'), 'dead/jobs has no letters.\n');
  for (let i = 0; i < 4; i++) {
    const { messages } = await user.node.json<Lease>('POST', '/v1/groups/jobs/claim', { worker: 'w1' });
    await user.node.call('POST', '/v1/groups/jobs/fail', {
      receipt: messages[0]?.receipt,
      error: 'no',
      permanent: true,
    });
  }
  const [a, b, c, d] = (await outOf('groups jobs --dead')).match(/^\d\w+/gm) ?? [];
  await user.succeeds('group watcher --streams dead/jobs');
  const { err } = await user.succeeds(`group jobs --discard --letter ${a}`);
  assert.match(err, /^dead\/jobs still holds 1 discarded or replayed letter\..* group jobs --clean\n$/);
  await user.succeeds(`group jobs --replay --letter ${b}`);
  await user.succeeds(`group jobs --discard --letter ${d}`);

  assert.equal(await clean(), heldBy('watcher', 4, false));
  await user.succeeds('read --group watcher');
  assert.equal(await clean(), heldBy('jobs', 3, true));
  assert.is(await outOf('read --group jobs'), 'b\n');
  assert.match(
    await outOf('group jobs --clean'),
    /^Truncated dead\/jobs, which has 2 letters left.\nThe oldest is open/,
  );
  await user.succeeds(`group jobs --discard --letter ${c}`);
  assert.equal(await clean(), { group: 'jobs', truncated: true, left: 0 });
  await user.fails('group other --clean', /^There is no group other/);
  await user.exits(2, 'group jobs --clean --stream jobs');
});

Groups('invalid arguments are reported together', async (user) => {
  const faultsOf = async (line: string) => (await user.exits(2, line)).err.match(/(?<=^ {2})[^\s:]+/gm);
  assert.equal(await faultsOf('group a/b c --streams * --from end --lease-ms 999 --tries 101'), [
    'NAME',
    'c',
    '--streams',
    '--from',
    '--lease-ms',
    '--tries',
  ]);
  assert.equal(await faultsOf('group g --retry --tries 2 --letter 7'), ['--retry', '--letter', '--retry']);
  assert.equal(await faultsOf('group g --delete --stream s'), ['--stream']);
  assert.equal(await faultsOf('read --group .. --stream s --last 1'), ['--group', '--group', '--group']);
});

Groups('read --group prints values as stored, and acknowledges no more than --limit', async (user) => {
  await user.node.call('PUT', '/v1/stream/exact/json', '[12345678901234567890123,{\n  "a": 1.0},"text"]');
  await user.call('PUT', 'exact/bytes', { 'Content-Type': 'text/plain' }, 'a line\n');
  await user.node.call('PUT', '/v1/groups/exact', { streams: 'exact/*' });
  const { out } = await user.exits(0, 'read --group exact --limit 1 --json');
  assert.match(out, /^{"stream":"exact\/json","offset":"\w+","time":"[\dT:.-]+Z","value":12345678901234567890123}\n$/);
  assert.equal(await user.exits(0, 'read --group exact'), { code: 0, out: 'a line\n{"a": 1.0}\ntext\n', err: '' });
});

Groups('read --group exits with 4 if its lease ran out while it was printing', async (user) => {
  await aGroup(user, ['a', 'b', 'c']);
  const reader = new Call(user.urls, ['read', '--group', 'jobs']);
  reader.takeOutput = () =>
    advanceUntil(user.node.cluster, 'the lease to run out', async () => (await look(user)).leased === 0);
  const { code, err } = await reader.ended;
  assert.match(err, /^The lease has ended.\n\d printed messages? may be delivered again.\n$/);
  assert.equal([code, (await look(user)).lag], [4, 3]);
});

Groups('read --group --follow waits while a proxy refuses its calls', async (user) => {
  await aGroup(user, ['a']);
  let claims = 0;
  const ran = await behindProxy(
    user.node.url,
    ({ url }, res) => url?.includes('/claim') && ++claims === 1 && res.writeHead(404).end(),
    (url) => run([url], ['read', '--group', 'jobs', '--follow', '--limit', '1']),
  );
  assert.equal([ran, claims], [{ code: 0, out: 'a\n', err: '' }, 2]);
});

Groups('whatever destroys data asks first, and needs --yes without a terminal', async (user) => {
  await aGroup(user, ['a', 'b']);
  const streamLines = ['streams --delete jobs', 'streams --erase jobs', 'streams --truncate jobs --before now'];
  for (const line of ['group jobs --delete', 'group jobs --discard', ...streamLines])
    assert.match((await user.exits(2, line)).err, /(2 messages|0 dead letters).*\n.*add --yes/);
  assert.is((await look(user)).lag, 2);
  assert.match((await user.exits(2, 'group jobs --from now')).err, 'does not move an existing group');
  assert.is((await run(user.urls, ['group', 'jobs', '--delete'], { input: 'y\n', isTTY: true })).code, 0);
});

Groups('the groups of a queue or a workflow cannot be read, and that of a queue cannot be deleted', async (user) => {
  await user.succeeds('jobs mails --add 1 --id a');
  const owned = { 'mails.died': 'dead/mails', flow: 'flow/*', 'flow.tasks': 'tasks/flow/*' };
  for (const [name, streams] of Object.entries(owned)) await user.node.call('PUT', `/v1/groups/${name}`, { streams });
  for (const name of ['mails', ...Object.keys(owned)])
    await user.fails(`read --group ${name}`, /never ran. Use: .* (jobs mails --list|workflows flow)/);
  await user.fails('group mails --delete --yes', /jobs mails --delete/);
  assert.is(JSON.parse((await user.succeeds('jobs mails a --json')).out).state, 'waiting');
});

Groups('a refused token is named by the variable that holds it', async (user) => {
  await user.node.cluster.node(1).kill();
  await user.node.cluster.node(1).start({ http: { apiToken: 'secret', tokenFor: 'all' } });
  await user.node.cluster.settle();
  for (const line of ['read --group jobs', 'group jobs --delete', 'streams --delete jobs'])
    await user.fails(line, /^the node needs a token. Set API_TOKEN/);
});

Groups('an empty listing says that a token may hide something', async (user) => {
  for (const word of ['groups', 'jobs', 'streams']) {
    assert.not.match((await user.succeeds(word)).err, 'token');
    const { err } = await run(user.urls, [word], { env: { API_TOKEN: 'secret' } });
    assert.match(err, /^There are no .*\nThe listing has only what your token may read/);
  }
});

slow(Groups)('read --group keeps its lease for a reader that is slower than the lease', async (user) => {
  await aGroup(user, ['a', 'b', 'c'], { lease_ms: 1_000 });
  let renewals = 0;
  const ran = await behindProxy(
    user.node.url,
    ({ url }) => url?.includes('/renew') && renewals++,
    (url) => {
      const reader = new Call([url], ['read', '--group', 'jobs']);
      reader.takeOutput = async (text) => {
        if (text !== 'b\n') return;
        await untilTrue('more time to pass than a lease lasts', () => renewals > 3);
        const { lag, leased, behind } = await look(user);
        assert.equal([lag, leased, behind[0]?.failures], [3, 1, 0]);
      };
      return reader.ended;
    },
  );
  assert.equal([ran, (await look(user)).lag], [{ code: 0, out: 'a\nb\nc\n', err: '' }, 0]);
});

slow(Groups)('read --group --follow outlasts an outage that is longer than --timeout', async (user) => {
  await aGroup(user, []);
  const follower = new Call(user.urls, ['read', '--group', 'jobs', '--follow', '--timeout', '1']);
  const arrives = async (value: string): Promise<void> => {
    await user.node.call('POST', '/v1/stream/jobs', [value]);
    await untilTrue(`${value} to be acknowledged`, async () => (await look(user)).lag === 0);
  };
  try {
    await arrives('before');
    const { cluster } = user.node;
    await cluster.node(1).kill();
    await pause(1_500);
    await cluster.node(1).start();
    await cluster.settle();
    await arrives('after');
  } finally {
    follower.ctrlC.abort();
  }
  assert.equal(await follower.ended, { code: 130, out: 'before\nafter\n', err: '' });
});

Groups.run();
