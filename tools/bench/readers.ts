/** Compares delivery to a live reader at each follower with release 0.1.0, which had no replication pacing. */
import { median } from './book.ts';
import { LoadProcess } from './load.ts';
import { ours, startOurs } from './ours.ts';
import { VerdictBuilder } from './own.ts';
import { inTurns, pairsIn, turnMs } from './pairs.ts';
import { type Stage, textBytes } from './stage.ts';
import type { Running } from './systems.ts';

const release = '0.1.0';
const rate = 1000;

async function run({ system, running, folder, book, wanted }: Stage): Promise<void> {
  const old = await startOurs(folder, {}, undefined, ({ nodes }) => {
    for (const node of nodes) Object.assign(node, { release });
  });
  const load = new LoadProcess();
  const judge = new VerdictBuilder();
  const deliver = async (cluster: Running, follower: number, ms: number): Promise<number> => {
    const { leader, others } = await cluster.endpoints();
    const job = { writeAt: leader, readAt: others[follower]!, bytes: textBytes, ms, pauseMs: 0, rate };
    return (await load.deliver(system.name, 'socket', job)).latencyMs.p50;
  };
  try {
    for (const follower of [0, 1]) {
      await inTurns([running, old], 1, (cluster) => deliver(cluster, follower, 3 * wanted.warmMs));
      const [own = [], theirs = []] = await inTurns([running, old], pairsIn(wanted), (cluster) =>
        deliver(cluster, follower, 2 * turnMs),
      );
      const what = `delivery to follower ${follower + 1} at ${rate} writes/s, p50`;
      for (const [name, samples] of Object.entries({ 'this release': own, [release]: theirs })) {
        const row = { id: `readers ${follower} ${name}`, scenario: 'readers', words: `${what}, ${name}` };
        for (const ms of samples) book.add({ ...row, unit: 'ms', best: 'low' }, system.name, ms);
      }
      const ratio = median(own.map((ms, pair) => ms / theirs[pair]!));
      judge.look(ratio <= 1, `${what}: ${ratio.toFixed(2)} times that of ${release} in ${own.length} pairs`);
    }
  } finally {
    await load.end();
    await old.stop();
  }
  book.verdicts.push(judge.verdict('readers', system.name));
}

export const readers = {
  name: 'readers',
  words: `delivery to a live reader at each follower, in alternating turns with release ${release}`,
  isLong: true,
  systems: [ours],
  run,
};
