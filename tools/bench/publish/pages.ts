/** Writes a saved result into the pages. Only the text between `<!-- speed:NAME -->` and `<!-- /speed:NAME -->` changes. */
import { formatSetting, formatSummary, formatTable } from './markdown.ts';
import { findEntrants, findFigure } from './outcome.ts';
import type { Saved } from './saved.ts';
import { tables } from './tables.ts';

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
  const formatted = Object.entries(tables).map(([name, table]) => [name, formatTable(saved, table)]);
  const parts = {
    'docs/speed.md': { setting: formatSetting(saved), ...Object.fromEntries(formatted) },
    'README.md': { table: formatSummary(saved, 'en') },
    'README.es.md': { table: formatSummary(saved, 'es') },
  };
  return Object.fromEntries(Object.entries(parts).map(([file, each]) => [file, filled(file, read(file), each)]));
}

/** The figures that the pages need, but that a scenario lacks. A rate of 0 is one: a system that has stalled has not merely lost. */
function findGaps(saved: Saved, scenario: string): string[] {
  return Object.values(tables).flatMap((table) =>
    table.rows
      .filter((row) => row.scenario === scenario)
      .flatMap((row) =>
        findEntrants(saved, table, row).flatMap((system) => {
          const median = findFigure(saved, row, system)?.[0];
          if (median === undefined) return `${system} has no figure for ${row.id}`;
          return median === 0 && row.unit === '/s' ? `${system} has 0 for ${row.id}` : [];
        }),
      ),
  );
}

/** What is wrong with the saved scenarios: their failures, or else their gaps. */
export const faultsIn = (saved: Saved): readonly { readonly scenario: string; readonly words: string }[] =>
  Object.entries(saved.scenarios).flatMap(([scenario, { failures }]) =>
    (failures.length > 0 ? failures : findGaps(saved, scenario)).map((words) => ({ scenario, words })),
  );
