/** Turns a saved result into the Markdown that stands between the markers of the pages. */
import { regions } from '../../../scripts/wan/regions.ts';
import { oursOverHttp } from '../versus.ts';
import {
  type Contest,
  contests,
  figureOf,
  logContests,
  outcomeOf,
  streamContests,
  systemNames,
  systems,
} from './comparison.ts';
import { figureIn, isTrial, type Saved, type SavedScenario } from './saved.ts';

export type Language = 'en' | 'es';
const phrases = {
  en: {
    own: 'this log',
    result: 'result',
    wins: 'wins',
    loses: 'loses',
    narrowly: 'narrowly',
    absent: 'not measured',
    synced: ['synced before the answer by', 'a majority', 'a majority', 'no node', 'one node'],
    trial:
      '**These figures are from a quick trial run on a busy machine, with far smaller sizes than stated. Do not rely on them.**',
    tally: (won: number, lost: number) => `In the full comparison, this log wins ${won} rows and loses ${lost}.`,
  },
  es: {
    own: 'este registro',
    result: 'resultado',
    wins: 'gana',
    loses: 'pierde',
    narrowly: 'por poco',
    absent: 'sin medir',
    synced: ['en disco antes de responder en', 'una mayoría', 'una mayoría', 'ningún nodo', 'un nodo'],
    trial:
      '**Estas cifras son de una prueba rápida en una máquina ocupada, con tamaños mucho menores que los indicados. No son fiables.**',
    tally: (won: number, lost: number) =>
      `En la comparación completa, este registro gana ${won} filas y pierde ${lost}.`,
  },
} as const;

