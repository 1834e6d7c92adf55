/**
 * A cluster in one process, for tests. It runs the production actors and HTTP servers, on loopback. Only the ports differ: the
 * disks are in memory, the peers need no sockets, and tests can advance the clock.
 *
 *   const cluster = await TestCluster.start();
 *   const log = connect(cluster.urls);
 *   await cluster.advance(30_000); // Leases, back-offs and times to live run out at once.
 *   await cluster.leader.kill();
 *
 * Timeouts of the HTTP layer, such as that of a long poll, run in real time.
 */
import type { Socket } from 'node:net';
import type { NodeFacade } from '../actors/facade.ts';
import { createNode } from '../actors/node.ts';
import type { NodeOptions } from '../actors/nodeInputs.ts';
import type { Clock, Ports } from '../actors/ports.ts';
import { IncidentHistory } from '../diagnosis/incidents/incidentHistory.ts';
import { historyResponder } from '../diagnosis/incidents/recalled.ts';
import { createHttpServer, type HttpOptions, type HttpServer } from '../http/server.ts';
import type { NodeId } from '../protocol/epoch.ts';
import { CuttableLinks } from '../server/chaos/cuttableLinks.ts';
import { noFailpoints, realRandom } from '../server/node/realPorts.ts';
import { release } from '../server/release.ts';
import { memoryDisk } from '../storage/memoryDisk.ts';
import { MemoryNetwork } from './memoryNetwork.ts';
import { TestClock } from './testClock.ts';

/** Each part overrides the defaults of a node. */
export interface TestNodeOptions {
  readonly node?: Partial<Omit<NodeOptions, 'ports'>>;
  readonly ports?: Partial<Ports>;
  readonly http?: Partial<HttpOptions>;
}
export interface TestClusterOptions extends TestNodeOptions {
  /** The number of nodes. Their ids start at 1. Default: 3. */
  readonly nodes?: number;
  /** The nodes' HTTP ports. Default: any free ones. */
  readonly httpPorts?: readonly number[];
  /** The time of day, to which the nodes add the time that is skipped. Default: `Date.now`. */
  readonly dateNow?: () => number;
}

interface World {
  readonly clock: TestClock;
  readonly network: MemoryNetwork;
  readonly voters: readonly NodeId[];
  readonly options: TestClusterOptions;
}
interface Running {
  readonly facade: NodeFacade;
  readonly http: HttpServer;
  readonly links: CuttableLinks;
  stop(): Promise<void>;
  kill(): Promise<void>;
}

const diskBytes = 2 ** 40;
/** The smallest SEGMENT_MB. The largest write must fit into one segment. */
const segmentBytes = 16 * 1024 * 1024;
const settleWithinMs = 60_000;

export class TestNode {
  readonly id: NodeId;
  /** The content of the node's disk. It survives a restart. */
  files = new Map<string, Buffer>();
  port: number;
  readonly #world: World;
  #running: Running | undefined;

