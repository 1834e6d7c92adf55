/** The tables for bad days and for many jobs, whose rows their scenarios define. */
import { lowerBoundNote, rowIdOf } from '../badDays/badDay.ts';
import { badDays } from '../badDays/index.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { type ScaledDay, scaledRowIdOf } from '../badDays/scale/day.ts';
import { scaledDays } from '../badDays/scale/index.ts';
import { triesCompared } from '../badDays/sizes.ts';
import { aimIdOf } from '../comparison/compare.ts';
import { captioned } from './caption.ts';
import { systemNames } from './rows.ts';
import { figureIn } from './saved.ts';
import { type Sheet, table } from './sheet.ts';

/** The units of the bad days that `Sheet` spells differently. */
const badDayUnits: Readonly<Record<string, string>> = { '': 'count', '×': '', 'jobs/s': '/s' };

/** A release is shown under its version. */
const nameOf = (side: string): string => (systemNames as Record<string, string>)[side] ?? side;

export function onBadDays(sheet: Sheet): string {
  const hasRelease = sheet.saved.scenarios['bad-days']?.versions[comparedRelease] !== undefined;
  const sides = ['ours', ...(hasRelease ? [comparedRelease] : []), 'bullmq'];
  const columns = sides.flatMap((system) => triesCompared.map((tries) => ({ system, tries })));
  const cell = (row: string, unit: string, system: string): string => {
    const isLowerBound = sheet.saved.scenarios['bad-days']?.loads[`${row}, ${system}`] === lowerBoundNote;
    return `${isLowerBound ? '≥ ' : ''}${sheet.figure('bad-days', row, badDayUnits[unit] ?? unit, system)}`;
  };
  return table(
    ['', ...columns.map(({ system, tries }) => `${nameOf(system)}, ${tries} ${tries === 1 ? 'try' : 'tries'}`)],
    badDays.flatMap((day) =>
      Object.entries(day.rows).map(([id, { words, unit }]) => [
        `${day.words}: ${words}`,
        ...columns.map(({ system, tries }) => cell(rowIdOf(day, id, tries), unit, system)),
      ]),
    ),
  );
}

/** `jobs-lookups` also counts the requests of each call, and divides its time by that in a short queue. The page leaves those rows to speed.json. */
const isDetail = (words: string): boolean => /^requests for|the same beside/.test(words);

/** The table has the rows, the systems and the sizes that were measured. It is absent if there are none. */
function partsOf(sheet: Sheet, day: ScaledDay): string[] {
  const { figures = {}, versions = {}, values = {} } = sheet.saved.scenarios[day.name] ?? {};
  const has = (id: string, jobs: number, system: string): boolean =>
    figureIn(sheet.saved, day.name, scaledRowIdOf(day, id, jobs), system) !== undefined;
  const sizes = [...new Set(Object.keys(figures).map((row) => Number(row.split(' ').at(-1))))];
  const columns = sizes
    .flatMap((jobs) => Object.keys(versions).map((system) => ({ jobs, system })))
    .filter(({ system }) => system in systemNames || system === comparedRelease)
    .filter(({ jobs, system }) => Object.keys(day.rows).some((id) => has(id, jobs, system)));
  if (columns.length === 0) return [];
  const rows = Object.entries(day.rows).filter(
    ([id, { words }]) => !isDetail(words) && columns.some(({ jobs, system }) => has(id, jobs, system)),
  );
  const ratios = sizes.flatMap((jobs) => {
    const ratio = values[aimIdOf(scaledRowIdOf(day, 'cpu', jobs), ['ours', comparedRelease])];
    return ratio === undefined
      ? []
      : `With ${sheet.number(jobs, 'count')} jobs, this log's CPU time ÷ that of ${comparedRelease} is ${sheet.number(ratio)}.`;
  });
  return [
    table(
      [
        `\`${day.name}\``,
        ...columns.map(({ jobs, system }) => `${nameOf(system)}, ${sheet.number(jobs, 'count')} jobs`),
      ],
      rows.map(([id, { words, unit }]) => [
        words,
        ...columns.map(({ jobs, system }) =>
          has(id, jobs, system)
            ? sheet.figure(day.name, scaledRowIdOf(day, id, jobs), badDayUnits[unit] ?? unit, system)
            : '',
        ),
      ]),
    ),
    ...ratios,
  ];
}

export const withManyJobs = (sheet: Sheet): string =>
  scaledDays
    .flatMap((day) => {
      const parts = partsOf(sheet, day);
      return parts.length === 0 ? [] : captioned(sheet, [day.name], parts.join('\n\n'));
    })
    .join('\n\n') || 'These scenarios have no published figures yet.';
