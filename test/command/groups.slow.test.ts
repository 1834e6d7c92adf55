/** The commands for consumer groups, against a real node. The tests share one log, and each uses names of its own. */
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { GroupStatus } from '../../client/node.ts';
import type { Lease } from '../../scripts/command/groupCalls.ts';
import { longTimeouts, pause, type RealCluster, type RealNode, untilTrue } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';
import { type Ran, Running } from './running.ts';

const Groups = suite('commands for consumer groups');
const shared = new SharedCluster(Groups, { nodes: 1, env: longTimeouts });

class User {
  readonly node: RealNode;
  readonly started: Running[] = [];

  constructor(cluster: RealCluster) {
    this.node = cluster.nodes[0] as RealNode;
  }

  start(line: string, ...more: readonly string[]): Running {
    const timeout = line.includes('--timeout') ? [] : ['--timeout', '60'];
    const running = new Running([`http://127.0.0.1:${this.node.port}`], [...line.split(' '), ...more, ...timeout]);
    this.started.push(running);
    return running;
  }
  async ends(code: number, line: string, ...more: readonly string[]): Promise<Ran> {
    const ran = await this.start(line, ...more).ended;
    assert.is(ran.code, code, `${line}: ${ran.err}`);
    return ran;
  }
  async call(method: string, path: string, body: object | string = ''): Promise<unknown> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const answer = await this.node.call(`/v1/${path}`, {
      method,
      body: text,
      headers: { 'Content-Type': 'application/json' },
    });
    assert.ok(answer.status < 300, `${method} ${path}: ${answer.body}`);
    return answer.body.length > 0 ? answer.json : undefined;
  }
  async look(name: string): Promise<GroupStatus> {
    return (await this.node.call(`/v1/groups/${name}`)).json as unknown as GroupStatus;
  }
  /** Starts a reader whose output is not read. The first message fits into the pipe, and the second does not. */
  async stall(name: string, settings = {}): Promise<Running> {
    await this.call('PUT', `stream/${name}`, large);
    await this.call('PUT', `groups/${name}`, { streams: name, backoff_ms: 0, ...settings });
    const reader = this.start(`read --group ${name}`);
    reader.child.stdout.pause();
    await untilTrue('the second message to begin', () => reader.child.stdout.readableLength > 'first\n'.length);
    return reader;
  }
}
const large = ['first', 'x'.repeat(900_000), 'last'];

const test = (name: string, run: (user: User, cluster: RealCluster) => Promise<void>): void =>
  Groups(name, () =>
    shared.use(async (cluster) => {
      const user = new User(cluster);
      await run(user, cluster).finally(() => {
        for (const { child } of user.started) child.kill('SIGKILL');
      });
    }),
  );

test('backup and restore name the groups that are not saved, even if there is no stream', async (user, { folder }) => {
  await user.call('PUT', 'groups/early', { streams: 'early/*' });
  for (const word of ['backup', 'restore'])
    assert.match((await user.ends(0, word, join(folder, 'backup'))).err, /not hold consumer groups.* again: early\n/);
  await user.call('DELETE', 'groups/early');
  assert.is((await user.ends(0, 'backup', join(folder, 'backup'))).err, '');
});

test('group creates, changes and deletes a group, and groups, keep and the metrics show its lag', async (user) => {
  assert.match(
    (await user.ends(1, 'group billing --tries 2')).err,
    /There is no group billing. To create it, add --streams/,
  );
  await user.call('PUT', 'stream/orders/old', [1]);
  await user.ends(0, 'group billing --streams orders/* --from now --lease-ms 600000 --tries 2');
  const changed = await user.ends(0, 'group billing --backoff-ms 0 --from start --json');
  assert.equal(JSON.parse(changed.out), {
    group: 'billing',
    streams: 'orders/*',
    lease_ms: 600_000,
    backoff_ms: 0,
    tries: 2,
  });
  assert.match(changed.err, /--from does not move it/);
  assert.match((await user.ends(1, 'group billing --streams other')).err, /reads other streams/);

  await user.call('PUT', 'stream/orders/1', [1, 2, 3]);
  const claim = () => user.call('POST', 'groups/billing/claim', { worker: 'w1' }) as Promise<Lease>;
  for (let i = 0; i < 3; i++)
    await user.call('POST', 'groups/billing/fail', {
      receipt: (await claim()).messages[0]?.receipt,
      error: 'no\x1bgood',
    });
  await claim();
  const table =
    'group    streams   lag  leased  backing off  dead\nbilling  orders/*    2       1            0     1\n';
  assert.is((await user.ends(0, 'groups')).out, table);
  assert.is(
    (await user.ends(0, 'groups billing')).out,
    `${table}
A lease lasts 600000 ms, and the first back-off 0 ms. After 2 failures, a message goes to dead/billing.

stream    lag  failures  worker  last error
orders/1    2         1  w1      no\\x1bgood
`,
  );
  assert.equal(
    String((await user.node.call('/metrics', { headers: { Accept: 'text/plain' } })).body).match(/^dlog_group_.*/gm),
    [
      'dlog_group_lag{group="billing"} 2',
      'dlog_group_leases{group="billing"} 1',
      'dlog_group_dead_letters{group="billing"} 1',
    ],
  );
  const idle = await user.ends(0, 'read --group billing');
  assert.is(idle.out, '');
  assert.match(idle.err, /More messages wait for a lease or a back-off to end/);
  assert.match((await user.ends(2, 'keep --days 7')).err, /have not handled them: billing \(lag 2\)\n/);

  assert.is((await user.ends(0, 'group billing --delete')).out, 'The group billing is deleted.\n');
  assert.is((await user.ends(0, 'group billing --delete')).out, 'There is no group billing.\n');
  assert.match((await user.ends(1, 'read --group billing')).err, /There is no group billing. To create it/);
});