  constructor(id: NodeId, world: World) {
    this.id = id;
    this.#world = world;
    this.port = world.options.httpPorts?.[id - 1] ?? 0;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }
  get isRunning(): boolean {
    return this.#running !== undefined;
  }
  /** The parts of the node. It must be running. */
  get parts(): Running {
    if (!this.#running) throw new Error(`node ${this.id} is not running: call start() first`);
    return this.#running;
  }

  /** Resolves when the node listens. `own` overrides the cluster's options until the next start. */
  async start(own: TestNodeOptions = {}): Promise<void> {
    if (this.#running) throw new Error(`node ${this.id} is running already`);
    const { clock: shared, network, voters, options } = this.#world;
    let isAlive = true;
    const clock: Clock = {
      now: () => shared.now(),
      setTimeout: (callback, delayMs) => shared.setTimeout(() => isAlive && callback(), delayMs),
      clearTimeout: (id) => shared.clearTimeout(id),
    };
    const links = new CuttableLinks(network.linksOf(this.id, clock));
    const disk = memoryDisk(diskBytes, this.files, (callback) => clock.setTimeout(callback, 0));
    const sharedWall = options.ports?.wallClock ?? shared.wallClock;
    const wallClock = { now: () => sharedWall.now(), isShared: true } as const;
    const fixed = { clock, random: realRandom, failpoints: noFailpoints };
    const ports = { ...fixed, disk, links, log: { write: () => {} }, ...options.ports, wallClock, ...own.ports };
    const incidentHistory = new IncidentHistory({ nodeId: this.id, release, file: null });
    const node = createNode({
      ...{ nodeId: this.id, voters, about: { release, address: '' }, segmentBytes },
      ...{ past: historyResponder(incidentHistory), ...options.node, ...own.node },
      ports: { ...ports, log: incidentHistory.listening(ports.log) },
    });
    const { facade } = node;
    const http = createHttpServer({
      ...{ node: facade, log: ports.log, host: '127.0.0.1', port: this.port, incidentHistory },
      ...{ ...options.http, ...own.http },
    });
    const sockets = new Set<Socket>();
    http.server.on('connection', (socket) => sockets.add(socket.once('close', () => sockets.delete(socket))));
    this.port = (await http.listen()).port;
    node.start();

    const kill = (): Promise<void> => {
      isAlive = false;
      this.#running = undefined;
      network.unplug(this.id);
      // The dead node's HTTP handlers may still call its actors, so those keep the old files.
      this.files = new Map([...this.files].map(([name, content]) => [name, Buffer.from(content)]));
      for (const socket of sockets) socket.destroy();
      return http.stop();
    };
    const stop = async (): Promise<void> => {
      await http.leave();
      await node.stop();
      await kill();
    };
    this.#running = { facade, http, links, kill, stop };
  }

  /** Ends the node as abruptly as kill -9. */
  async kill(): Promise<void> {
    await this.#running?.kill();
  }
  /** Ends the node as SIGTERM does: it drains its clients and transfers leadership. */
  async stop(): Promise<void> {
    await this.#running?.stop();
  }
}

export class TestCluster {
  readonly nodes: readonly TestNode[];
  readonly #clock: TestClock;

  private constructor(options: TestClusterOptions) {
    this.#clock = new TestClock(options.dateNow);
    const voters = Array.from({ length: options.nodes ?? 3 }, (_, i) => i + 1);
    const world = { clock: this.#clock, network: new MemoryNetwork(this.#clock), voters, options };
    this.nodes = voters.map((id) => new TestNode(id, world));
  }

  /** Resolves when the cluster has settled. */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    const cluster = new TestCluster(options);
    try {
      for (const node of cluster.nodes) await node.start();
      await cluster.settle();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  get urls(): string[] {
    return this.nodes.map(({ url }) => url);
  }

  node(id: NodeId): TestNode {
    const found = this.nodes[id - 1];
    if (!found) throw new Error(`there is no node ${id}: the ids run from 1 to ${this.nodes.length}`);
    return found;
  }

  /** The running node with the highest id that considers itself the leader. */
  get leader(): TestNode {
    const found = this.nodes.findLast((node) => node.isRunning && node.parts.facade.status().leaderId === node.id);
    if (!found) throw new Error('no node leads: call settle() first');
    return found;
  }

  /** Lets `ms` pass on all nodes, as fast as they can run. */
  advance(ms: number): Promise<void> {
    return this.#clock.skip(ms);
  }

  /** Lets `ms` pass in one step, without the heartbeats in between. Several nodes would take each other for dead. */
  jump(ms: number): void {
    this.#clock.jump(ms);
  }

  /** Advances the clock until the highest fit node among these leads, and all of them have caught up with it. If none is fit, any may lead (R100). */
  async settle(nodes = this.nodes.filter(({ isRunning }) => isRunning)): Promise<void> {
    const statusOf = ({ parts }: TestNode) => parts.facade.status();
    const rightfulLeader = (): TestNode | undefined => {
      const fitIds = nodes.filter((node) => statusOf(node).fitness.state === 'fit').map(({ id }) => id);
      const leader = nodes.find(({ id }) => nodes.every((node) => statusOf(node).leaderId === id));
      return fitIds.length === 0 || leader?.id === Math.max(...fitIds) ? leader : undefined;
    };
    // A new leader appends more than one entry of its own, so it must lead for a whole step. Clients may go on writing.
    for (let waitedMs = 0; waitedMs < settleWithinMs; waitedMs += 100) {
      const leader = rightfulLeader();
      const target = leader ? statusOf(leader).lastIndex : Number.POSITIVE_INFINITY;
      await this.advance(100);
      if (leader === rightfulLeader() && nodes.every((node) => statusOf(node).commitIndex >= target)) return;
    }
    throw new Error(
      `the highest fit node did not lead within ${settleWithinMs / 1000} s: is a majority running and connected?`,
    );
  }

  /** Cuts a node off from its peers. Its clients still reach it. */
  cut(id: NodeId): void {
    for (const peer of this.nodes) this.node(id).parts.links.cut(peer.id, 'both ways');
  }
  heal(): void {
    for (const node of this.nodes) if (node.isRunning) for (const peer of this.nodes) node.parts.links.mend(peer.id);
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    this.#clock.stop();
  }
}
