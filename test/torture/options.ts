/** What a torture run does: its clients, its faults and its length. */
import type { Violation } from '../history/history.ts';
import type { RealCluster } from '../support/realCluster.ts';
import type { Fault } from './fault.ts';

export interface TortureOptions {
  readonly seed: string;
  readonly nodes: number;
  readonly clients: number;
  /** The number of additional clients that use the client library. */
  readonly library?: number;
  /** The number of users of named streams. This and the next two default to `usualUsers`, or to none with a sick node. */
  readonly streams?: number;
  /** The number of worker processes in a consumer group. They are killed and paused, whichever `faults` hit the nodes. */
  readonly workers?: number;
  /** The number of clients that transfer money between replicated accounts. */
  readonly tellers?: number;
  /** Whether each start of a node randomly picks the current release or the last one. */
  readonly releases?: boolean;
  /** A kept release that the nodes `at` run throughout. The shops use its library, because nodes are updated first. */
  readonly release?: { readonly version: string; readonly at: readonly number[] } | undefined;
  /** Whether the nodes have an archive, and each episode trims the log. Default: true, except with a sick node. */
  readonly trims?: boolean;
  /** Whether a client writes and deletes large streams, so that every node must compact. Default: false. */
  readonly churn?: boolean;
  readonly faults: readonly Fault[];
  /** A duration, a number of episodes, or how many times to run each fault. Faults that have not started by `orMs` are skipped. */
  readonly length:
    | { readonly minutes: number }
    | { readonly episodes: number }
    | { readonly rounds: number; readonly orMs?: number };
  /** The probability of adding an overlapping fault, and (`together`) the maximum number of faults at once. */
  readonly overlap?: number;
  readonly together?: number;
  /** The longest pause between episodes. */
  readonly calmMs?: number;
  /** A client's average pause after a call. */
  readonly thinkMs?: number;
  /** Called with one line of output for each episode. */
  readonly say: (line: string) => void;
  /** Called with the cluster after the nodes have stopped, and before its folder is removed. */
  readonly atEnd?: (cluster: RealCluster, violations: readonly Violation[]) => void;
}

export const usualUsers = { streams: 4, workers: 3, tellers: 3 } as const;

/** How long the longest fault of a sick node lasts, or 0 if there is none. The shops' leases and the calm times scale with it. */
export const sickMsOf = (faults: readonly Fault[]): number => Math.max(0, ...faults.map(({ sickMs = 0 }) => sickMs));

/** Whether the run has trims and the usual users of streams. The shops of a sick node need the streams for themselves. */
export const isUsual = ({ faults }: TortureOptions): boolean => sickMsOf(faults) === 0;

export const countOf = (users: keyof typeof usualUsers, options: TortureOptions): number =>
  options[users] ?? (isUsual(options) ? usualUsers[users] : 0);
