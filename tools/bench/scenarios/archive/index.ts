/** Checks the archive's speed targets against SeaweedFS, an S3 server that shares this machine with the nodes and the load. */
import { VerdictBuilder } from '../../engine/own.ts';
import type { Stage } from '../../engine/stage.ts';
import { measureLag } from './lag.ts';
import { measureReads } from './reads.ts';
import { archived, scenario } from './setup.ts';
import { measureWrites } from './writes.ts';

async function run(stage: Stage): Promise<void> {
  const judge = new VerdictBuilder();
  try {
    for (const measure of [measureReads, measureWrites, measureLag]) await measure(stage, judge);
  } finally {
    if (judge.lines.length > 0) stage.book.verdicts.push(judge.verdict(scenario, stage.system.name));
  }
}

export const archive = {
  name: scenario,
  words: 'an archive in S3: its cost to writes, its lag, and reads and restores beside a plain download',
  isLong: true,
  systems: [archived],
  run,
};
