/**
 * The scenario `bad-days` measures what crashes and deploys cost a queue on an aged log. This file lists the days in the order of their rows.
 *
 * One worker process at a time runs 100 jobs of 1 s, with leases of 30 s and a back-off of 1 s (sizes.ts). Each figure is a single
 * measurement, and a wait that reaches its limit is published with `≥`. The 100 slots limit the rates, so if those are far below 100/s, the
 * machine was too busy. bullJobs.ts has BullMQ's settings.
 */
import type { Scenario } from '../../engine/compare.ts';
import { wantsRow } from '../../engine/stage.ts';
import { comparedReleaseNodes, ours } from '../../systems/ours.ts';
import { loneRedis } from '../../systems/peers/redis.ts';
import { age } from '../shop/ageing.ts';
import type { BadDay } from './badDay.ts';
import { deploys } from './deploys.ts';
import { oneKill, twoKills } from './kills.ts';
import { comparedRelease } from './libraries.ts';
import { poison } from './poison.ts';
import { type Lane, sideBySide } from './sideBySide.ts';

/** The poison job takes longer than all the others together, and leaves the machine idle after its first minute. */
const lanes: readonly Lane[] = [[poison], [oneKill, twoKills, deploys]];

export const badDays: readonly BadDay[] = lanes.flat();

export const badDayScenario: Scenario = {
  name: 'bad-days',
  words: 'what killed workers, deploys and a poison job cost a queue, on an aged log, beside BullMQ',
  minutes: 16,
  rows: badDays.map(({ id }) => id),
  sides: [
    { name: 'ours', system: ours, prepare: age },
    { name: comparedRelease, system: comparedReleaseNodes(), prepare: age },
    { name: 'bullmq', system: loneRedis },
  ],
  contests(wanted) {
    const chosen = lanes.map((lane) => lane.filter(({ id }) => wantsRow(wanted, id)));
    return [sideBySide(chosen.filter((lane) => lane.length > 0))];
  },
};
