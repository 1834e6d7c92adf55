/** Helpers for scenarios that only apply to this log: access to its cluster, waiting for acknowledgements, and verdicts. */
import type { ProcessCluster } from '../../harness/cluster.ts';
import type { OwnRunning } from '../systems/ours.ts';
import type { System, WritePath } from '../systems/systems.ts';
import type { Aim, Verdict } from './book.ts';
import type { LoadStats } from './engine.ts';
import type { LoadProcess } from './load.ts';
import { pause, type Stage } from './stage.ts';

export const clusterOf = ({ running }: Stage): ProcessCluster => (running as OwnRunning).cluster;
export const wayCalled = ({ ways }: System, name: string): WritePath => {
  const found = ways.find((way) => way.name === name);
  if (!found) throw new Error(`unknown write path: ${name}`);
  return found;
};

/** The sum of the elections that the running nodes have seen. */
export async function elections({ nodes }: ProcessCluster): Promise<number> {
  let sum = 0;
  for (const node of nodes.filter(({ running }) => running)) sum += Number((await node.metrics()).leader_elections);
  return sum;
}

const mostSilenceMs = 30_000;

/** Waits until `count` messages have been acknowledged since the last mark. */
export async function untilAcknowledged(load: LoadProcess, count: number): Promise<LoadStats> {
  for (;;) {
    const seen = await load.look();
    if (seen.acknowledged >= count) return seen;
    if (seen.longestGapMs > mostSilenceMs) throw new Error(`no write was acknowledged for ${mostSilenceMs / 1000} s`);
    await pause(100);
  }
}

/** Collects checks, one line each. The verdict passes only if all the checks do. */
export class VerdictBuilder {
  readonly lines: string[] = [];
  readonly aims: Aim[] = [];
  held = true;

  look(isRight: boolean, line: string): void {
    this.lines.push(`${isRight ? 'held' : 'NOT HELD'}: ${line}`);
    if (!isRight) this.held = false;
  }
  /** Like `look`, for a value with a lower or an upper limit. */
  aim(id: string, value: number, limit: Pick<Aim, 'least' | 'most'>, line: string): void {
    const held = value >= (limit.least ?? value) && value <= (limit.most ?? value);
    this.look(held, line);
    if (Number.isFinite(value)) this.aims.push({ id, value, ...limit, held, line });
  }
  tell(line: string): void {
    this.lines.push(line);
  }
  verdict(scenario: string, system: string, series?: Verdict['series']): Verdict {
    const { held, lines, aims } = this;
    return { scenario, system, held, lines, ...(aims.length > 0 && { aims }), ...(series && { series }) };
  }
}
