/** The tables for bad days and for many jobs, whose rows their scenarios define. */
import { lowerBoundNote, rowIdOf } from '../badDays/badDay.ts';
import { badDays } from '../badDays/index.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { scaledRowIdOf, sizesOf } from '../badDays/scale/day.ts';
import { scaledDays } from '../badDays/scale/index.ts';
import { triesCompared } from '../badDays/sizes.ts';
import { type SystemName, systemNames } from './rows.ts';
import { figureIn } from './saved.ts';
import { type Sheet, table } from './sheet.ts';

/** The units of the bad days that `Sheet` spells differently. */
const badDayUnits: Readonly<Record<string, string>> = { '': 'count', '×': '', 'jobs/s': '/s' };

export function onBadDays(sheet: Sheet): string {
  const columns = (['ours', 'bullmq'] as const).flatMap((system) => triesCompared.map((tries) => ({ system, tries })));
  const cell = (row: string, unit: string, system: SystemName): string => {
    const isLowerBound = sheet.saved.scenarios['bad-days']?.loads[`${row}, ${system}`] === lowerBoundNote;
    return `${isLowerBound ? '≥ ' : ''}${sheet.figure('bad-days', row, badDayUnits[unit] ?? unit, system)}`;
  };
  return table(
    ['', ...columns.map(({ system, tries }) => `${systemNames[system]}, ${tries} ${tries === 1 ? 'try' : 'tries'}`)],
    badDays.flatMap((day) =>
      Object.entries(day.rows).map(([id, { words, unit }]) => [
        `${day.words}: ${words}`,
        ...columns.map(({ system, tries }) => cell(rowIdOf(day, id, tries), unit, system)),
      ]),
    ),
  );
}

/** A table for each of these scenarios that the result has, with a column for each system and size. */
export function withManyJobs(sheet: Sheet): string {
  const names = { ours: systemNames.ours, [comparedRelease]: comparedRelease, bullmq: systemNames.bullmq };
  const tables = scaledDays.flatMap((day) => {
    const has = (id: string, jobs: number, system: string): boolean =>
      figureIn(sheet.saved, day.name, scaledRowIdOf(day, id, jobs), system) !== undefined;
    const columns = sizesOf(day.jobs)
      .flatMap((jobs) => Object.entries(names).map(([system, name]) => ({ jobs, system, name })))
      .filter(({ jobs, system }) => Object.keys(day.rows).some((id) => has(id, jobs, system)));
    if (columns.length === 0) return [];
    return table(
      [`\`${day.name}\``, ...columns.map(({ jobs, name }) => `${name}, ${sheet.number(jobs, 'count')} jobs`)],
      Object.entries(day.rows).map(([id, { words, unit }]) => [
        words,
        ...columns.map(({ jobs, system }) =>
          has(id, jobs, system)
            ? sheet.figure(day.name, scaledRowIdOf(day, id, jobs), badDayUnits[unit] ?? unit, system)
            : '',
        ),
      ]),
    );
  });
  return tables.join('\n\n') || 'These scenarios have no published figures yet.';
}
