/** The line under each published table, which says where its figures come from. */
import { systemNames } from './rows.ts';
import type { Sheet } from './sheet.ts';

/** The version that is saved for a library's side is that of its server. */
const servers: Readonly<Record<string, string>> = {
  ...systemNames,
  bullmq: 'Redis',
  'pg-boss': 'Postgres',
  dbos: 'Postgres',
};

/** Puts the commit, the date, the rivals' versions and any unusual options under a table. */
export function captioned(sheet: Sheet, scenarios: readonly string[], text: string): string {
  const found = scenarios.flatMap((name) => sheet.saved.scenarios[name] ?? []);
  const versions = found
    .flatMap((each) => Object.entries(each.versions))
    .flatMap(([side, version]) => (side !== 'ours' && servers[side] ? `${servers[side]} ${version}` : []));
  const overrides = found.flatMap((each) => (each.overrides ? `\`${each.overrides}\`` : []));
  const listed = (label: string, items: string[]): string[] =>
    items.length === 0 ? [] : [`${label}: ${[...new Set(items)].join(', ')}.`];
  const caption = [sheet.source(scenarios), ...listed('Servers', versions), ...listed('Options', overrides)].join(' ');
  return found.length === 0 ? text : `${text}\n\n*${caption}*`;
}
