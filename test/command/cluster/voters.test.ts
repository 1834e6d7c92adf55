/** Runs the admin commands against a node whose cluster view the test controls. */
import * as assert from 'uvu/assert';
import type { ClusterNode } from '../../../actors/status.ts';
import type { FaultyFacade } from '../../support/faultyFacade.ts';
import { httpSuite } from '../../support/httpWorld.ts';
import { untilTrue } from '../../support/waiting.ts';
import { Call, run } from '../running.ts';

const member = (id: number, more: Partial<ClusterNode> = {}): ClusterNode => ({
  id,
  disk: `disk${id}`,
  role: 'votes',
  isLeader: id === 8001,
  release: '0.14.0',
  format: 10,
  address: null,
  isUp: true,
  missing: 0,
  space: { log: 10e9, free: 40e9 },
  ...more,
});
const copying = member(8004, { role: 'copies', missing: 50_000 });
const lost = member(8003, { isUp: false, release: null, missing: null });
function become(node: FaultyFacade, nodes: readonly ClusterNode[], format = { agreed: 10, known: 10 }): void {
  node.clusterPatch = { revision: 5, format, nodes };
  node.statusPatch = { nodeId: 8001, leaderId: 8001, uptimeSeconds: 12.5 };
  node.orderOutcome ??= { kind: 'done', revision: 7 };
}

const Commands = httpSuite('commands that change the cluster');

Commands('status shows the members and suggests the next command', async ({ node, url }) => {
  become(node, [member(8001), member(8002), lost, copying]);
  const [{ code, out, err }, inJson] = await Promise.all([run([url], ['status']), run([url], ['status', '--json'])]);
  assert.is(code, 0, err);
  assert.match(out, /^8001 +http:\S+ +12 s +leads$/m);
  assert.match(
    out,
    /\n\n(node .*\n)8001 +leads +up +0\.14\.0 +0\n8002 .*\n8003 +votes +down\n8004 +copies +up +0\.14\.0 +50000\n/,
  );
  assert.match(err, /If the data folder of 8003 is gone for good: .*distributed-log voters 8001,8002,8004\n/);
  const json = JSON.parse(inJson.out) as Record<string, unknown>;
  assert.equal(Object.keys(json), ['leader_id', 'nodes', 'advice', 'cluster', 'space']);
});

Commands(
  'voters waits for the new node to catch up, then requests exactly the change that it showed',
  async ({ node, url }) => {
    become(node, [member(8001), member(8002), lost, copying]);
    const running = new Call([url], ['voters', '8001,8002,8004', '--yes']);
    await running.says(/8004 will become a voter after it has caught up \(50000 entries behind\)/);
    assert.equal(node.orders, []);
    become(node, [member(8001), member(8002), lost, { ...copying, missing: 3 }]);
    node.orderOutcome = { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'node 8004 still copies the log' };
    await untilTrue('the request', () => node.orders.length > 0);
    node.orderOutcome = { kind: 'done', revision: 9 };
    const { code, out, err } = await running.ended;
    assert.equal([code, out], [0, 'The voters are now 8001, 8002 and 8004.\n'], err);
    const voters = [{ id: 8001 }, { id: 8002 }, { id: 8004, disk: 'disk8004' }];
    assert.equal(node.orders.at(-1), { revision: 5, change: { voters } });
  },
);

Commands(
  'voters changes nothing after Ctrl-C during catch-up, without confirmation, or when refused',
  async ({ node, url }) => {
    become(node, [member(8001), member(8002), lost, copying]);
    const running = new Call([url], ['voters', '8001,8002,8004', '--yes']);
    await running.says(/Voters after the change/);
    running.ctrlC.abort();
    const [interrupted, asked, even] = await Promise.all([
      running.ended,
      run([url], ['voters', '8001,8002,8004']),
      run([url], ['voters', '8001,8002']),
    ]);
    assert.equal([interrupted.code, asked.code, even.code], [130, 2, 2]);
    assert.match(asked.err, 'add --yes');
    assert.equal(node.orders, []);
    node.orderOutcome = { kind: 'refused', code: 'CLUSTER_CHANGED', reason: 'somebody was quicker' };
    const late = await run([url], ['voters', '8001', '--yes']);
    assert.equal([late.code, /Nothing was changed: somebody was quicker/.test(late.err)], [1, true]);
    node.orderOutcome = { kind: 'unknown' };
    const unsure = await run([url], ['voters', '8001', '--yes']);
    assert.equal([unsure.code, /may or may not take effect/.test(unsure.err)], [4, true]);
  },
);

