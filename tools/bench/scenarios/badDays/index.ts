/**
 * The scenario `bad-days` measures what crashes and deploys cost a queue on an aged log. This file lists the days in the order of their rows.
 *
 * One worker process at a time runs 100 jobs of 1 s, with leases of 30 s and a back-off of 1 s (sizes.ts). Each figure is a single
 * measurement, and a wait that reaches its limit is published with `≥`. The 100 slots limit the rates, so if those are far below 100/s, the
 * machine was too busy. bullJobs.ts has BullMQ's settings.
 */
import type { BenchOptions } from '../../engine/commandLine.ts';
import { type Contest, judging, keepsPace } from '../../engine/compare.ts';
import { wantsRow } from '../../engine/stage.ts';
import { type BadDay, rowIdOf } from './badDay.ts';
import { deploys } from './deploys.ts';
import { oneKill, twoKills } from './kills.ts';
import { comparedRelease } from './libraries.ts';
import { poison } from './poison.ts';
import { type Lane, sideBySide } from './sideBySide.ts';
import { triesCompared } from './sizes.ts';

/** The poison job takes longer than all the others together, and leaves the machine idle after its first minute. */
const lanes: readonly Lane[] = [[poison], [oneKill, twoKills, deploys]];

export const badDays: readonly BadDay[] = lanes.flat();

const aimsOf = (day: BadDay): Contest[] =>
  day.judged.map((row) => {
    const ids = triesCompared.map((tries) => rowIdOf(day, row, tries));
    return judging(ids, ['ours', comparedRelease], keepsPace(day.rows[row]!.best ?? 'low'));
  });

export function badDayContests(wanted: BenchOptions): readonly Contest[] {
  const chosen = lanes.map((lane) => lane.filter(({ id }) => wantsRow(wanted, id))).filter((lane) => lane.length > 0);
  return [sideBySide(chosen), ...chosen.flat().flatMap(aimsOf)];
}
