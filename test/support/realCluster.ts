import { join } from 'node:path';
import { addressesOf } from '../../command/localCluster/plan.ts';
import type { Cable, LinkFault } from '../../scripts/wan/cable.ts';
import { type ClusterOptions, ProcessCluster, planNode } from '../../tools/harness/cluster.ts';
import { type NodeEnd, RealNode } from '../../tools/harness/realNode.ts';
import { judge } from '../history/checkers.ts';
import type { Event } from '../history/history.ts';
import { messagesIn } from '../history/messages.ts';
import { abandonLoads, type Target } from './loadClient.ts';

/** Re-exports the helpers that most cluster tests need. */
export { type ClusterOptions, productionDefaults } from '../../tools/harness/cluster.ts';
export { freePort } from '../../tools/harness/ports.ts';
export { type LogLine, type NodeEnd, NodeProcess, RealNode } from '../../tools/harness/realNode.ts';
export { call, type HttpAnswer, type HttpCall } from './httpCall.ts';
export { pause, until, untilTrue } from './waiting.ts';

export class RealCluster extends ProcessCluster {
  /** The messages that a test has trimmed, as NDJSON. `faults` puts them in front of each node's log. */
  trimmed: Buffer = Buffer.alloc(0);

  /** Adds a node with an empty data directory, without starting it. The others do not know it, and it knows only `knows`. */
  async join(id: number, knows = this.ids): Promise<RealNode> {
    const [first] = this.nodes;
    if (!first) throw new Error('there is nothing to join');
    const planned = await planNode(id, this.folder);
    const logDir = join(this.folder, 'logs');
    const peers = (first.env.PEERS ?? '').split(',').filter((peer) => knows.includes(Number.parseInt(peer, 10)));
    const own = { ...addressesOf({ ...planned, finds: new Map() }, logDir), PEER_HOST: '0.0.0.0', PEERS: peers.join() };
    const node = new RealNode(planned, logDir, { ...first.env, ...own }, []);
    this.nodes.push(node);
    return node;
  }

  get targets(): readonly Target[] {
    return this.nodes.map(({ id, port }) => ({ id, port }));
  }

  kill(id: number, signal?: NodeJS.Signals): Promise<NodeEnd> {
    return this.node(id).kill(signal);
  }

  /**
   * Injects a fault on the cables between a node and `others` (all nodes if none are given). Returns a function that clears it.
   */
  trouble(trouble: LinkFault, id: number, ...others: readonly number[]): () => void {
    return liftAll(this.#cablesOf(id, others).map((cable) => cable.impose(trouble)));
  }
  /** Silently holds back the traffic from one node to another. Returns a function that clears the fault. */
  silence(from: number, to: number): () => void {
    const between = this.#cablesOf(from, [to]);
    return liftAll(between.map((cable) => cable.impose({ silent: [cable.from === from ? 'up' : 'down'] })));
  }
  /** Resets the connections between a node and `others`. New connections succeed. */
  reset(id: number, ...others: readonly number[]): void {
    for (const cable of this.#cablesOf(id, others)) cable.reset();
  }

  /** Cuts both directions between `id` and all other nodes. */
  cut(id: number): void {
    this.trouble({ cut: true }, id);
  }
  /** Silently blocks all traffic to and from `id`. */
  dropAll(id: number): void {
    this.trouble({ silent: ['up', 'down'] }, id);
  }
  heal(): void {
    for (const cable of this.cables) cable.heal();
  }

  #cablesOf(id: number, others: readonly number[]): Cable[] {
    const isOther = (end: number): boolean => others.length === 0 || others.includes(end);
    return this.cables.filter(({ from, to }) => (from === id && isOther(to)) || (to === id && isOther(from)));
  }

  /** Checks the clients' history against the current logs of these nodes. Returns the violations, or an empty list. */
  async faults(events: readonly Event[], ...ids: readonly number[]): Promise<string[]> {
    const asked = ids.length === 0 ? this.ids : ids;
    const answers = new Map<number, Buffer>();
    const giveUpAt = performance.now() + 10_000;
    // An unacknowledged write may be committed between two of these reads. If that happens, read all logs again.
    do for (const id of asked) answers.set(id, await this.node(id).messages());
    while (isOneGrowing([...answers.values()]) && performance.now() < giveUpAt);
    const logs = new Map([...answers].map(([id, bytes]) => [id, messagesIn(Buffer.concat([this.trimmed, bytes]))]));
    const faults = judge({ events, faults: [] }, logs).map(({ invariant, words }) => `${invariant}: ${words}`);
    // Compare the raw bytes too, to cover fields that no checker looks at.
    const [first, ...others] = answers.values();
    if (others.some((bytes) => !first?.equals(bytes))) faults.push('nodes answer with different bytes');
    return faults;
  }

  /** The total number of causality violations that these nodes have counted since they started. */
  async violations(...ids: readonly number[]): Promise<number> {
    let sum = 0;
    for (const id of ids.length === 0 ? this.ids : ids) {
      sum += (await this.node(id).metrics()).causality_violations as number;
    }
    return sum;
  }
}

/** Whether the logs differ, but only in length. */
function isOneGrowing(logs: readonly Buffer[]): boolean {
  const [shortest = Buffer.alloc(0), ...longer] = [...logs].sort((one, other) => one.length - other.length);
  const goOn = longer.every((log) => log.subarray(0, shortest.length).equals(shortest));
  return goOn && longer.some((log) => log.length > shortest.length);
}

const liftAll = (lifts: readonly (() => void)[]) => (): void => {
  for (const lift of lifts) lift();
};

/**
 * Longer timeouts, so that a briefly busy machine does not cause a leader change. For tests that need a stable leader, or that
 * stall a node for a while.
 */
export const longTimeouts: NodeJS.ProcessEnv = { HEARTBEAT_MS: '100', SUSPECT_MS: '1000' };

/** Runs `use` with a cluster that is configured but not started. Always cleans up afterwards. */
export async function withCluster(
  options: ClusterOptions,
  use: (cluster: RealCluster) => Promise<void>,
): Promise<void> {
  const cluster = await RealCluster.plan(options);
  try {
    await use(cluster);
  } catch (error) {
    process.stderr.write(`\n${cluster.report()}\n`);
    abandonLoads();
    throw error;
  } finally {
    await cluster.end();
  }
}

/** Runs `use` once all nodes are started and ready, and the node with the highest id leads. */
export const withRunningCluster = (
  options: ClusterOptions,
  use: (cluster: RealCluster) => Promise<void>,
): Promise<void> =>
  withCluster(options, async (cluster) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(Math.max(...cluster.ids));
    await use(cluster);
  });

/** Prints a line for the person reading the test output. The numbers in it do not affect the result. */
export const printNote = (line: string): void => {
  process.stdout.write(`\n    ${line}\n`);
};
