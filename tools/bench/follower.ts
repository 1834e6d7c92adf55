/** Compares write throughput at a follower on one machine with the release in which such writes took two round trips. */
import { ours } from './ours.ts';
import { compare } from './pairs.ts';
import type { Stage } from './stage.ts';

const release = '0.1.0';
const loads = ['socket', 'http'].flatMap((way) =>
  [16, 64, 1].map((clients) => ({ name: `${clients} at a follower, ${way}`, way, clients, window: 1, batch: 1 })),
);

export const follower = {
  name: 'follower',
  words: `closed loop at a follower, alternating with release ${release}`,
  isLong: true,
  systems: [ours],
  run: (stage: Stage): Promise<void> =>
    compare(stage, {
      scenario: 'follower',
      names: ['this release', release],
      makeOther: (node) => Object.assign(node, { release }),
      at: 'follower',
      loads,
      least: 1.1,
    }),
};
