/** A command exits with 0 only when the cluster is in the state that was asked for, and otherwise says what is wrong. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import * as assert from 'uvu/assert';
import type { ClusterNode } from '../../actors/status.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { anHttpWorld, httpSuite, inWorld } from '../support/httpWorld.ts';
import { redirecting, withServer } from '../support/loopbackServer.ts';
import { behindProxy, type Intercept } from './proxy.ts';
import { type Ran, run } from './running.ts';

const Success = httpSuite('exit codes of the commands for operators');

const keepWeek = ['retention', '--days', '7', '--yes'];
const week = { bytes: 0, seconds: 7 * 86_400 };

function assertExit({ code, out, err }: Ran, expected: number, words: RegExp | string): void {
  assert.is(code, expected, out + err);
  assert.match(out + err, words, out + err);
}

const reader = makeToken('reader', ['read']);
const writer = makeToken('writer', ['write']);
Success(
  'a missing, wrong or too weak token is a failure that names the token',
  { tokens: tokensIn(`${reader.line}\n${writer.line}\n`), tokenFor: 'all' },
  async ({ url, node }) => {
    const by = (API_TOKEN: string, words: readonly string[]) => run([url], words, { env: { API_TOKEN } });
    assertExit(await run([url], ['status']), 1, /leads\n.*needs a token\. Set API_TOKEN/);
    assertExit(await by('wrong', ['status', '--json']), 1, 'does not know this token');
    assertExit(await by(writer.token, ['status']), 1, 'this needs read or admin');
    assertExit(await by('wrong', ['incidents']), 1, 'does not know this token');
    assertExit(await by(writer.token, keepWeek), 1, 'this needs read or admin');
    assertExit(await by(reader.token, keepWeek), 1, 'Nothing was changed: this needs admin');
    assertExit(await by(reader.token, ['status']), 0, 'log format');
    assert.equal(node.orders, []);
  },
);

Success('an answer that is not from a node is never a result', async (world) => {
  const isChange = ({ method }: IncomingMessage): boolean => method === 'PATCH';
  const cases: readonly (readonly [Intercept, readonly string[], number, string])[] = [
    [(req, res) => isChange(req) && res.writeHead(303, { Location: '/cluster' }).end(), keepWeek, 1, 'redirects to'],
    [(req, res) => isChange(req) && res.writeHead(301, { Location: '/health' }).end(), keepWeek, 1, 'redirects to'],
    [(req, res) => isChange(req) && res.end('{}'), keepWeek, 4, 'is not a distributed-log node'],
    [(req, res) => isChange(req) && res.writeHead(405).end('<html>'), ['trim', '9', '--yes'], 1, 'answers 405'],
    [(req, res) => isChange(req) && res.writeHead(502).end('<html>'), ['trim', '9', '--yes'], 4, 'answers 502'],
    [
      (req, res) => req.url !== '/health' && res.end('<html>'),
      ['incidents', '--json'],
      1,
      'is not a distributed-log node',
    ],
    [(req, res) => req.url !== '/health' && res.writeHead(404).end('<html>'), ['status'], 1, 'answers 404'],
  ];
  for (const [answers, words, code, said] of cases)
    await behindProxy(world.url, answers, async (url) => assertExit(await run([url], words), code, said));
  assert.equal(world.node.orders, []);
});

Success('a redirect to the same call at another address is followed, but without the token', async (world) => {
  const { revision } = world.node.cluster();
  await withServer(redirecting(301, world.url), async (url) => assertExit(await run([url], keepWeek), 0, '7 days'));
  assert.equal(world.node.orders, [{ revision, change: { keep: week } }]);
  await inWorld(
    (guarded) =>
      withServer(redirecting(301, guarded.url), async (url) => {
        assertExit(await run([url], keepWeek, { env: { API_TOKEN: 'secret' } }), 1, `redirected to ${guarded.url}`);
      }),
    { apiToken: 'secret' },
  )();
});

Success(
  'a state that only a follower shows, or that is not committed, does not count as done',
  async ({ url, node }) => {
    const voters = ['voters', '1', '--yes'];
    node.orderOutcome = { kind: 'refused', code: 'CLUSTER_CHANGED', reason: 'somebody has changed the cluster' };
    node.clusterPatch = { keep: week };
    node.statusPatch = { leaderId: 3 };
    for (const words of [keepWeek, voters]) assertExit(await run([url], words), 1, 'somebody has changed');
    assertExit(await run([url], ['status']), 0, 'as seen by node 1');
    node.statusPatch = {};
    assertExit(await run([url], keepWeek), 0, 'Retention is set');
    node.clusterPatch = { keep: week, isChanging: true };
    node.orderOutcome = { kind: 'unknown' };
    assertExit(await run([url], keepWeek), 4, 'may or may not take effect');
  },
);

Success('addresses of two different logs are refused', async ({ url, node }) => {
  const other = await anHttpWorld();
  try {
    for (const words of [keepWeek, ['status']]) assertExit(await run([url, other.url], words), 1, 'different logs');
    assert.equal([node.orders, other.node.orders], [[], []]);
  } finally {
    await other.stop();
  }
});

Success('a change waits for an election', async (world) => {
  world.node.statusPatch = { leaderId: null };
  let asked = 0;
  const elect = (): void => {
    if (++asked === 3) world.node.statusPatch = {};
  };
  await behindProxy(world.url, elect, async (url) => assertExit(await run([url], keepWeek), 0, '7 days'));
});

Success('Ctrl-D at the prompt means no', async ({ url, node }) => {
  node.fill(Array(10).fill('x'));
  assertExit(await run([url], ['trim', '9'], { isTTY: true }), 1, 'Continue? (y/n) Nothing was changed.');
  assert.equal(node.orders, []);
  assertExit(await run([url], ['trim', '9'], { isTTY: true, input: 'y\n' }), 0, 'begins with message 9');
});

Success(
  'retention says which limit it removes, and status shows the limits and the first id',
  async ({ url, node }) => {
    node.orderOutcome = { kind: 'done', revision: 7 };
    node.clusterPatch = { firstId: 42, keep: { bytes: 1e9, seconds: 30 * 86_400 } };
    assertExit(await run([url], ['status']), 0, '\nfirst id 42, age limit 30 days, size limit 1 GB\n');
    const byAge = await run([url], keepWeek);
    assertExit(byAge, 0, /The size limit of 1 GB will be removed\. To keep it: .* retention --days 7 --gb 1\n/);
    assert.is(byAge.out, 'Retention is set: age limit 7 days, no size limit.\n');
    assertExit(
      await run([url], ['retention', '--gb', '2', '--yes']),
      0,
      /age limit of 30 days will be removed.* --days 30 --gb 2\n/,
    );
    assertExit(
      await run([url], ['retention', '--all', '--yes']),
      0,
      /30 days will be removed\.\nThe size limit of 1 GB will be removed\.\n/,
    );
    assert.not.match((await run([url], ['retention', '--days', '7', '--gb', '1', '--yes'])).err, 'will be removed');
  },
);

Success('bench does not count failed round trips', async (world) => {
  let asked = 0;
  const failLater = (req: IncomingMessage, res: ServerResponse): unknown =>
    req.url === '/health' && ++asked > 1 && res.writeHead(502).end();
  await behindProxy(world.url, failLater, async (url) => assertExit(await run([url], ['bench']), 1, 'answers 502'));
});

Success('status does not call a cluster complete that has not been formed', async ({ url, node }) => {
  const gone = `http://127.0.0.1:${await freePort()}`;
  const [one] = node.cluster().nodes as [ClusterNode];
  node.statusPatch = { leaderId: null, clusterId: null };
  node.clusterPatch = { nodes: [{ ...one, role: 'copies' }] };
  assertExit(await run([url, gone], ['status']), 3, /Restart the nodes that are down.*\nNOT_FORMED/);
});

Success.run();
