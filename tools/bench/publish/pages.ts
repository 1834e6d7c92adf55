/** Writes a saved result into the pages. Only the text between `<!-- speed:NAME -->` and `<!-- /speed:NAME -->` changes. */

import { allSteps, outdatedIn, steps } from './plan.ts';
import { figureOf, publishedRows } from './rows.ts';
import type { Saved } from './saved.ts';
import { Sheet } from './sheet.ts';
import { furtherParts, mainParts, summary } from './tables.ts';

function filled(file: string, page: string, parts: Readonly<Record<string, string>>): string {
  return Object.entries(parts).reduce((text, [name, part]) => {
    const [begin, end] = [`<!-- speed:${name} -->\n`, `<!-- /speed:${name} -->`];
    const [from, to] = [text.indexOf(begin), text.indexOf(end)];
    if (from < 0 || to < from) throw new Error(`${file} needs the markers ${begin.trim()} and ${end} for its table`);
    return `${text.slice(0, from + begin.length)}${part}\n${text.slice(to)}`;
  }, page);
}

/** Returns the new contents of each file. `read` returns the present ones. */
export function pagesOf(saved: Saved, read: (file: string) => string): Readonly<Record<string, string>> {
  const parts = {
    'docs/speed.md': { ...mainParts(new Sheet(saved)), ...furtherParts(new Sheet(saved)) },
    'README.md': { table: summary(new Sheet(saved, 'en'), 'en') },
    'README.es.md': { table: summary(new Sheet(saved, 'es'), 'es') },
  };
  return Object.fromEntries(Object.entries(parts).map(([file, each]) => [file, filled(file, read(file), each)]));
}

/** A system that has stalled must not pass for one that has lost. */
const zerosIn = (saved: Saved, scenario: string): string[] =>
  publishedRows
    .filter((published) => published.scenario === scenario)
    .flatMap((published) =>
      published.systems
        .filter((system) => figureOf(saved, published, system)?.[0] === 0)
        .map((system) => `${system} has 0 for ${published.words}`),
    );

/** The failures, and the figures that the pages need but the result lacks. An optional scenario may be absent as a whole. */
export function faultsIn(saved: Saved): readonly { readonly scenario: string; readonly words: string }[] {
  const sheet = new Sheet(saved);
  mainParts(sheet);
  furtherParts(sheet);
  return allSteps.flatMap((step) => {
    const { scenario } = step;
    const found = saved.scenarios[scenario];
    const isRequired = steps.includes(step) && !step.isOptional;
    if (!found) return isRequired ? [{ scenario, words: 'it has not run' }] : [];
    const lacking = [...new Set(sheet.lacking.filter((each) => each.scenario === scenario).map(({ row }) => row))];
    const all =
      found.failures.length > 0 || lacking.length === 0 || outdatedIn(saved).includes(scenario)
        ? found.failures
        : [`no figure for ${lacking.join(', ')}`];
    return [...all, ...(found.isTrial ? [] : zerosIn(saved, scenario))].map((words) => ({ scenario, words }));
  });
}
