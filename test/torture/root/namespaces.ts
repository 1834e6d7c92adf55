/**
 * Puts each node in its own network namespace, connected by a bridge, so that faults act on packets in the kernel.
 *
 *   clients --127.0.0.1:port--> gate 1 > node 1 --eth0 10.99.0.1--.
 *                               gate 2 > node 2 --eth0 10.99.0.2--+-- a bridge in a namespace that has no node
 *                               gate 3 > node 3 --eth0 10.99.0.3--'
 *
 * After that, the cluster's own `cut`, `dropAll` and `heal` act on packets.
 *
 * - Rules filter incoming packets in the receiver's namespace. Each rule blocks one direction, so blocking both takes two rules.
 *   A node's rules are replaced atomically, so no packet slips through during a change.
 * - Clients are never cut off, because they connect through the gate and not over any link that is changed here.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type ClusterOptions, type RealCluster, withCluster } from '../../support/realCluster.ts';
import { PrivateNamespace, runNow, startBy, whyNamespaceFails } from './room.ts';

const pairOfLinks = 'ip link add eth0 type veth peer name far; ip link add switch type bridge; ip link set lo up;';
const rulesFile = (rules: readonly string[]): string =>
  ['table ip torture {', 'chain in {', 'type filter hook input priority 0', ...rules, '}', '}', ''].join('\n');

/** Why this machine cannot provide namespaces and packet filters, or undefined if it can. */
export const reasonAgainstNamespaces = (): string | undefined =>
  whyNamespaceFails(
    'net',
    `${pairOfLinks} nft '${rulesFile([`ip saddr 10.99.0.1 ${ruleOf(50)}`, ruleOf('reject')])}'`,
    'ip',
    'nft',
  );

export const reasonAgainstNarrowLinks = (): string | undefined =>
  whyNamespaceFails('net', `${pairOfLinks} tc qdisc add dev eth0 root ${narrow(1)}`, 'ip', 'tc');

const narrow = (mbit: number): string => `tbf rate ${mbit}mbit burst 16kb latency 100ms`;

const addressOf = (id: number): string => `10.99.0.${id}`;
const gateScript = join(import.meta.dirname, 'gate.ts');

/** What happens to packets: drop them silently, reject them with a reset, or drop this percentage silently. */
type Verdict = 'drop' | 'reject' | number;
type Way = readonly [from: number, to: number];
interface Rule {
  readonly from: number;
  readonly to: number;
  readonly verdict: Verdict;
}
/** Clears one fault and leaves the others in place. */
export type Lift = () => void;

const ruleOf = (verdict: Verdict): string => {
  if (verdict === 'reject') return 'tcp flags != rst reject with tcp reset';
  return verdict === 'drop' ? 'drop' : `numgen random mod 100 < ${verdict} drop`;
};

export class Namespaces {
  readonly #cluster: RealCluster;
  readonly #rooms = new Map<number, PrivateNamespace>();
  readonly #gates: ChildProcess[] = [];
  readonly #rules = new Set<Rule>();
  #switch: PrivateNamespace | undefined;

  private constructor(cluster: RealCluster) {
    this.#cluster = cluster;
  }

  /** Creates the namespaces. Call it before the nodes start. */
  static async around(cluster: RealCluster): Promise<Namespaces> {
    const made = new Namespaces(cluster);
    try {
      await made.#make();
    } catch (error) {
      await made.end();
      throw error;
    }
    cluster.cut = (id) => void made.cut(id);
    cluster.dropAll = (id) => void made.isolate(id);
    cluster.heal = () => made.heal();
    return made;
  }

  /** Silently drops the packets from `from` to `to`. */
  drop(from: number, to: number): Lift {
    return this.#impose([[from, to]], 'drop');
  }

  /** Silently drops all packets to and from `id`. */
  isolate(id: number): Lift {
    return this.#impose(this.#waysOf(id), 'drop');
  }

  /** Rejects all packets to and from `id`, so both ends of each connection see a reset. */
  cut(id: number): Lift {
    return this.#impose(this.#waysOf(id), 'reject');
  }

  /** Drops this percentage of the packets to and from these nodes, or between all nodes if none are given. */
  lose(percent: number, ...ids: readonly number[]): Lift {
    const all = ids.length === 0 ? this.#cluster.ids : ids;
    return this.#impose(
      all.flatMap((id) => this.#waysOf(id)),
      percent,
    );
  }

  /** Delays outgoing packets. Requires netem. */
  delay(ms: number): void {
    this.#shape(`netem delay ${ms}ms`);
  }

