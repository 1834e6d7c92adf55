/** All bad days, in the order of their rows. */
import type { Contest } from '../comparison/compare.ts';
import type { BadDay } from './badDay.ts';
import { deploys } from './deploys.ts';
import { oneKill, twoKills } from './kills.ts';
import { poison } from './poison.ts';
import { type Lane, sideBySide } from './sideBySide.ts';

/** The poisonous job takes longer than all the others together, and leaves the machine idle after its first minute. */
const waitingDays: readonly Lane[] = [[poison], [oneKill, twoKills, deploys]];

/** The contests run one after another. */
const contests: readonly (readonly Lane[])[] = [waitingDays];

export const badDays: readonly BadDay[] = contests.flat(2);
export const badDayContests: readonly Contest[] = contests.map(sideBySide);
