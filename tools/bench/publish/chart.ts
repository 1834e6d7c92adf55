/** Draws the published comparisons as bars. */
import { drawn } from '../engine/picture.ts';
import { figureOf, publishedRows, systemNames } from './rows.ts';
import { isTrial, type Saved } from './saved.ts';
import { machineSentence, otherMachinesOf } from './tables.ts';

export const chartFile = 'docs/pictures/speed.svg';

const barsOf = (saved: Saved) => ({
  rows: publishedRows
    .filter((published) => figureOf(saved, published, 'ours'))
    .map(({ scenario, panel, words, unit, best }) => ({
      id: words,
      scenario: panel,
      words,
      unit: unit === '/s' ? `${scenario === 'workflows' ? 'workflows' : 'messages'}/s` : unit,
      best,
    })),
  figures: publishedRows.flatMap((published) =>
    published.systems.flatMap((system) => {
      const [median, min = 0, max = 0] = figureOf(saved, published, system) ?? [];
      return median === undefined
        ? []
        : [{ row: published.words, system: systemNames[system], median, min, max, samples: [] }];
    }),
  ),
});

export function chartOf(saved: Saved): string {
  const when = 'docs/speed.md gives the commit, the date and the versions of each figure.';
  const heading = isTrial(saved)
    ? 'A quick trial run on a busy machine: do not rely on it'
    : 'Three nodes on one machine';
  const machines =
    otherMachinesOf(saved).length === 0 ? machineSentence(saved) : 'The panels come from different machines.';
  return drawn(barsOf(saved), heading, [when, `${machines} Bars are medians, and lines are ranges.`]);
}
