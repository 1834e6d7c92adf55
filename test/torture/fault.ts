/**
 * Defines a fault and what it may touch. This is the only interface between the faults and the runner.
 *
 * - A fault repairs everything that it broke before it resolves. If it fails, it still repairs, and then rejects.
 * - A fault acquires nodes with `world.take`, so that overlapping faults never share a node, and releases them once they are
 *   repaired. A fault that affects every node or the whole network sets `alone`.
 * - All randomness comes from the seeded source. What a fault learns from the cluster, such as who leads, may differ between
 *   runs.
 */

import type { RealCluster } from '../support/realCluster.ts';
import type { SeededRandom } from '../support/seededRandom.ts';

/** A node's state, as shown in the chart of the run. */
export type NodeState = 'up' | 'down' | 'paused' | 'cut' | 'slow' | 'disk' | 'clock' | 'unsteady';

export interface World {
  readonly cluster: RealCluster;
  /** Acquires a node that no other fault holds, preferring `wanted` if it is free. */
  take(random: SeededRandom, wanted?: number): number;
  /** Releases a node after it has been repaired. */
  giveBack(id: number): void;
  /** The current leader, or the most recent one if there is none. */
  leader(): number;
  /** Records the node's new state. The runner never does this by itself. */
  mark(id: number, state: NodeState): void;
  pause(ms: number): Promise<void>;
  /** Records that the rest of this fault cannot run on this machine, and why. */
  skip(reason: string): void;
  /** Registers cleanup (mounts, namespaces) to run after all nodes have stopped. Cleanups run in reverse order. */
  atEnd(undo: () => void | Promise<void>): void;
}

/** Something that a run skipped, and why. */
export interface Skipped {
  readonly name: string;
  readonly reason: string;
}

export interface Fault {
  readonly name: string;
  /** Why the fault cannot run on this machine, if it cannot. This is read before the nodes start. */
  readonly needs?: string | undefined;
  /** Whether no other fault may run at the same time. */
  readonly alone?: boolean;
  /** How long it lasts, if it is the fault of a sick node (sick/faults.ts). A run with such a fault has shops. */
  readonly sickMs?: number;
  /** Runs once before any node starts, for example to mount a data directory or to create namespaces. */
  readonly prepare?: (world: World) => Promise<void>;
  /** Breaks something, waits, and repairs it. Resolves with a short description, such as `kill 2 for 0.4 s`. */
  readonly run: (world: World, random: SeededRandom) => Promise<string>;
}

/** Marks these nodes with `state` while `during` runs. Then repairs and releases them, even if `during` throws. */
export async function broken(
  world: World,
  ids: readonly number[],
  state: NodeState,
  doing: { during(): Promise<void>; mend(): void | Promise<void> },
): Promise<void> {
  for (const id of ids) world.mark(id, state);
  try {
    await doing.during();
  } finally {
    await doing.mend();
    for (const id of ids) {
      world.mark(id, 'up');
      world.giveBack(id);
    }
  }
}

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
