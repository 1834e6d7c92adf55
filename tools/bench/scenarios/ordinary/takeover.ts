/** How long a process that shares a folder waits after its owner is killed: for its next call, and until it runs the owner's job. */
import { median, rowMaker } from '../../engine/book.ts';
import { forkApplication } from '../../engine/children.ts';
import { type Cluster, record } from '../../engine/compare.ts';
import { VerdictBuilder } from '../../engine/own.ts';
import { type Bench, pause, settleMs } from '../../engine/stage.ts';
import type { Request } from './sharer.ts';

const scenario = 'embedded';
const maxWaitMs = 2_000;
const script = new URL('./sharer.ts', import.meta.url);

async function waitsAfterKill(dir: string, jobs: number): Promise<readonly [callMs: number, jobMs: number]> {
  const owner = forkApplication<Request, true>(script, [dir], {});
  await owner.ask({ kind: 'fill', jobs });
  await owner.ask({ kind: 'hang' });
  const guest = forkApplication<Request, true>(script, [dir], {});
  try {
    await guest.ask({ kind: 'work' });
    await pause(settleMs);
    const killedAt = performance.now();
    await owner.end();
    await guest.ask({ kind: 'call' });
    const callMs = performance.now() - killedAt;
    await guest.ask({ kind: 'run' });
    const jobMs = performance.now() - killedAt;
    await guest.ask({ kind: 'call' }); // The job's result is stored before this.
    return [callMs, jobMs];
  } finally {
    await guest.end();
  }
}

/** Only the first side can share a folder. */
export async function takeovers(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const side = clusters[0]!;
  const { isQuick, runs } = bench.wanted;
  const waits: (readonly number[])[] = [];
  // Each run has a new folder, so that the owner dies with all its jobs just written.
  for (let run = 0; run < runs; run++)
    waits.push(await waitsAfterKill(`${side.running.folders[0]}/shared-${run}`, isQuick ? 200 : 20_000));
  const rowOf = rowMaker(scenario, `${scenario} `);
  const rows = [
    rowOf('takeover call', 'the owner is killed: until calls go on', 'ms'),
    rowOf('takeover job', 'the owner is killed: until its job runs again', 'ms'),
  ];
  const judge = new VerdictBuilder();
  for (const [i, row] of rows.entries()) {
    const samples = waits.map((wait) => wait[i]!);
    const ms = median(samples);
    record(bench, row, [side], [samples]);
    judge.aim(row.id, ms, { most: maxWaitMs }, `${row.words}: ${Math.round(ms)} ms, target at most ${maxWaitMs}`);
  }
  bench.book.verdicts.push(judge.verdict(scenario, side.name));
}
