/**
 * The state of a torture run: which nodes faults hold, each node's state and the leader. It polls the nodes and records changes.
 */

import { now } from '../support/loadClient.ts';
import { pause, type RealCluster } from '../support/realCluster.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { NodeState, Skipped, World } from './fault.ts';

export interface Mark {
  readonly node: number;
  readonly state: NodeState;
  readonly at: number;
}
/** A change in whether a node reports itself as healthy. */
export interface Readiness {
  readonly node: number;
  readonly ready: boolean;
  readonly at: number;
}
/** The start of a leader term. `leader` is null if no majority agrees on a leader. */
export interface ObservedLeaderTerm {
  readonly leader: number | null;
  readonly at: number;
}

/** Reading the metrics costs more than a health check, so it is done less often. */
const looksPerCount = 10;

export class TortureWorld implements World {
  readonly cluster: RealCluster;
  readonly marks: Mark[] = [];
  readonly reigns: ObservedLeaderTerm[] = [];
  readonly readiness: Readiness[] = [];
  readonly skipped: Skipped[] = [];
  /** The highest count of causality violations that any node has reported. */
  causalityViolations = 0;
  readonly #held = new Set<number>();
  readonly #undos: (() => void | Promise<void>)[] = [];
  readonly #named = new Map<number, number | null>();
  #lastLeader = 0;
  #watching: Promise<unknown> | undefined;
  #ended = false;

  constructor(cluster: RealCluster) {
    this.cluster = cluster;
  }

  take(random: SeededRandom, wanted?: number): number {
    const free = this.cluster.ids.filter((id) => !this.#held.has(id));
    if (free.length === 0) throw new Error('every node already has a fault');
    const drawn = random.pick(free);
    const id = wanted !== undefined && free.includes(wanted) ? wanted : drawn;
    this.#held.add(id);
    return id;
  }
  giveBack(id: number): void {
    this.#held.delete(id);
  }
  leader(): number {
    return this.#lastLeader;
  }
  mark(node: number, state: NodeState): void {
    this.marks.push({ node, state, at: now() });
  }
  pause(ms: number): Promise<void> {
    return pause(ms);
  }
  skip(reason: string, name = 'part of a fault'): void {
    this.skipped.push({ name, reason });
  }
  atEnd(undo: () => void | Promise<void>): void {
    this.#undos.push(undo);
  }

  /** Runs the registered cleanups. Call it after all nodes have stopped. */
  async takeDown(): Promise<void> {
    for (const undo of this.#undos.splice(0).reverse()) await undo();
  }

  /** Polls every node for its health and its leader until `stopWatching` is called. */
  watch(everyMs: number): void {
    this.#watching = Promise.all(this.cluster.ids.map((id) => this.#watchNode(id, everyMs)));
  }
  async stopWatching(): Promise<void> {
    this.#ended = true;
    await this.#watching;
  }

  async #watchNode(id: number, everyMs: number): Promise<void> {
    const node = this.cluster.node(id);
    let countAt = 0;
    let wasReady: boolean | undefined;
    while (!this.#ended) {
      const health = node.running ? await node.health() : undefined;
      this.#note(id, health && typeof health.json.leader_id === 'number' ? health.json.leader_id : null);
      const ready = health?.status === 200;
      if (ready !== wasReady) this.readiness.push({ node: id, ready, at: now() });
      wasReady = ready;
      if (health && now() >= countAt) {
        countAt = now() + looksPerCount * everyMs;
        await this.count(id);
      }
      await pause(everyMs);
    }
  }

  async count(id: number): Promise<void> {
    try {
      const { causality_violations: found } = await this.cluster.node(id).metrics();
      this.causalityViolations = Math.max(this.causalityViolations, found as number);
    } catch {
      // The node has gone down in the meantime.
    }
  }

  #note(id: number, named: number | null): void {
    this.#named.set(id, named);
    const leader = this.#namedByMost();
    if (leader !== null) this.#lastLeader = leader;
    if (this.reigns.at(-1)?.leader !== leader) this.reigns.push({ leader, at: now() });
  }
  #namedByMost(): number | null {
    const counts = new Map<number, number>();
    for (const named of this.#named.values()) if (named !== null) counts.set(named, (counts.get(named) ?? 0) + 1);
    for (const [leader, count] of counts) if (count * 2 > this.cluster.ids.length) return leader;
    return null;
  }
}
