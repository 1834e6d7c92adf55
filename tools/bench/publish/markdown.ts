/** Turns a saved result into the Markdown that stands between the markers of the pages. */
import { lowerBoundNote } from '../scenarios/badDays/badDay.ts';
import { findEntrants, findFigure, judgeRow, type Outcome } from './outcome.ts';
import type { Saved } from './saved.ts';
import { type PublishedRow, type Rival, rivals, type Table, tables } from './tables.ts';

type Language = 'en' | 'es';

const phrases = {
  en: {
    own: 'this log',
    result: 'result',
    wins: 'wins',
    loses: 'loses',
    ties: 'ties',
    narrowly: 'narrowly',
    absent: 'not measured',
    synced: 'synced before the response by',
    syncedBy: { majority: 'a majority', none: 'no node', one: 'one node' },
  },
  es: {
    own: 'este registro',
    result: 'resultado',
    wins: 'gana',
    loses: 'pierde',
    ties: 'empata',
    narrowly: 'por poco',
    absent: 'sin medir',
    synced: 'en disco antes de responder en',
    syncedBy: { majority: 'una mayoría', none: 'ningún nodo', one: 'un nodo' },
  },
} as const;

type Cells = readonly string[];

const formatGrid = (head: Cells, rows: readonly Cells[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`.replace(/ {2,}/g, ' ')).join('\n');

/** Ratios and short times get two decimals. */
function formatNumber(value: number, unit: string, language: Language): string {
  const digits = ['%', '/s', ''].includes(unit) || value >= 10 ? 0 : 2;
  const text = value.toLocaleString(language, {
    minimumFractionDigits: digits,
    maximumFractionDigits: digits,
    useGrouping: 'always',
  });
  return unit === '' || unit === '×' ? text : `${text}${unit === '/s' ? '' : ' '}${unit}`;
}

function formatResult({ own }: Table, { winner, isNarrow }: Outcome, language: Language): string {
  const { wins, loses, ties, narrowly } = phrases[language];
  if (winner === undefined) return ties;
  const verb = winner in own ? wins : loses;
  return isNarrow ? `${verb} ${narrowly}` : verb;
}

/** The row's figure in each of the columns. The winner's is bold. */
function formatFigures(saved: Saved, table: Table, row: PublishedRow, columns: Cells, language: Language): Cells {
  const entrants = findEntrants(saved, table, row);
  const winner = judgeRow(saved, table, row)?.winner;
  return columns.map((system) => {
    if (!entrants.includes(system)) return '';
    const figure = findFigure(saved, row, system);
    if (!figure) return phrases[language].absent;
    const isLowerBound = saved.scenarios[row.scenario]!.notes[`${row.id}, ${system}`] === lowerBoundNote;
    const text = `${isLowerBound ? '≥ ' : ''}${formatNumber(figure[0], row.unit, language)}`;
    return system === winner ? `**${text}**` : text;
  });
}

/** In a table with rivals, each row ends with its result, and the ratio that has decided it. */
export function formatTable(saved: Saved, table: Table): string {
  const columns = [...Object.keys(table.own), ...table.rivals];
  const rivalHeads = table.rivals.length > 0 ? [...table.rivals.map((rival) => rivals[rival].name), 'result'] : [];
  const rows = table.rows.map((row) => {
    const outcome = judgeRow(saved, table, row);
    const result = outcome ? `${formatResult(table, outcome, 'en')} (${formatNumber(outcome.ratio, '×', 'en')})` : '';
    return [
      row.words,
      ...formatFigures(saved, table, row, columns, 'en'),
      ...(table.rivals.length > 0 ? [result] : []),
    ];
  });
  return formatGrid([table.title, ...Object.values(table.own), ...rivalHeads], rows);
}

/** The rows that stand in both READMEs. The systems that promise the same as this log come first. */
export function formatSummary(saved: Saved, language: Language): string {
  const words = phrases[language];
  const shown = Object.values(tables)
    .filter(({ own }) => 'ours' in own)
    .flatMap((table) => table.rows.filter(({ readme }) => readme).map((row) => ({ table, row })));
  const columns = (Object.keys(rivals) as Rival[]).filter((rival) =>
    shown.some(({ table }) => table.rivals.includes(rival)),
  );
  const synced = [
    words.synced,
    words.syncedBy.majority,
    ...columns.map((rival) => words.syncedBy[rivals[rival].syncedBy]),
    '',
  ];
  const rows = shown.map(({ table, row }) => {
    const outcome = judgeRow(saved, table, row);
    const figures = formatFigures(saved, table, row, ['ours', ...columns], language);
    return [row.readme![language === 'en' ? 0 : 1], ...figures, outcome ? formatResult(table, outcome, language) : ''];
  });
  return formatGrid(['', words.own, ...columns.map((rival) => rivals[rival].name), words.result], [synced, ...rows]);
}

/** Says when, on what and beside what the figures were measured, and names the failures. */
export function formatSetting({ scenarios }: Saved): string {
  const all = Object.values(scenarios);
  const list = (items: readonly string[]): string => [...new Set(items)].sort().join('; ');
  const servers = all
    .flatMap(({ versions }) => Object.entries(versions))
    .flatMap(([side, version]) => (side in rivals ? `${rivals[side as Rival].server} ${version}` : []));
  const firstLine = (text: string): string => text.split('\n')[0]!.replace(/\/\S+\/\S+/g, '…');
  return [
    `- Measured on ${list(all.map(({ began }) => began.slice(0, 10)))}, at commit ${list(all.map(({ commit }) => commit))}.`,
    `- Machine: ${list(all.map(({ machine }) => machine))}.`,
    `- Servers: ${list(servers)}.`,
    ...Object.entries(scenarios).flatMap(([name, { failures }]) =>
      failures.map((text) => `- \`${name}\` **failed**: ${firstLine(text)}`),
    ),
  ].join('\n');
}
