/** When a node says that the log needs `upgrade`. test/command/releases.real.test.ts checks this with real nodes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterNode, ClusterStatus } from '../../../actors/status.ts';
import { awaitsUpgrade } from '../../../diagnosis/cluster/oldFormat.ts';
import { aCluster } from '../../support/fakeFeed.ts';

const self = 8001;

/** Unless the changes say otherwise, a node of 0.14.0 that has caught up follows a leader of 0.13.0. */
const clusterOf = (
  agreed: number,
  leader: Partial<ClusterNode> = {},
  own: Partial<ClusterNode> = {},
): ClusterStatus => ({
  ...aCluster,
  format: { agreed, known: 10 },
  nodes: aCluster.nodes.map((node) =>
    node.isLeader ? { ...node, release: '0.13.0', ...leader } : { ...node, release: '0.14.0', ...own },
  ),
});

const Upgrade = suite('the wait for an upgrade');

Upgrade('is reported below the floor, under a leader of an earlier release', () => {
  assert.ok(awaitsUpgrade(clusterOf(9), self, 0));
  assert.ok(awaitsUpgrade(clusterOf(1), self, 150));
  assert.not(awaitsUpgrade(clusterOf(10), self, 0));
});

Upgrade('is not reported if the leader raises the log by itself', () => {
  for (const release of ['0.14.0', '0.100.0']) assert.not(awaitsUpgrade(clusterOf(9, { release }), self, 0), release);
  for (const format of [1, 2]) assert.not(awaitsUpgrade(clusterOf(format), self, 0), 'the cluster is new');
});

Upgrade('is not reported without a leader, or while the raise may be on its way', () => {
  assert.not(awaitsUpgrade(clusterOf(9, { isLeader: false }), self, 0));
  assert.not(awaitsUpgrade({ ...clusterOf(9), isChanging: true }, self, 0));
  assert.not(awaitsUpgrade(clusterOf(9, {}, { missing: 50_000 }), self, 0));
});

Upgrade.run();
