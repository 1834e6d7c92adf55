/**
 * A cluster of real processes on this machine, with fault injection: kill, pause, restart and network faults.
 *
 *   await withCluster({}, async (cluster) => { await cluster.ready(); await cluster.kill(3); … });
 *
 * With `cables`, every peer connection goes through a proxy in this process (scripts/wan/cable.ts), so cutting one needs no
 * privileges. The processes are always killed and the folders removed, however the test ends (see realNode.ts).
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addressesOf } from '../../command/localCluster/plan.ts';
import { Cable, type LinkFault } from '../../scripts/wan/cable.ts';
import { freePort } from '../../tools/harness/ports.ts';
import { everyFolder, type NodeEnd, RealNode } from '../../tools/harness/realNode.ts';
import { judge } from '../history/checkers.ts';
import type { Event } from '../history/history.ts';
import { messagesIn } from '../history/messages.ts';
import { abandonLoads, type Target } from './loadClient.ts';
import { until, untilTrue } from './waiting.ts';

export { freePort } from '../../tools/harness/ports.ts';
export { type LogLine, type NodeEnd, NodeProcess, RealNode } from '../../tools/harness/realNode.ts';
/** Re-exports the helpers that most cluster tests need. */
export { call, type HttpAnswer, type HttpCall } from './httpCall.ts';
export { pause, until, untilTrue } from './waiting.ts';

export interface ClusterOptions {
  readonly nodes?: number;
  readonly cables?: boolean;
  /** The release that the nodes run at first (releases.ts). Default: the current build. */
  readonly release?: string;
  /** Extra environment variables for all nodes. They override the cluster's own settings. */
  readonly env?: NodeJS.ProcessEnv;
  /** Extra environment variables for one node. They override `env`. */
  readonly envOf?: (id: number) => NodeJS.ProcessEnv;
  /** A wrapper command to start the node with, such as a tracer. */
  readonly under?: (id: number, folder: string) => readonly string[];
  /** The directory in which the cluster's folder is created. */
  readonly parent?: string;
}

/** The segments and the stable period are smaller than by default, so that tests finish sooner. Benchmarks use the defaults. */
const testSettings = { CLUSTER_SECRET: 'a-secret-of-this-test-run', CHAOS: '1', SEGMENT_MB: '16', STABLE_MS: '500' };

async function planNode(id: number, folder: string) {
  return { id, port: await freePort(), peerPort: await freePort(), dataDir: join(folder, `${id}`) };
}

export class RealCluster {
  readonly folder: string;
  readonly nodes: RealNode[];
  readonly cables: readonly Cable[];
  /** The messages that a test has trimmed, as NDJSON. `faults` puts them in front of each node's log. */
  trimmed: Buffer = Buffer.alloc(0);

  private constructor(folder: string, nodes: RealNode[], cables: readonly Cable[]) {
    this.folder = folder;
    this.nodes = nodes;
    this.cables = cables;
  }

  static async plan({
    nodes = 3,
    cables = false,
    release,
    env = {},
    envOf = () => ({}),
    under = () => [],
    parent = tmpdir(),
  }: ClusterOptions): Promise<RealCluster> {
    const folder = mkdtempSync(join(parent, 'dlog-cluster-'));
    everyFolder.add(folder);
    const planned = [];
    for (let id = 1; id <= nodes; id++) planned.push(await planNode(id, folder));
    const logDir = join(folder, 'logs');
    const laid: Cable[] = [];
    const made: RealNode[] = [];
    for (const node of planned) {
      const finds = new Map(planned.map(({ id, peerPort }) => [id, peerPort]));
      for (const peer of planned.filter(({ id }) => cables && id !== node.id)) {
        const cable = new Cable(node.id, peer.id, await freePort(), peer.peerPort);
        await cable.open();
        laid.push(cable);
        finds.set(peer.id, cable.port);
      }
      const own = { ...withoutOwn(process.env), ...addressesOf({ ...node, finds }, logDir), ...testSettings };
      made.push(new RealNode(node, logDir, { ...own, ...env, ...envOf(node.id) }, under(node.id, folder)));
    }
    for (const node of made) node.release = release;
    return new RealCluster(folder, made, laid);
  }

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

  get ids(): readonly number[] {
    return this.nodes.map(({ id }) => id);
  }
  get targets(): readonly Target[] {
    return this.nodes.map(({ id, port }) => ({ id, port }));
  }

