/** The tables for bad days and for many jobs, whose rows their scenarios define. */
import { lowerBoundNote, rowIdOf } from '../scenarios/badDays/badDay.ts';
import { badDays } from '../scenarios/badDays/index.ts';
import { type ScaledDay, scaledRowIdOf } from '../scenarios/badDays/scale/day.ts';
import { scaledDays } from '../scenarios/badDays/scale/index.ts';
import { triesCompared } from '../scenarios/badDays/sizes.ts';
import { captioned } from './caption.ts';
import { systemNames } from './rows.ts';
import { figureIn } from './saved.ts';
import { type Sheet, table } from './sheet.ts';

/** The units of the bad days that `Sheet` spells differently. */
const badDayUnits: Readonly<Record<string, string>> = { '': 'count', '×': '', 'jobs/s': '/s' };

const nameOf = (side: string): string => (systemNames as Record<string, string>)[side] ?? side;

/** The rows of each bad day that the main results show: those in which the systems differ. */
const briefBadDayRows: Readonly<Record<string, readonly string[]>> = {
  poison: ['dead', 'healthy', 'total'],
  'one-kill': ['recovery'],
  'two-kills': ['recovery'],
  deploys: ['gap'],
};

/** The brief table has only the highest number of tries, which is a queue's default. */
export function onBadDays(sheet: Sheet, extent: 'brief' | 'full'): string {
  const shownTries = extent === 'full' ? triesCompared : triesCompared.slice(-1);
  const columns = ['ours', 'bullmq'].flatMap((system) => shownTries.map((tries) => ({ system, tries })));
  const cell = (row: string, unit: string, system: string): string => {
    const isLowerBound = sheet.saved.scenarios['bad-days']?.loads[`${row}, ${system}`] === lowerBoundNote;
    return `${isLowerBound ? '≥ ' : ''}${sheet.figure('bad-days', row, badDayUnits[unit] ?? unit, system)}`;
  };
  return table(
    ['', ...columns.map(({ system, tries }) => `${nameOf(system)}, ${tries} ${tries === 1 ? 'try' : 'tries'}`)],
    badDays.flatMap((day) =>
      Object.entries(day.rows)
        .filter(([id]) => extent === 'full' || briefBadDayRows[day.id]?.includes(id))
        .map(([id, { words, unit }]) => [
          `${day.words}: ${words}`,
          ...columns.map(({ system, tries }) => cell(rowIdOf(day, id, tries), unit, system)),
        ]),
    ),
  );
}

/** `jobs-lookups` also counts the requests of each call, and divides its time by that in a short queue. The page leaves those rows to speed.json. */
const isDetail = (words: string): boolean => /^requests for|the same beside/.test(words);

/** The numbers of jobs with which a scenario was measured. */
function measuredSizes({ saved }: Sheet, day: ScaledDay): number[] {
  const rows = Object.keys(saved.scenarios[day.name]?.figures ?? {});
  return [...new Set(rows.map((row) => Number(row.split(' ').at(-1))))];
}

/** The table has the rows, the systems and the sizes that were measured. It is absent if there are none. */
function scaledTable(sheet: Sheet, day: ScaledDay): string | undefined {
  const { versions = {} } = sheet.saved.scenarios[day.name] ?? {};
  const has = (id: string, jobs: number, system: string): boolean =>
    figureIn(sheet.saved, day.name, scaledRowIdOf(day, id, jobs), system) !== undefined;
  const columns = measuredSizes(sheet, day)
    .flatMap((jobs) => Object.keys(versions).map((system) => ({ jobs, system })))
    .filter(({ system }) => system in systemNames)
    .filter(({ jobs, system }) => Object.keys(day.rows).some((id) => has(id, jobs, system)));
  if (columns.length === 0) return undefined;
  const rows = Object.entries(day.rows).filter(
    ([id, { words }]) => !isDetail(words) && columns.some(({ jobs, system }) => has(id, jobs, system)),
  );
  return table(
    [`\`${day.name}\``, ...columns.map(({ jobs, system }) => `${nameOf(system)}, ${sheet.number(jobs, 'count')} jobs`)],
    rows.map(([id, { words, unit }]) => [
      words,
      ...columns.map(({ jobs, system }) =>
        has(id, jobs, system)
          ? sheet.figure(day.name, scaledRowIdOf(day, id, jobs), badDayUnits[unit] ?? unit, system)
          : '',
      ),
    ]),
  );
}

const unpublished = 'These scenarios have no published figures yet.';

export const withManyJobs = (sheet: Sheet): string =>
  scaledDays
    .flatMap((day) => {
      const text = scaledTable(sheet, day);
      return text === undefined ? [] : captioned(sheet, [day.name], text);
    })
    .join('\n\n') || unpublished;

/** The rows that the main results show, by scenario and id. N stands for the largest number of jobs that was measured. */
const briefRows: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'jobs-results': { alone: 'drain N jobs', awaited: 'the same, with every result awaited' },
  'jobs-deaths': { done: 'N jobs succeed, 50 ms away', dead: 'N jobs die, 50 ms away' },
  'jobs-retry': { 'act alone': 'retry N jobs' },
  'jobs-cancel': {
    'act alone': 'cancel N jobs',
    share: "another queue's rate during such a call ÷ before",
  },
  'jobs-lookups': {
    status: 'status of one job among N',
    counts: 'count N jobs',
    'a page of waiting jobs': 'list 100 of N jobs',
  },
};

export const briefScenarios: readonly string[] = Object.keys(briefRows);

export function manyJobsInBrief(sheet: Sheet): string {
  const sides = ['ours', 'bullmq'];
  const rows = Object.entries(briefRows).flatMap(([name, labels]) => {
    const day = scaledDays.find((each) => each.name === name)!;
    const jobs = Math.max(...measuredSizes(sheet, day));
    return Object.entries(labels).flatMap(([id, label]) => {
      const { unit } = day.rows[id]!;
      const figures = sides.map((side) => figureIn(sheet.saved, name, scaledRowIdOf(day, id, jobs), side));
      if (figures.every((figure) => figure === undefined)) return [];
      const cells = figures.map((figure) => (figure ? sheet.number(figure[0], badDayUnits[unit] ?? unit) : ''));
      return [[label.replace('N', sheet.number(jobs, 'count')), ...cells]];
    });
  });
  return rows.length === 0 ? unpublished : captioned(sheet, briefScenarios, table(['', ...sides.map(nameOf)], rows));
}
