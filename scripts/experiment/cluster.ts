/**
 * The cluster under test. It is either a running cluster, given by its URLs, or a temporary one that we start in its own
 * directory. Both are accessed in the same way, over HTTP.
 *
 * - An unsuitable cluster is rejected before anything is done to it, with advice on what to do instead.
 * - A cluster that we started is always stopped, and its directory is removed.
 * - An existing cluster keeps running. Injected faults are healed, even if the experiment fails or is interrupted.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Health, NodeClient } from '../../command/localCluster/nodeClient.ts';
import { Subprocess } from '../../command/localCluster/nodeProcess.ts';
import { isFree } from '../../command/localCluster/ports.ts';
import { pollUntil } from '../../command/localCluster/waiting.ts';
import { regionsOf } from './regions.ts';
import type { Label } from './results.ts';

/** The arguments or the cluster are unusable, and the user has to fix them. */
export class Unusable extends Error {}

export interface Cluster {
  /** Sorted by id. */
  readonly nodes: readonly NodeClient[];
  readonly regions: ReadonlyMap<number, string>;
  readonly own: boolean;
  /** A description of the simulated network, if there is one. */
  readonly links: string | null;
  /** The injected faults that are still active, by name, each with a function that heals it. */
  readonly broken: Map<string, () => Promise<unknown>>;
  /** Stops the cluster if we started it. Otherwise heals its faults. */
  end(): Promise<void>;
}

export const majorityOf = ({ nodes }: Cluster): number => Math.floor(nodes.length / 2) + 1;
export const nodeOf = ({ nodes }: Cluster, id: number): NodeClient => {
  const found = nodes.find((node) => node.id === id);
  if (!found) throw new Unusable(`there is no node ${id}; there are ${nodes.map((node) => node.id).join(', ')}`);
  return found;
};

/** The leader that a majority reports, or null if there is none. */
export function leaderNamed(named: readonly (number | null | undefined)[], majority: number): number | null {
  const counts = new Map<number, number>();
  for (const id of named) if (typeof id === 'number') counts.set(id, (counts.get(id) ?? 0) + 1);
  return [...counts].find(([, count]) => count >= majority)?.[0] ?? null;
}

/** The leader that all nodes report, or null if they disagree, or if one is unhealthy or does not respond. */
export function leaderOfAll(healths: readonly (Health | undefined)[]): number | null {
  const leader = healths[0]?.leader ?? null;
  return healths.every((health) => health?.healthy && health.leader === leader) ? leader : null;
}

const healthsOf = ({ nodes }: Cluster): Promise<(Health | undefined)[]> =>
  Promise.all(nodes.map((node) => node.status()));

export async function leaderOf(cluster: Cluster): Promise<number | null> {
  const named = (await healthsOf(cluster)).map((health) => health?.leader);
  return leaderNamed(named, majorityOf(cluster));
}

/** Waits until all nodes are healthy and agree on a leader for `steadyMs`. A restarted node may be about to take over. */
export async function settled(cluster: Cluster, withinMs: number, steadyMs = 500): Promise<number | null> {
  let last: number | null = null;
  let since = 0;
  const steady = async (): Promise<number | undefined> => {
    const leader = leaderOfAll(await healthsOf(cluster));
    if (leader !== last) [last, since] = [leader, performance.now()];
    return leader !== null && performance.now() - since >= steadyMs ? leader : undefined;
  };
  return (await pollUntil(steady, withinMs, 50)) ?? null;
}

// --------------------------------------------------------------------------------------------- an existing cluster

export async function clusterAt(urls: readonly string[], label: Label, token?: string): Promise<Cluster> {
  const found: NodeClient[] = [];
  const faults: string[] = [];
  await Promise.all(
    urls.map(async (url) => {
      const probe = new NodeClient(0, url, { token });
      const health = await probe.status(5_000);
      if (health === undefined) faults.push(`${url}: no node answers there`);
      else found.push(probe.clone(health.id));
    }),
  );
  found.sort((a, b) => a.id - b.id);
  for (const [i, { id, url }] of found.entries()) {
    const twin = found[i - 1];
    if (twin?.id === id) faults.push(`${twin.url} and ${url}: both are node ${id}`);
  }
  const voters = (await found[0]?.scrape())?.get('dlog_voters');
  if (voters !== undefined && voters < 3) faults.push(`a cluster of ${voters}: experiments need at least 3 nodes`);
  else if (faults.length === 0 && voters !== found.length) {
    faults.push(
      `the cluster has ${voters} nodes, and ${found.length} are named: name all, so that all can be compared`,
    );
  }
  const ids = found.map(({ id }) => id);
  const broken: Cluster['broken'] = new Map();
  const end = async (): Promise<void> => {
    await Promise.all([...broken.values()].map((mend) => mend()));
    for (const node of found) node.close();
  };
  if (faults.length > 0) {
    await end();
    throw new Unusable(faults.join('\n'));
  }
  return { nodes: found, regions: regionsOf(label, ids), own: false, links: null, broken, end };
}