  node(id: number): RealNode {
    const found = this.nodes.find((node) => node.id === id);
    if (!found) throw new Error(`there is no node ${id}`);
    return found;
  }

  start(...ids: readonly number[]): void {
    for (const id of ids.length === 0 ? this.ids : ids) this.node(id).start();
  }

  /** Waits until /health returns 200 on these nodes, or on all running nodes if none are given. Returns the time taken. */
  async ready(...ids: readonly number[]): Promise<number> {
    const beganAt = performance.now();
    const wanted = ids.length === 0 ? this.ids.filter((id) => this.node(id).running) : ids;
    for (const node of wanted.map((id) => this.node(id))) {
      const isHealthy = async (): Promise<true | undefined> => {
        if (!node.running) throw new Error(`node ${node.id} ended: ${node.process?.stderr}`);
        return (await node.health())?.status === 200 || undefined;
      };
      await until(`/health of ${node.id}`, isHealthy, 60_000, 40);
    }
    return performance.now() - beganAt;
  }

  /** Waits until `id` reports that it leads. After a disk stall, a node avoids leading for a while, longer each time (R23). */
  leads(id: number, withinMs = 90_000): Promise<void> {
    return untilTrue(`${id} to lead`, () => isLeader(this.node(id)), withinMs);
  }

  /** Waits for a node that reports that it is the leader. */
  leader(...among: readonly number[]): Promise<RealNode> {
    const asked = among.length === 0 ? this.nodes : among.map((id) => this.node(id));
    const leading = async (): Promise<RealNode | undefined> => {
      for (const node of asked) if (node.running && (await isLeader(node))) return node;
      return undefined;
    };
    return until('a leader', leading, 60_000);
  }

  kill(id: number, signal?: NodeJS.Signals): Promise<NodeEnd> {
    return this.node(id).kill(signal);
  }
  pause(id: number): void {
    this.node(id).signal('SIGSTOP');
  }
  resume(id: number): void {
    this.node(id).signal('SIGCONT');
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

  /** The last log lines of each node, for diagnosing a failed test. */
  report(): string {
    return this.nodes
      .map((node) => {
        const log = existsSync(node.logFile) ? readFileSync(node.logFile, 'utf8') : '';
        const lines = log
          .split('\n')
          .filter((line) => !line.includes('"http_request_failed"'))
          .slice(-40)
          .map((line) => line.slice(0, 400));
        const bytes = existsSync(node.logFile) ? statSync(node.logFile).size : 0;
        return `--- node ${node.id}, ${node.running ? 'running' : 'ended'}, log of ${bytes} bytes\n${lines.join('\n')}\n${node.process?.stderr ?? ''}`;
      })
      .join('\n');
  }

  /** Kills all running nodes, but keeps the folder. */
  async stop(): Promise<void> {
    for (const cable of this.cables) cable.close();
    await Promise.all(this.nodes.filter(({ running }) => running).map((node) => node.kill('SIGKILL')));
  }

  async end(): Promise<void> {
    await this.stop();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
    everyFolder.delete(this.folder);
  }
}

/** Whether the logs differ, but only in length. */
function isOneGrowing(logs: readonly Buffer[]): boolean {
  const [shortest = Buffer.alloc(0), ...longer] = [...logs].sort((one, other) => one.length - other.length);
  const goOn = longer.every((log) => log.subarray(0, shortest.length).equals(shortest));
  return goOn && longer.some((log) => log.length > shortest.length);
}

async function isLeader(node: RealNode): Promise<boolean> {
  const answer = await node.health();
  return answer?.status === 200 && answer.json.is_leader === true;
}

const liftAll = (lifts: readonly (() => void)[]) => (): void => {
  for (const lift of lifts) lift();
};

/**
 * Removes node settings that the developer may have in their environment for some other purpose. Extra certificates go too,
 * because Node.js parses all of them at every start.
 */
const withoutOwn = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(env).filter(
      ([name]) =>
        !/^(NODE_ID|NODE_PRIORITY|MEMORY|LOG_LEVEL|API_TOKEN|TOKENS_FILE|TLS_|CLUSTER_SECRET|NODE_CHANNEL|NODE_EXTRA_CA)/.test(
          name,
        ),
    ),
  );

/** Restores the production defaults of the settings that test clusters lower. */
export const productionDefaults: NodeJS.ProcessEnv = { SEGMENT_MB: '32', STABLE_MS: '2000' };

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
