/** Compaction's part of a random run: garbage, faults that are aimed at it, and the checks after healing. */
import type { FailpointName } from '../../../actors/ports.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { FaultContext, Wire } from '../faults.ts';
import { checkGarbage, checkKeys, checkRest } from './checks.ts';
import { GarbageWriter } from './garbage.ts';

export const rewriteSteps: readonly FailpointName[] = [
  'rewrite.created',
  'rewrite.written',
  'rewrite.renamed',
  'rewrite.exchanged',
];
const aimEveryMs = 2500;

export class CompactionRun {
  readonly garbage: GarbageWriter;
  readonly #place: FaultContext;
  readonly #random: SeededRandom;
  readonly #note: (words: string) => void;
  #isAiming = false;

  constructor(place: FaultContext, random: SeededRandom, note: (words: string) => void) {
    this.#place = place;
    this.#random = random;
    this.#note = note;
    this.garbage = new GarbageWriter(place.cluster, random.fork('garbage'));
  }

  start(): void {
    this.#isAiming = true;
    this.#aimLater();
  }
  heal(): void {
    this.#isAiming = false;
  }

  #aimLater(): void {
    const random = this.#random;
    this.#place.later(random.between(0, 2 * aimEveryMs), () => {
      if (!this.#isAiming) return;
      const node = random.pick(this.#place.cluster.nodes);
      if (random.chance(0.5)) this.#leaveBehind(node);
      else this.#crashInRewrite(node);
      this.#aimLater();
    });
  }
  #crashInRewrite(node: NodeId): void {
    const step = this.#random.pick(rewriteSteps);
    this.#place.cluster.crashAtFailpoint(node, step, 1 + this.#random.int(2));
    this.#note(`crash of ${node} at ${step}`);
  }
  /** The others compact what this node misses. */
  #leaveBehind(node: NodeId): void {
    const others = this.#place.cluster.nodes.filter((id) => id !== node);
    const wires = others.flatMap((id): Wire[] => [
      [id, node],
      [node, id],
    ]);
    this.#place.cut(wires, this.#random.between(1500, 5000));
    this.#note(`${node} is left behind`);
  }

  /** Call this whenever a node is sent a compacted batch. Now and then, it or its leader dies in the middle of catching up. */
  received(node: NodeId): void {
    const { cluster } = this.#place;
    const random = this.#random;
    if (!this.#isAiming || !random.chance(0.05)) return;
    this.#place.later(random.between(0, 5), () => {
      const victim = random.chance(0.6) ? cluster.leader : node;
      if (!this.#isAiming || victim === null) return;
      this.#note(`${victim} dies while ${node} catches up`);
      if (random.chance(0.5)) cluster.kill(victim);
      else cluster.crash(victim, { silent: false });
    });
  }

  /** The checks at the end of the liveness phase. */
  finish(nodes: readonly NodeId[]): void {
    const { cluster } = this.#place;
    checkRest(cluster);
    for (const node of nodes.filter((id) => cluster.serves(id))) {
      checkKeys(cluster, node);
      checkGarbage(cluster, node);
    }
  }
}
