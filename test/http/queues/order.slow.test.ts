/** Waiting jobs run in the order in which they became ready, however the leader has got its table (R128). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isImageName } from '../../../actors/store/image/imageFile.ts';
import { streamSizes } from '../../../database/schema/limits.ts';
import type { TestCluster } from '../../../testing/cluster.ts';
import { trimAll } from '../../support/nodeCalls.ts';
import { withTestCluster } from '../../support/testCluster.ts';
import { QueueCalls } from './queueCalls.ts';
import { addWaitingJobs, readyOrder, runAll } from './waitingJobs.ts';

const Order = suite('the order of waiting jobs');

async function trim(cluster: TestCluster): Promise<void> {
  await trimAll(cluster.leader);
  await cluster.advance(2_000);
}

/** The leader stops, loses the files that `isLost` names, and leads again. */
async function restart(cluster: TestCluster, isLost: (name: string) => boolean): Promise<void> {
  const { leader } = cluster;
  await leader.stop();
  leader.files = new Map([...leader.files].filter(([name]) => !isLost(name)));
  await leader.start();
  await cluster.settle();
  assert.is(cluster.leader, leader);
}

async function startFromCheckpoint(cluster: TestCluster): Promise<void> {
  await trim(cluster);
  await restart(cluster, isImageName);
}

async function startFromImage(cluster: TestCluster): Promise<void> {
  await startFromCheckpoint(cluster);
  await new QueueCalls(cluster.leader, 'other').fill(300);
  await cluster.advance(5_000);
  assert.ok([...cluster.leader.files.keys()].some(isImageName));
  await restart(cluster, () => false);
}

async function startEmpty(cluster: TestCluster): Promise<void> {
  await trim(cluster);
  await restart(cluster, () => true);
}

const events = [
  ['a trim', 1, trim],
  ['a start from a checkpoint', 1, startFromCheckpoint],
  ['a start from a checkpoint, and then from an image', 1, startFromImage],
  ['an emptied node has copied a trimmed log, and leads', 3, startEmpty],
] as const;

for (const [event, nodes, happen] of events)
  for (const readyStreams of [2, streamSizes.readyStreams])
    Order(`stays after ${event}, if the queue tracks ${readyStreams} jobs`, () =>
      withTestCluster(
        { nodes, node: { autoVote: true, streamSizes: { ...streamSizes, readyStreams, imageGapBytes: 1 } } },
        async (cluster) => {
          await addWaitingJobs(cluster);
          await happen(cluster);
          const order = await runAll(new QueueCalls(cluster.leader, 'q'));
          // A replay is always tracked, so it can overtake a backlog.
          const isOrdered = (id: unknown): boolean => readyStreams > 2 || id !== 'replayed';
          assert.equal(order.filter(isOrdered), readyOrder.filter(isOrdered));
        },
      ),
    );

Order.run();