type Cells = readonly string[];
const table = (head: Cells, rows: readonly Cells[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`.replace(/ {2,}/g, ' ')).join('\n');

/** Reads figures for one page, and notes those that the result lacks. */
export class Sheet {
  readonly lacking: { readonly scenario: string; readonly row: string }[] = [];
  readonly saved: Saved;
  readonly #language: Language;

  constructor(saved: Saved, language: Language = 'en') {
    this.saved = saved;
    this.#language = language;
  }

  get phrases() {
    return phrases[this.#language];
  }

  /** Ratios and short times get two decimals. */
  number(value: number, unit = ''): string {
    const digits = ['%', '/s', 'count'].includes(unit) ? 0 : Math.abs(value) < 10 ? 2 : 0;
    const text = value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits });
    const local = this.#language === 'en' ? text : text.replace(/[.,]/g, (mark) => (mark === '.' ? ',' : '.'));
    return unit === 'count' || unit === '' ? local : `${local}${unit === '/s' ? '' : ' '}${unit}`;
  }

  figure(scenario: string, row: string, unit = '', system = 'ours'): string {
    const figure = figureIn(this.saved, scenario, row, system);
    return figure ? this.number(figure[0], unit) : this.#absent(scenario, `${row} (${system})`);
  }

  /** Returns the cells for a result and its aim. */
  aim(scenario: string, id: string, unit = ''): Cells {
    const aim = this.saved.scenarios[scenario]?.aims[id];
    if (!aim) return [this.#absent(scenario, id), ''];
    const limit = `${aim.least === undefined ? '≤' : '≥'}${(aim.least ?? aim.most)?.toLocaleString('en-US', { maximumFractionDigits: 2 })}`;
    return [this.number(aim.value, unit), `${limit}: ${aim.held ? 'met' : '**missed**'}`];
  }

  #absent(scenario: string, row: string): string {
    this.lacking.push({ scenario, row });
    return this.phrases.absent;
  }
}

// ---------------------------------------------------------------------------------------------- beside other systems

function cellsOf(sheet: Sheet, contest: Contest, columns = systems, showsHttp = false): Cells {
  const { scenario, places, unit } = contest;
  const outcome = outcomeOf(sheet.saved, contest);
  const figures = columns.map((system) => {
    const [row, savedAs] = places[system] ?? [];
    if (row === undefined) return '';
    const text = sheet.figure(scenario, row, unit, savedAs);
    const hasHttp = showsHttp && system === 'ours' && scenario === 'versus-single';
    const http = hasHttp ? ` (${sheet.figure(scenario, row, '', oursOverHttp)})` : '';
    return `${outcome?.winner === system ? `**${text}**` : text}${http}`;
  });
  const { wins, loses, narrowly } = sheet.phrases;
  const result = outcome && `${outcome.winner === 'ours' ? wins : loses}${outcome.isNarrow ? ` ${narrowly}` : ''}`;
  return [...figures, result ?? ''];
}

const headOf = ({ phrases }: Sheet, columns = systems): Cells => [
  '',
  ...columns.map((system) => (system === 'ours' ? phrases.own : systemNames[system])),
  phrases.result,
];

export function readmeTable(sheet: Sheet, language: Language): string {
  const { saved, phrases } = sheet;
  const rows = contests.flatMap((contest) =>
    contest.readme ? [[contest.readme[language === 'en' ? 0 : 1], ...cellsOf(sheet, contest)]] : [],
  );
  const winners = contests.flatMap((contest) => outcomeOf(saved, contest)?.winner ?? []);
  const won = winners.filter((winner) => winner === 'ours').length;
  return [
    ...(isTrial(saved) ? [phrases.trial] : []),
    table(headOf(sheet), [[...phrases.synced, ''], ...rows]),
    phrases.tally(won, winners.length - won),
  ].join('\n\n');
}

// ----------------------------------------------------------------------------------------------------- docs/speed.md

export const versionOf = ({ scenarios }: Saved, system: string): string =>
  Object.values(scenarios).find(({ versions }) => versions[system])?.versions[system] ?? '(unknown version)';

export function settingOf(saved: Saved): readonly [when: string, where: string] {
  const all = Object.values(saved.scenarios);
  const distinct = (of: (each: SavedScenario) => string): string => [...new Set(all.map(of))].join(' and ');
  const { cores, cpu, memoryGiB, fileSystem, node } = saved.machine;
  const minutes = Math.round(all.reduce((sum, { seconds }) => sum + seconds, 0) / 60);
  const rivals = systems.slice(1).map((system) => `${systemNames[system]} ${versionOf(saved, system)}`);
  return [
    `Measured on ${distinct(({ began }) => began.slice(0, 10))} at commit ${distinct(({ commit }) => commit)}, in ${minutes} minutes, with ${rivals.join(', ')}.`,
    `The machine has ${cores} cores (${cpu}), ${memoryGiB} GiB, ${fileSystem} and Node ${node.slice(1)}.`,
  ];
}

function setting({ saved, phrases }: Sheet): string {
  const oneLine = (text: string): string => text.split('\n')[0]!.replace(/\/\S+\/\S+/g, '…');
  const troubles = Object.entries(saved.scenarios).flatMap(([name, { failures, missed }]) => [
    ...failures.map((text) => `- \`${name}\` **failed**: ${oneLine(text)}`),
    ...missed.map((text) => `- \`${name}\` **missed** a check: ${oneLine(text)}`),
  ]);
  const parts = [isTrial(saved) ? phrases.trial : '', settingOf(saved).join('\n'), troubles.join('\n')];
  return parts.filter((part) => part !== '').join('\n\n');
}

type AimRow = readonly [words: string, scenario: string, id: string, unit?: string];
const aimTable = (sheet: Sheet, rows: readonly AimRow[], more: readonly Cells[] = []): string =>
  table(
    ['', 'result', 'aim'],
    [...more, ...rows.map(([words, scenario, id, unit]) => [words, ...sheet.aim(scenario, id, unit)])],
  );

function streams(sheet: Sheet): string {
  const columns = systems.filter((system) => streamContests.some(({ places }) => places[system]));
  const rows = streamContests.map((contest) => [contest.words, ...cellsOf(sheet, contest, columns)]);
  const aims = aimTable(sheet, [
    ['stream appends ÷ `POST /`', 'stream-appends', 'post'],
    ['stream appends ÷ NATS', 'stream-appends', 'nats'],
    ["stream appends ÷ the protocol's reference server", 'stream-appends', 'reference'],
    ['conditional appends ÷ etcd', 'stream-conditional', 'etcd'],
    ['workers ÷ NATS, written together', 'group-throughput', 'together'],
    ['workers ÷ NATS, written singly', 'group-throughput', 'apart'],
    ['`POST /` ÷ release 0.7.1', 'post', 'release'],
    ['100,000 streams: extra memory after a restart', 'stream-table', 'memoryMiB', 'MiB'],
    ['100,000 streams: extra start time', 'stream-table', 'startMs', 'ms'],
  ]);
  return `${table(headOf(sheet, columns), rows)}\n\n${aims}`;
}

