/** The times that a user waits for, beside those of the last release. None of them may get worse. */
import { regions } from '../../../scripts/wan/regions.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { type Comparison, judging, noWorse } from '../comparison/compare.ts';
import { delivery } from '../comparison/contests.ts';
import { failoverGap } from '../comparison/costs.ts';
import { ours, writableReleaseNodes } from '../ours.ts';
import { importTime } from './importTime.ts';
import { regionWrites } from './regionWrites.ts';

const scenario = 'release-times';
const judgedRows = [
  'delivery idle p50',
  'delivery 1000 p50',
  ...['failover', ...regions.map((region) => `write ${region}`)].map((id) => `${scenario} ${id}`),
];

export const releaseTimes: Comparison = {
  name: scenario,
  words: `importing the client, delivery at a follower, the failover gap and a write from each region, beside ${comparedRelease}`,
  isLong: true,
  sides: () => [
    { name: ours.name, system: ours, way: 'socket' },
    { name: comparedRelease, system: writableReleaseNodes, way: 'socket' },
  ],
  contests: () => [
    importTime,
    ...delivery('idle', 1000),
    failoverGap,
    regionWrites,
    judging(judgedRows, [ours.name, comparedRelease], noWorse('low')),
  ],
};