/** Checks up front that we may inject faults. Nodes must enable this, and accept it only locally or through a tunnel. */
export async function checkChaos({ nodes }: Cluster): Promise<void> {
  const responses = await Promise.all(
    nodes.map((node) => node.ask('/chaos/heal', { body: JSON.stringify({ id: 'none' }), withinMs: 5_000 })),
  );
  const off = nodes.filter((_, i) => responses[i]?.status !== 409); // 409 means: allowed, but no such fault.
  if (off.length === 0) return;
  throw new Unusable(
    `${off.map(({ url }) => url).join(', ')}: chaos is off, or this machine may not order it. Start the cluster with npm start -- --chaos, or the nodes with CHAOS=1; for nodes in the cloud see gcp/README.md, Experiments`,
  );
}

// ---------------------------------------------------------------------------------------------- a temporary cluster

/**
 * Finds the first client port. Peers use the ports 1,000 higher, and simulated links those 2,000 higher. By default, we use the
 * same ports as `npm start` if they are free.
 */
async function firstPort(count: number, wanted: number | null): Promise<number> {
  const choice = wanted === null ? Array.from({ length: 9 }, (_, i) => 8_001 + 100 * i) : [wanted];
  for (const first of choice) {
    const ports = Array.from({ length: count }, (_, i) => [first + i, first + i + 1_000, first + i + 2_000]).flat();
    const free = await Promise.all(ports.map(isFree));
    if (free.every(Boolean)) return first;
  }
  throw new Unusable(`ports are taken: ${choice.join(', ')} and those behind; choose others with --port`);
}

/** A temporary cluster does not inherit the API token: it is not reachable by others, and we send no token to it. */
const tokenVariables: ReadonlySet<string> = new Set(['API_TOKEN', 'API_TOKEN_FILE', 'API_TOKEN_FOR']);

export const environmentOf = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(env).filter(([name]) => !tokenVariables.has(name)));

const startWithinMs = 60_000;
const stopWithinMs = 15_000;

export interface Start {
  readonly nodes: number;
  /** The first port, or null for any free one. */
  readonly port: number | null;
  /** Whether to simulate three regions, with delayed links between them. */
  readonly wan: boolean;
  /** Extra environment variables for the nodes. */
  readonly env?: NodeJS.ProcessEnv | undefined;
}

/** Runs the script of `npm start` or `npm run wan` as a process, so that our own work never delays its links or its faults. */
export async function startCluster({ nodes: count, port, wan, env }: Start): Promise<Cluster> {
  const first = await firstPort(count, port);
  const folder = mkdtempSync(join(tmpdir(), 'dlog-experiment-'));
  const script = fileURLToPath(new URL(wan ? '../wan/main.ts' : '../../command/localCluster/main.ts', import.meta.url));
  const args = ['--chaos', '--nodes', `${count}`, '--port', `${first}`, '--data', join(folder, 'data')];
  const child = spawn(process.execPath, [script, ...args], {
    env: { ...environmentOf(process.env), ...env, LOG_DIR: join(folder, 'logs'), LOG_LEVEL: 'info' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const launcher = new Subprocess(child, 8_192);
  const terminate = (): Promise<unknown> => launcher.kill('SIGTERM');
  process.once('exit', terminate);
  const ids = Array.from({ length: count }, (_, i) => first + i);
  const nodes = ids.map((id) => new NodeClient(id, `http://127.0.0.1:${id}`, { keepAlive: true }));
  const end = async (): Promise<void> => {
    process.off('exit', terminate);
    for (const node of nodes) node.close();
    const late = setTimeout(() => launcher.kill('SIGKILL'), stopWithinMs);
    await terminate();
    clearTimeout(late);
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  };
  // The script reports that it is ready once all its nodes are healthy.
  const isReady = (): boolean => /^ready in /m.test(launcher.output);
  await pollUntil(() => isReady() || !launcher.running || undefined, startWithinMs);
  if (isReady()) {
    const links = /^\s*(links \(simulated\).*)$/m.exec(launcher.output)?.[1] ?? null;
    return { nodes, regions: regionsOf(wan ? 'wan' : 'local', ids), own: true, links, broken: new Map(), end };
  }
  await end();
  throw new Unusable(`the cluster did not start:\n${launcher.output.trim()}`);
}
