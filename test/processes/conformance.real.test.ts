/** The protocol's own conformance suite, at a real node. conformance.soak.test.ts runs it while leadership moves. */
import { suite } from 'uvu';
import { withRunningCluster } from '../support/realCluster.ts';
import { assertConforms, env } from './conformance.ts';

const Protocol = suite('the Durable Streams protocol');

Protocol('a follower passes the conformance suite', () =>
  withRunningCluster({ env }, (cluster) => assertConforms(cluster, cluster.node(1).port)),
);

Protocol.run();
