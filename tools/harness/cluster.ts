/**
 * A cluster of real processes on this machine, for the benchmark and the tests. The tests extend it with network faults and with
 * checks of the nodes' logs.
 *
 * With `cables`, every peer connection goes through a proxy in this process (scripts/wan/cable.ts), so delaying or cutting one needs
 * no privileges. The processes are always killed and the folders removed, however this process ends (see realNode.ts).
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addressesOf } from '../../command/localCluster/plan.ts';
import { Cable } from '../../scripts/wan/cable.ts';
import { freePort } from './ports.ts';
import { everyFolder, RealNode } from './realNode.ts';
import { until, untilTrue } from './waiting.ts';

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

export async function planNode(id: number, folder: string) {
  return { id, port: await freePort(), peerPort: await freePort(), dataDir: join(folder, `${id}`) };
}

export class ProcessCluster {
  readonly folder: string;
  readonly nodes: RealNode[];
  readonly cables: readonly Cable[];

  constructor(folder: string, nodes: RealNode[], cables: readonly Cable[]) {
    this.folder = folder;
    this.nodes = nodes;
    this.cables = cables;
  }

  /** Configures the nodes, without starting them. */
  static async plan<Cluster extends ProcessCluster>(
    this: new (
      folder: string,
      nodes: RealNode[],
      cables: readonly Cable[],
    ) => Cluster,
    {
      nodes = 3,
      cables = false,
      release,
      env = {},
      envOf = () => ({}),
      under = () => [],
      parent = tmpdir(),
    }: ClusterOptions,
  ): Promise<Cluster> {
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
    return new this(folder, made, laid);
  }

  get ids(): readonly number[] {
    return this.nodes.map(({ id }) => id);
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

  pause(id: number): void {
    this.node(id).signal('SIGSTOP');
  }
  resume(id: number): void {
    this.node(id).signal('SIGCONT');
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

async function isLeader(node: RealNode): Promise<boolean> {
  const answer = await node.health();
  return answer?.status === 200 && answer.json.is_leader === true;
}

/**
 * Removes node settings that the developer may have in their environment for some other purpose. Extra certificates go too,
 * because Node.js parses all of them at every start.
 */
const withoutOwn = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(env).filter(
      ([name]) =>
        !/^(NODE_ID|NODE_PRIORITY|MEMORY|LOG_LEVEL|API_TOKEN|TOKENS|TLS_|CLUSTER_SECRET|NODE_CHANNEL|NODE_EXTRA_CA)/.test(
          name,
        ),
    ),
  );

/** Restores the production defaults of the settings that test clusters lower. */
export const productionDefaults: NodeJS.ProcessEnv = { SEGMENT_MB: '32', STABLE_MS: '2000' };
