/**
 * What stands for a line of the changelog: a program of the last release that would notice if the change went too far, or a reason.
 *
 * The released programs were all written before the change that they are meant to judge, so they notice it only by luck. A new rule
 * usually has tests for what it should catch, and none for the nearest case that it should leave alone. A program stays after its line
 * has been released.
 */
import type { World } from './world.ts';

interface Lines {
  /** For each line of the changelog that this stands for, a phrase that no other line has. */
  readonly lines: readonly string[];
}

/** It uses only what the release has, and must pass on that release too. Its names must differ from those of the other programs. */
export interface Program extends Lines {
  /** What the program relies on. */
  readonly name: string;
  /** The rights of its tokens, each as in a file of tokens. */
  readonly rights?: readonly string[];
  /** It has nodes of its own to break, fill or wait for, and runs only in the soak. The others share one node, and run at the same time. */
  readonly nodes?: OwnNodes;
  run(world: World): Promise<void>;
}

export interface OwnNodes {
  readonly count: number;
  /** What is wrong with the clock or the disk of every one of them. */
  readonly symptoms?: { readonly aheadMs?: number; readonly writeMs?: number };
}

export interface Reason extends Lines {
  /** Why no correct program of the release can notice the change. */
  readonly reason: string;
}

export type Change = Program | Reason;