const archive = (sheet: Sheet): string =>
  aimTable(sheet, [
    ['longest lag to the bucket, 64 clients', 'archive', 'lag 64 clients', 'ms'],
    ['longest lag, batches at full speed', 'archive', 'lag batches', 'ms'],
    ['64 clients ÷ no archive', 'archive', '64 clients during uploads'],
    ['the same, with an archive reader at the leader', 'archive', '64 clients during archive reads'],
    ['batches ÷ no archive', 'archive', 'batches during uploads'],
    ['reading ÷ plain download, 100 B', 'archive', 'read from the archive 100'],
    ['reading ÷ plain download, 64 kB', 'archive', 'read from the archive 64000'],
    ['restoring ÷ plain download, 100 B', 'archive', 'restore 100'],
    ['restoring ÷ plain download, 64 kB', 'archive', 'restore 64000'],
  ]);

function overload(sheet: Sheet): string {
  const row = (words: string, id: string, unit: string): Cells => [words, sheet.figure('overload', id, unit), ''];
  const aims: AimRow[] = [
    ['share of normal throughput', 'overload', 'percent', '%'],
    ['peak memory per node', 'overload', 'memory', 'MiB'],
    ['elections', 'overload', 'elections', 'count'],
  ];
  return aimTable(sheet, aims, [
    row('acknowledged', 'overload', '/s'),
    row('refused', 'overload-refused', 'count'),
    row('unanswered', 'overload-lost', 'count'),
    row('latency recovers after', 'overload-recovery', 'ms'),
  ]);
}

const views = {
  overview: 'overview',
  messages: 'messages',
  'messages/stream/rooms/98': 'one stream',
  consumers: 'consumers',
  'consumers/moderators': 'one group',
  incidents: 'incidents',
  trace: 'trace',
  actors: 'actors',
  network: 'network',
  cluster: 'cluster',
};
const dashboard = (sheet: Sheet): string =>
  aimTable(
    sheet,
    Object.entries(views).map(([hash, words]) => [words, 'first-views', hash, 'ms']),
  );

function inRegions(sheet: Sheet): string {
  const cell = (leader: string, client: string): string =>
    ['write', 'linearizable read', 'delivery']
      .map((what) => sheet.figure('regions', `regions-${client}-${what}-p50`, 'count', `led from ${leader}`))
      .join(', ');
  return table(
    ['write, linearizable read, delivery: p50 in ms', ...regions.map((leader) => `leader in ${leader}`)],
    regions.map((client) => [`client in ${client}`, ...regions.map((leader) => cell(leader, client))]),
  );
}

function client(sheet: Sheet): string {
  const loads = ['1 caller', '16 callers', '256 callers', 'reading all'];
  const row = (words: string, way: string): Cells => [
    words,
    ...loads.map((load) => sheet.figure('client', `client-${way}-${load}`, '/s')),
  ];
  return table(['', ...loads], [row('library', 'library'), row('`fetch`', 'bare')]);
}

const tls = (sheet: Sheet): string =>
  aimTable(sheet, [
    ['TLS ÷ plain, 64 clients', 'tls', '0'],
    ['batches of 64', 'tls', '1'],
    ['batches of 512', 'tls', '2'],
  ]);

/** The parts of docs/speed.md, by the name of their markers. */
export const speedParts = (sheet: Sheet): Readonly<Record<string, string>> => ({
  setting: setting(sheet),
  comparison: table(
    headOf(sheet),
    logContests.map((contest) => [contest.words, ...cellsOf(sheet, contest, systems, true)]),
  ),
  streams: streams(sheet),
  archive: archive(sheet),
  overload: overload(sheet),
  dashboard: dashboard(sheet),
  regions: inRegions(sheet),
  client: client(sheet),
  tls: tls(sheet),
});

/** The rows of the chart, which are those of the comparisons. */
export const chartOf = (saved: Saved) => ({
  rows: contests
    .filter((contest) => figureOf(saved, contest, 'ours'))
    .map(({ panel, words, unit, best }) => ({
      id: words,
      scenario: panel,
      words,
      unit: unit === '/s' ? 'messages/s' : unit,
      best,
    })),
  figures: contests.flatMap((contest) =>
    systems.flatMap((system) => {
      const [median, min = 0, max = 0] = figureOf(saved, contest, system) ?? [];
      return median === undefined
        ? []
        : [{ row: contest.words, system: systemNames[system], median, min, max, samples: [] }];
    }),
  ),
  limits: [],
});