  /** Limits the bandwidth of all links. Packets above the limit are queued, and then dropped. */
  narrow(mbit: number): void {
    this.#shape(narrow(mbit));
  }

  /** Clears all faults. */
  heal(): void {
    this.#rules.clear();
    for (const id of this.#cluster.ids) this.#apply(id);
    this.#shape(undefined);
  }

  /** Releases the namespaces. Call it after all nodes have stopped. */
  async end(): Promise<void> {
    for (const gate of this.#gates) gate.kill('SIGKILL');
    await Promise.all([...this.#rooms.values(), ...(this.#switch ? [this.#switch] : [])].map((room) => room.end()));
  }

  /** Both directions between `id` and every other node. */
  #waysOf(id: number): readonly Way[] {
    return this.#cluster.ids
      .filter((other) => other !== id)
      .flatMap((other): Way[] => [
        [id, other],
        [other, id],
      ]);
  }

  #impose(ways: readonly Way[], verdict: Verdict): Lift {
    const rules = ways.map(([from, to]): Rule => ({ from, to, verdict }));
    const receivers = new Set(rules.map(({ to }) => to));
    const applyAll = (): void => {
      for (const to of receivers) this.#apply(to);
    };
    for (const rule of rules) this.#rules.add(rule);
    applyAll();
    return () => {
      for (const rule of rules) this.#rules.delete(rule);
      applyAll();
    };
  }

  /** Atomically replaces the rules in the receiver's namespace. */
  #apply(to: number): void {
    const rules = [...this.#rules]
      .filter((rule) => rule.to === to)
      .map(({ from, verdict }) => `ip saddr ${addressOf(from)} ${ruleOf(verdict)}`);
    const all = `table ip torture\ndelete table ip torture\n${rulesFile(rules)}`;
    runNow([...this.#roomOf(to).enter, 'nft', '--file', '-'], all);
  }

  #shape(discipline: string | undefined): void {
    for (const id of this.#cluster.ids) {
      const clear = 'tc qdisc del dev eth0 root 2> /dev/null || true';
      const line = discipline === undefined ? clear : `tc qdisc replace dev eth0 root ${discipline}`;
      runNow([...this.#roomOf(id).enter, 'sh', '-c', line]);
    }
  }

  #roomOf(id: number): PrivateNamespace {
    const room = this.#rooms.get(id);
    if (!room) throw new Error(`node ${id} has no network namespace`);
    return room;
  }

  async #make(): Promise<void> {
    const bridge = await PrivateNamespace.open('net');
    this.#switch = bridge;
    await bridge.run('sh', '-ec', 'ip link add switch type bridge; ip link set switch up');
    const peers = this.#cluster.nodes.map(({ id, peerPort }) => `${id}@${addressOf(id)}:${peerPort}`).join(',');
    for (const node of this.#cluster.nodes) {
      const room = await PrivateNamespace.open('net');
      this.#rooms.set(node.id, room);
      const lines = [
        `ip link add eth0 type veth peer name port${node.id} netns ${bridge.pid}`,
        `ip addr add ${addressOf(node.id)}/24 dev eth0`,
        'ip link set lo up',
        'ip link set eth0 up',
      ];
      await room.run('sh', '-ec', lines.join('; '));
      await bridge.run('sh', '-ec', `ip link set port${node.id} master switch; ip link set port${node.id} up`);
      await this.#openGate(room, node.port);
      node.env.PEER_HOST = addressOf(node.id);
      node.env.PEERS = peers;
      startBy(node, room.enter);
    }
  }

  async #openGate(room: PrivateNamespace, port: number): Promise<void> {
    const [program = '', ...args] = [...room.enter, process.execPath, gateScript];
    const gate = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], detached: true });
    gate.on('error', () => {});
    this.#gates.push(gate);
    const outside = createServer();
    outside.listen({ port, host: '127.0.0.1' });
    await once(outside, 'listening');
    gate.send(port, outside);
    await Promise.race([
      once(gate, 'message'),
      once(gate, 'close').then(() => {
        throw new Error('a port forwarder exited right after it started');
      }),
    ]);
    outside.close(); // From now on only the gate listens.
  }
}

/** Runs `use` with a running cluster whose nodes have their own network namespaces. */
export const withNamespaces = (
  options: ClusterOptions,
  use: (cluster: RealCluster, network: Namespaces) => Promise<void>,
): Promise<void> =>
  withCluster(options, async (cluster) => {
    const network = await Namespaces.around(cluster);
    try {
      cluster.start();
      await cluster.ready();
      await cluster.leads(Math.max(...cluster.ids));
      await use(cluster, network);
    } finally {
      await network.end();
    }
  });
