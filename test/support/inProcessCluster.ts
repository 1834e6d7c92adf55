/**
 * A `RealCluster` whose nodes run in this process, for tests of what an operator does.
 *
 * Unlike a `TestCluster`, its nodes are assembled from environment variables, and have real data directories and peer sockets.
 * Their clocks stall with the process, so a busy machine causes no election. `kill` is always a graceful stop.
 */
import { dirname } from 'node:path';
import { Writable } from 'node:stream';
import { readConfig, serve } from '../../server/index.ts';
import { createLogger } from '../../server/logging/logger.ts';
import { readTextFile } from '../../server/textFile.ts';
import { TestClock } from '../../testing/testClock.ts';
import { type ClusterOptions, type NodeEnd, type RealCluster, RealNode, withCluster } from './realCluster.ts';

class InProcessNode extends RealNode {
  /** The clock of the newest start. */
  clock: TestClock | undefined;
  #stop: (() => Promise<void>) | undefined;

  override get running(): boolean {
    return this.#stop !== undefined;
  }

  override start(): void {
    const outcome = readConfig({ ...this.env, CHAOS: undefined }, readTextFile);
    if ('faults' in outcome) throw new Error(JSON.stringify(outcome.faults));
    const { nodeId, logLevel: level, logDir: folder } = outcome.ok;
    const stdout = new Writable({ write: (_line, _encoding, done) => done() });
    const logger = createLogger({ nodeId, level, folder, stdout, lamport: () => 0 });
    const failed = (reason: string): never => {
      throw new Error(`node ${nodeId} failed: ${reason}`);
    };
    const clock = new TestClock();
    this.clock = clock;
    const serving = serve(outcome.ok, logger, { made: () => {}, failed }, clock);
    this.#stop = async () => {
      await (await serving).stop();
      clock.stop();
      logger.flushSync();
    };
  }

  override async kill(): Promise<NodeEnd> {
    const stop = this.#stop;
    this.#stop = undefined;
    await stop?.();
    return { code: 0, signal: null };
  }
}

/** Makes a node of this cluster run in this process. It must not have been started. */
export function inProcess({ nodes }: RealCluster, node: RealNode): InProcessNode {
  const replacement = new InProcessNode(node, dirname(node.logFile), node.env, []);
  nodes[nodes.indexOf(node)] = replacement;
  return replacement;
}

type Use = (cluster: RealCluster) => Promise<void>;

/** Like `withCluster`: the nodes are configured, but not started. */
export const withInProcessCluster = (options: ClusterOptions, use: Use): Promise<void> =>
  withCluster(options, (cluster) => {
    for (const node of cluster.nodes) inProcess(cluster, node);
    return use(cluster);
  });

/** Like `withRunningCluster`: all nodes are ready, and the one with the highest id leads. */
export const withRunningInProcess = (options: ClusterOptions, use: Use): Promise<void> =>
  withInProcessCluster(options, async (cluster) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(Math.max(...cluster.ids));
    await use(cluster);
  });
