/**
 * Measures what clients notice while a cluster of the last release moves to required TLS and to a new secret through rolling restarts. It
 * reports each step's longest gap in acknowledged writes, next to that of a rolling restart that changes nothing.
 */
import { encrypted, oldSecret, roll, type Step, steps } from '../../test/support/changeover.ts';
import { lastRelease } from '../../test/support/releases.ts';
import { rowMaker } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours, startOurs } from './ours.ts';
import { VerdictBuilder } from './own.ts';
import { pause, type Stage, textBytes, words } from './stage.ts';

const calm: Step = { words: 'to what it is already', change: () => {} };
const gapRow = rowMaker('changeover', 'changeover-');
const mostMs = 200;
/** How long to keep measuring after a restart. The preferred leader regains leadership two seconds after it has caught up. */
const afterMs = 4_000;

export const changeover = {
  name: 'changeover',
  words: 'a cluster of the last release switches to required TLS and a new secret: longest gap in acknowledged writes',
  isLong: true,
  systems: [ours],
  run: async ({ system, folder, wanted, book, say }: Stage): Promise<void> => {
    const old = await startOurs(folder, { envOf: () => ({ CLUSTER_SECRET: oldSecret }) }, undefined, ({ nodes }) => {
      for (const node of nodes) node.release = lastRelease;
    });
    const judge = new VerdictBuilder();
    try {
      const { leader, others } = await old.endpoints();
      const job = { at: [leader, ...others], clients: 9, window: 8, batch: 1, bytes: textBytes, rate: 1_000 };
      const load = await LoadProcess.start(system.name, 'http', job);
      try {
        await pause(wanted.warmMs);
        for (const step of [calm, ...steps]) {
          await load.mark();
          await roll(old.cluster, step, () => pause(afterMs));
          await pause(afterMs);
          const { longestGapMs, acknowledged } = await load.look();
          const name = `from ${lastRelease}, ${step.words}`;
          const row = gapRow(`${1 + steps.indexOf(step)}`, `${name}: longest gap`, 'ms');
          book.add(row, system.name, longestGapMs);
          const isDone = step === calm || (await encrypted(old.cluster)).every((links) => links === '11');
          const line = `${name}: longest gap ${words(longestGapMs)} ms, ${words(acknowledged)} writes`;
          judge.look(longestGapMs < mostMs && isDone, line);
          say(`    ${judge.lines.at(-1)}`);
        }
      } finally {
        await load.end();
      }
    } finally {
      await old.stop();
    }
    book.verdicts.push(judge.verdict('changeover', system.name));
  },
};