test('invalid arguments are reported together', async (user) => {
  const faultsOf = async (line: string) => (await user.ends(2, line)).err.match(/(?<=^ {2})[^\s:]+/gm);
  assert.equal(await faultsOf('group a/b c --streams * --from end --lease-ms 999 --tries 1'), [
    'NAME',
    'c',
    '--streams',
    '--from',
    '--lease-ms',
    '--tries',
  ]);
  assert.equal(await faultsOf('read --group .. --stream s --last 1'), ['--group', '--group', '--group']);
});

test('read --group prints values as stored, acknowledges no more than --limit, and follows across a restart', async (user, cluster) => {
  await user.call('PUT', 'stream/exact/json', '[12345678901234567890123,{\n  "a": 1.0},"text"]');
  await user.node.call('/v1/stream/exact/bytes', {
    method: 'PUT',
    body: 'a line\n',
    headers: { 'Content-Type': 'text/plain' },
  });
  await user.call('PUT', 'groups/exact', { streams: 'exact/*' });
  const { out } = await user.ends(0, 'read --group exact --limit 1 --json');
  assert.match(out, /^{"stream":"exact\/json","offset":"\w+","value":12345678901234567890123}\n$/);
  assert.equal(await user.ends(0, 'read --group exact'), { code: 0, out: 'a line\n{"a": 1.0}\ntext\n', err: '' });

  const follower = user.start('read --group exact --follow --timeout 1');
  const arrives = async (value: string): Promise<void> => {
    await user.call('POST', 'stream/exact/json', [value]);
    await untilTrue(`${value} to be acknowledged`, async () => (await user.look('exact')).lag === 0, 60_000);
  };
  await arrives('before');
  await user.node.kill('SIGKILL');
  await pause(1_500); // Longer than --timeout.
  user.node.start();
  await cluster.ready();
  await arrives('after');
  follower.child.kill('SIGINT');
  assert.equal(await follower.ended, { code: 130, out: 'before\nafter\n', err: '' });
});

test('read --group keeps its lease for a reader that is slower than the lease', async (user) => {
  const reader = await user.stall('slow', { lease_ms: 3_000 });
  await pause(3_500);
  const { lag, leased, behind } = await user.look('slow');
  assert.equal([lag, leased, behind[0]?.failures], [3, 1, 0]);
  reader.child.stdout.resume();
  const { code, out, err } = await reader.ended;
  assert.equal([code, err, out === `${large.join('\n')}\n`, (await user.look('slow')).lag], [0, '', true, 0]);
});

test('read --group acknowledges only what it has written before the pipe closes, or before Ctrl-C', async (user) => {
  const closed = await user.stall('closed');
  closed.child.stdout.destroy();
  assert.is((await closed.ended).code, 141, closed.err);
  const stopped = await user.stall('stopped');
  stopped.child.kill('SIGINT');
  await untilTrue('the lease to be given back', async () => (await user.look('stopped')).leased === 0);
  stopped.child.stdout.resume();
  assert.is((await stopped.ended).code, 130);
  for (const stream of ['closed', 'stopped'])
    assert.equal((await user.look(stream)).behind, [{ stream, lag: 2, worker: null, failures: 0 }]);
});

test('read --group exits with 4 if its lease ran out while it was suspended', async (user) => {
  const reader = await user.stall('late', { lease_ms: 1_000 });
  reader.child.kill('SIGSTOP');
  await untilTrue('the lease to run out', async () => (await user.look('late')).leased === 0);
  reader.child.kill('SIGCONT');
  reader.child.stdout.resume();
  const { code, err } = await reader.ended;
  assert.match(err, /^The lease has ended.\n\d printed messages? may be delivered again.\n$/);
  assert.equal([code, (await user.look('late')).lag], [4, 3]);
});

Groups.run();
