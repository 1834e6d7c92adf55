/** In the states of docs/operations.md, `status` and `/health` name the cause, and the step that they suggest works. */

import { renameSync, rmSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { newestFormat } from '../../protocol/formats/logFormats.ts';
import { run } from '../command/running.ts';
import { inProcess, withRunningInProcess } from '../support/inProcessCluster.ts';
import { commandIn, healthSays, hearsAll, problemsAt, statusSays, succeeds, urlsOf } from '../support/operator.ts';
import type { RealNode } from '../support/realCluster.ts';
import { agreedFormat } from '../support/upgrade.ts';

const Runbook = suite('the runbook');

async function restart(node: RealNode, meanwhile: () => void = () => {}): Promise<void> {
  await node.kill();
  meanwhile();
  node.start();
}
const restartEmpty = (node: RealNode): Promise<void> =>
  restart(node, () => rmSync(node.dataDir, { recursive: true, force: true }));

Runbook('leads from one lost disk to voters, and from two to a rescue and back to three voters', async () => {
  await withRunningInProcess({}, async (cluster) => {
    const { nodes } = cluster;
    const [one, two, three] = nodes as [RealNode, RealNode, RealNode];
    for (const text of ['a', 'b', 'c']) await one.post(text);

    await cluster.kill(2);
    await statusSays(nodes, /no connection to node 2\. .*start the node with an empty one/);
    await healthSays(one, 'VOTER_DOWN', /node 2/);
    await restartEmpty(two);
    const replace = commandIn((await statusSays(nodes, /voters 1,2,3 --new-disk 2\n$/)).err);
    const forgotten = await run(urlsOf(nodes), ['voters', '1,2,3', '--yes']);
    assert.equal([forgotten.code, /add --new-disk 2/.test(forgotten.err)], [1, true], forgotten.err);
    for (const _ of ['changes it', 'finds it done']) await succeeds(nodes, [...replace, '--yes']);
    await statusSays(nodes, /^$/);

    await Promise.all([two.kill(), three.kill()]);
    renameSync(three.dataDir, `${three.dataDir}.old`);
    await Promise.all([two, three].map(restartEmpty));
    const lost = await statusSays(
      nodes,
      /folder of nodes 2 and 3 is not the one it joined the cluster with.*stop node 1 .* rescue FOLDER/,
    );
    assert.is(lost.code, 3);
    const hints = await Promise.all(
      nodes.map((node) => healthSays(node, 'NO_MAJORITY', /stop node 1 .* rescue FOLDER/)),
    );
    for (const text of [lost.err, ...hints]) assert.not.match(text, /distributed-log voters|replicates the log/);

    await one.kill('SIGTERM');
    const { PEERS = '', CLUSTER_SECRET = '' } = one.env;
    const rescued = await run(urlsOf(nodes), ['rescue', one.dataDir, '--last-id', '3'], {
      env: { PEERS, CLUSTER_SECRET },
    });
    assert.is(rescued.code, 0, rescued.err);
    for (const { id, peerPort } of [two, three])
      assert.match(rescued.err, `Asked node ${id} at 127.0.0.1:${peerPort}: it runs with another data folder`);
    one.start();

    // Node 2 was emptied before the rescue, and the old disk of node 3 turns up again. Both are refused.
    await restart(three, () => {
      rmSync(three.dataDir, { recursive: true });
      renameSync(`${three.dataDir}.old`, three.dataDir);
    });
    for (const node of [two, three]) {
      await healthSays(node, 'LEFT_BEHIND', /rescued without this node.*empty/);
      assert.equal(
        (await problemsAt(node)).map(({ code }) => code),
        ['LEFT_BEHIND'],
      );
    }
    assert.match(String((await two.call('/messages')).json.detail), 'rescued without this node');
    const refused = await statusSays(nodes, /LEFT_BEHIND: \[node 1\] .*without nodes 2 and 3/);
    assert.match(refused.out, /^ +2 .*refused after a rescue\n +3 .*refused after a rescue$/m);
    assert.not.match((await statusSays([two, three], /LEFT_BEHIND/)).err, /rescue FOLDER|voters/);

    await Promise.all([two, three].map(restartEmpty));
    await statusSays(nodes, /^NOT_A_VOTER: \[nodes 2 and 3\] .*voters LIST.*\n$/);
    await hearsAll(one);
    await succeeds(nodes, ['voters', '1,2,3', '--yes']);
    await statusSays(nodes, /^$/);

    // The ids now have a gap of a billion, and then a trimmed start.
    await one.post('d');
    await succeeds([one], ['bench']);
    assert.is((await succeeds(nodes, ['trim', '500', '--yes', '--json'])).out, '{"first_id":1000000000}\n');
    await succeeds([one], ['bench']);
  });
});

Runbook('tells a split network, a wrong secret and a foreign folder from lost nodes', async () => {
  await withRunningInProcess({ cables: true }, async (cluster) => {
    const { nodes } = cluster;
    const [one, two] = nodes as [RealNode, RealNode, RealNode];
    cluster.cut(1);
    await healthSays(one, 'NO_MAJORITY', /repair the network/);
    const split = await statusSays(nodes, /no connection to node 1, although it is not down/);
    assert.equal([split.code, /rescue|empty/.test(split.err)], [0, false], split.err);
    cluster.cut(2);
    const apart = await statusSays(nodes, /There is no leader.*\n.*although .* not down/);
    assert.equal([apart.code, /rescue|empty/.test(apart.err)], [3, false], apart.err);
    cluster.heal();
    await statusSays(nodes, /^$/);

    const { CLUSTER_SECRET, DATA_DIR } = two.env;
    await restart(two, () => Object.assign(two.env, { CLUSTER_SECRET: 'another-secret-of-this-test-run' }));
    assert.not.match(await healthSays(two, 'WRONG_SECRET', /nodes 1 and 3/), 'rescue');
    await statusSays(nodes, /^(?:WRONG_SECRET: .*\n)+$/);

    await withRunningInProcess({}, async (other) => {
      await other.stop();
      await restart(two, () => Object.assign(two.env, { CLUSTER_SECRET, DATA_DIR: other.node(2).dataDir }));
      await healthSays(one, 'CONFIG_MISMATCH', /node 2 have data folders of different clusters/);
      assert.is((await statusSays(nodes, /^(?:CONFIG_MISMATCH: .*\n)+$/)).code, 0);
      await restart(two, () => Object.assign(two.env, { DATA_DIR }));
    });
    await statusSays(nodes, /^$/);
  });
});

Runbook('goes on working with the old addresses after a move to new machines', async () => {
  await withRunningInProcess({ nodes: 1 }, async (cluster) => {
    const old = cluster.node(1);
    await old.post('a');
    await old.post('b');
    const next = inProcess(cluster, await cluster.join(2));
    next.start();
    await healthSays(next, 'NOT_A_VOTER', /It replicates the log/);
    await hearsAll(old, 2);
    for (const _ of ['changes it', 'finds it done']) await succeeds([old], ['voters', '2', '--yes']);
    await cluster.leads(2);
    for (const words of [['retention', '--days', '7', '--yes'], ['trim', '2', '--yes'], ['upgrade'], ['incidents']])
      await succeeds([old], words);
    const { first_id, keep } = (await next.call('/cluster')).json;
    assert.equal([first_id, keep], [2, { bytes: 0, seconds: 7 * 86_400 }]);
    assert.match((await succeeds([old], ['status'])).out, /^ +2 +leads +up/m);
    await old.kill();
    await statusSays([old, next], /^No voter is down, but no node answers at .* if its node was removed\.\n$/);
  });
});

Runbook('says how to start again when a majority has lost a log that was kept in memory', async () => {
  await withRunningInProcess({ env: { MEMORY: '1' } }, async (cluster) => {
    const { nodes } = cluster;
    await cluster.node(1).post('a');
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    cluster.start(2, 3);
    assert.is((await statusSays(nodes, /\[nodes 2 and 3\] .*in memory.*stop all nodes, then start them/)).code, 3);
    for (const id of [2, 3]) assert.is((await cluster.node(id).post('first again?', { timeoutMs: 50 })).status, 503);
    await Promise.all(nodes.map((node) => node.kill()));
    cluster.start();
    await cluster.ready();
    assert.is((await cluster.node(1).post('anew')).json.id, 1);
    assert.is(await agreedFormat(cluster.node(1)), newestFormat);
  });
});

Runbook('needs no step when a single node that keeps its log in memory restarts', async () => {
  await withRunningInProcess({ nodes: 1, env: { MEMORY: '1' } }, async (cluster) => {
    for (const text of ['first', 'second', 'third']) {
      assert.is((await cluster.node(1).post(text)).json.id, 1);
      await cluster.kill(1);
      cluster.start();
      await cluster.ready();
    }
  });
});

Runbook.run();
