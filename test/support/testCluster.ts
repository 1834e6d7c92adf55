/** Starts clusters in this process (testing/cluster.ts), on ports that no other test takes while a node is down. */
import { TestCluster, type TestClusterOptions } from '../../testing/cluster.ts';
import { freePort } from './ports.ts';

export async function aTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const httpPorts = await Promise.all(Array.from({ length: options.nodes ?? 3 }, freePort));
  return TestCluster.start({ httpPorts, ...options });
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
