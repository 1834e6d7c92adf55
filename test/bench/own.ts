/** Helpers for scenarios that only apply to this log: access to its cluster, waiting for acknowledgements, and verdicts. */
import type { RealCluster } from '../support/realCluster.ts';
import type { Verdict } from './book.ts';
import type { LoadStats } from './engine.ts';
import type { LoadProcess } from './load.ts';
import type { OwnRunning } from './ours.ts';
import { pause, type Stage } from './stage.ts';
import type { System, WritePath } from './systems.ts';

export const onlyOurs = ({ name }: System): string | null => (name === 'ours' ? null : 'is not part of this scenario');
export const clusterOf = ({ running }: Stage): RealCluster => (running as OwnRunning).cluster;
export const wayCalled = ({ ways }: System, name: string): WritePath => {
  const found = ways.find((way) => way.name === name);
  if (!found) throw new Error(`unknown write path: ${name}`);
  return found;
};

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
  held = true;

  look(isRight: boolean, line: string): void {
    this.lines.push(`${isRight ? 'held' : 'NOT HELD'}: ${line}`);
    if (!isRight) this.held = false;
  }
  tell(line: string): void {
    this.lines.push(line);
  }
  verdict(scenario: string, system: string, series?: Verdict['series']): Verdict {
    return { scenario, system, held: this.held, lines: this.lines, ...(series && { series }) };
  }
}