Commands('voters asks again if the current voters lag for a moment, even if it adds none', async ({ node, url }) => {
  become(node, [member(8001), member(8002), member(8003)]);
  node.orderOutcome = { kind: 'refused', code: 'CLUSTER_REFUSED', reason: 'no majority is up to date' };
  const running = new Call([url], ['voters', '8001', '--yes']);
  await untilTrue('the request', () => node.orders.length > 0);
  node.orderOutcome = { kind: 'done', revision: 9 };
  const { code, err } = await running.ended;
  assert.is(code, 0, err);
});

Commands('voters looks again if a new node is silent for a moment', async ({ node, url }) => {
  const voters = [member(8001), member(8002), lost];
  const withLearner = [...voters, { ...copying, missing: 0 }];
  // The learner is absent when the command first plans the change, and when it first checks the learner's progress.
  const views = [voters, withLearner, voters, withLearner];
  become(node, voters);
  const { fetch } = globalThis;
  globalThis.fetch = (address, init) => {
    if (`${address}` === `${url}/cluster`) become(node, views.shift() ?? withLearner);
    return fetch(address, init);
  };
  const { code, err } = await run([url], ['voters', '8001,8002,8004', '--yes']).finally(() => {
    globalThis.fetch = fetch;
  });
  assert.equal([code, views], [0, []], err);
});

Commands('upgrade explains the consequences, and upgrades only once', async ({ node, url }) => {
  const format = { agreed: 10, known: 11 };
  become(node, [member(8001, { format: 11 }), member(8002), lost], format);
  const early = await run([url], ['upgrade', '--yes']);
  assert.match(`${early.code} ${early.err}`, /^1 Nothing was changed: .*Restart node 8002 with the new release/);
  assert.equal(node.orders, []);
  const nodes = [member(8001, { format: 11 }), member(8002, { format: 11 }), lost];
  become(node, nodes, format);
  const { code, out, err } = await run([url], ['upgrade', '--yes']);
  assert.equal([code, out], [0, 'The log has format 11 now.\n'], err);
  assert.match(err, /older releases cannot join or rejoin.*\n8003 must come back with this release/);
  assert.equal(node.orders, [{ revision: 5, change: { format: 11 } }]);
  become(node, nodes, { agreed: 11, known: 11 });
  assert.is((await run([url], ['upgrade', '--json'])).out, '{"format":11}\n');
  assert.is(node.orders.length, 1);
});

Commands(
  'trim and retention say what will be deleted, ask for confirmation, and make the change',
  async ({ node, url }) => {
    become(node, [member(8001), member(8002), member(8003)]);
    const [unasked, wrong, none] = await Promise.all([
      run([url], ['trim', '100']),
      run([url], ['trim', 'all']),
      run([url], ['retention']),
    ]);
    assert.equal([unasked.code, wrong.code, none.code], [2, 2, 2]);
    assert.match(unasked.err, /^Messages 1 to 99 will be permanently deleted from all nodes\./);
    assert.equal(node.orders, []);
    assert.is((await run([url], ['trim', '100', '--yes'])).out, 'The log begins with message 100.\n');
    assert.is((await run([url], ['trim', '1', '--json'])).out, '{"first_id":1}\n', 'there is nothing to trim');
    const kept = await run([url], ['retention', '--days', '7', '--gb', '50', '--yes']);
    assert.match(kept.err, 'are older than 7 days or fall outside the newest 50 GB of the log');
    assert.not.match(kept.err, 'disk');
    const tooMuch = await run([url], ['retention', '--gb', '50', '--yes']);
    assert.match(
      tooMuch.err,
      /fill the disk of 8001, 8002, 8003 before old messages are removed.*distributed-log retention --gb 40\n/,
    );
    assert.equal(
      node.orders.map(({ change }) => change),
      [{ first_id: 100 }, { keep: { bytes: 50e9, seconds: 604_800 } }, { keep: { bytes: 50e9, seconds: 0 } }],
    );
  },
);
Commands.run();
