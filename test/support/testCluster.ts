/** Starts clusters in this process (testing/cluster.ts), on ports that no other test takes while a node is down. */
import { TestCluster, type TestClusterOptions } from '../../testing/cluster.ts';
import { freePort } from '../../tools/harness/ports.ts';

/** For a test that writes 1 MiB or more at once. The others get small segments, which take less time to allocate and copy. */
export const largeWrites: TestClusterOptions = { node: { segmentBytes: 16 * 1024 * 1024 } };

export async function aTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const httpPorts = await Promise.all(Array.from({ length: options.nodes ?? 3 }, freePort));
  return TestCluster.start({ httpPorts, ...options, node: { segmentBytes: 1024 * 1024, ...options.node } });
}

/** Runs `use` with a new cluster, and always closes it afterwards. */
export async function withTestCluster(
  options: TestClusterOptions,
  use: (cluster: TestCluster) => Promise<void>,
): Promise<void> {
  const cluster = await aTestCluster(options);
  try {
    await use(cluster);
  } finally {
    await cluster.close();
  }
}
