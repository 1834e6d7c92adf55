/**
 * Turns a saved result into the Markdown that stands between the markers of the pages.
 *
 * docs/speed.md begins with one figure for each operation that an application relies on, and ends with all the others. No page
 * has a column for an earlier release. Those figures are for whoever changes the code, and stay in docs/speed.json.
 */
import { regions } from '../../../scripts/wan/regions.ts';
import type { Machine } from '../engine/machine.ts';
import { sideNames } from '../scenarios/ordinary/embedded.ts';
import { briefScenarios, manyJobsInBrief, onBadDays, withManyJobs } from './badDayTables.ts';
import { captioned } from './caption.ts';
import {
  applicationRows,
  entrantsOf,
  failoverRows,
  figureOf,
  logRows,
  type Outcome,
  ordinaryRows,
  outcomeOf,
  type PublishedRow,
  publishedRows,
  queueRows,
  type SystemName,
  streamRows,
  systemNames,
  workflowRows,
} from './rows.ts';
import { isTrial, type Saved } from './saved.ts';
import { type Cells, type Language, type Sheet, table } from './sheet.ts';

// ---------------------------------------------------------------------------------------------- beside other systems

function resultOf({ phrases }: Sheet, { winner, isNarrow }: Outcome): string {
  if (winner === undefined) return phrases.ties;
  const verb = winner === 'ours' ? phrases.wins : phrases.loses;
  return isNarrow ? `${verb} ${phrases.narrowly}` : verb;
}

function cellsOf(sheet: Sheet, published: PublishedRow, columns: readonly SystemName[], showsHttp = false): Cells {
  const { scenario, row, unit } = published;
  const outcome = outcomeOf(sheet.saved, published);
  const figures = columns.map((system) => {
    if (!entrantsOf(sheet.saved, published).includes(system)) return '';
    const figure = figureOf(sheet.saved, published, system);
    const text = figure ? sheet.number(figure[0], unit) : sheet.figure(scenario, row, unit, system);
    const hasHttp = showsHttp && system === 'ours' && scenario === 'versus-single';
    const http = hasHttp ? ` (${sheet.figure(scenario, row, '', 'ours-http')})` : '';
    return `${outcome?.winner === system ? `**${text}**` : text}${http}`;
  });
  return [...figures, outcome ? resultOf(sheet, outcome) : ''];
}

const headOf = ({ phrases }: Sheet, columns: readonly SystemName[]): Cells => [
  '',
  ...columns.map((system) => (system === 'ours' ? phrases.own : systemNames[system])),
  phrases.result,
];

/** How many nodes have synced a write when each system answers. */
const syncedBy = {
  ours: 'majority',
  rabbitmq: 'majority',
  restate: 'majority',
  etcd: 'majority',
  nats: 'none',
  redis: 'one',
  bullmq: 'one',
  'pg-boss': 'one',
} as const;

/** The systems that promise the same as this log come first. */
const summaryColumns: readonly SystemName[] = ['ours', 'rabbitmq', 'restate', 'etcd', 'nats', 'bullmq', 'pg-boss'];

/** Those of the columns in which at least one of the rows has an entrant. */
const measuredAmong = (columns: readonly SystemName[], { saved }: Sheet, rows: readonly PublishedRow[]) =>
  columns.filter((system) => rows.some((published) => entrantsOf(saved, published).includes(system)));

/** The rows that stand in both READMEs. */
export function summary(sheet: Sheet, language: Language): string {
  const { saved, phrases } = sheet;
  const shown = publishedRows.filter(({ readme, scenario }) => readme && saved.scenarios[scenario]);
  const columns = measuredAmong(summaryColumns, sheet, shown);
  const synced = [phrases.synced, ...columns.map((system) => phrases.syncedBy[syncedBy[system]]), ''];
  const among = (row: PublishedRow) => ({ ...row, systems: row.systems.filter((system) => columns.includes(system)) });
  const rows = shown.map((row) => [row.readme![language === 'en' ? 0 : 1], ...cellsOf(sheet, among(row), columns)]);
  return [
    ...(isTrial(saved) ? [phrases.trial] : []),
    table(headOf(sheet, columns), [synced, ...rows]),
    `*${sheet.source(shown.map(({ scenario }) => scenario))}*`,
  ].join('\n\n');
}

// -------------------------------------------------------------------------------------------------------------- tables

const machineWords = ({ cores, cpu, memoryGiB, fileSystem, node }: Machine): string =>
  `${cores} cores (${cpu}), ${memoryGiB} GiB, ${fileSystem} and Node ${node.slice(1)}`;

const listOf = (items: Iterable<string>): string => new Intl.ListFormat('en').format(items);

/** A sentence for each other machine, which names the scenarios that ran there. */
export function otherMachinesOf({ scenarios }: Saved): string[] {
  const names = new Map<string, string[]>();
  for (const [name, { machine }] of Object.entries(scenarios))
    if (machine) names.set(machineWords(machine), [...(names.get(machineWords(machine)) ?? []), `\`${name}\``]);
  return [...names].map(([words, all]) => `For ${listOf(all)}, it had ${words}.`);
}

export const machineSentence = ({ machine }: Saved): string => `The machine has ${machineWords(machine)}.`;

/** The part of a result that has these scenarios. Its machine is the one on which the first of them ran. */
function selectScenarios({ machine, scenarios }: Saved, names: readonly string[]): Saved {
  const chosen = names.flatMap((name) => (scenarios[name] ? [[name, scenarios[name]] as const] : []));
  const main = chosen[0]?.[1].machine ?? machine;
  const entries = chosen.map(([name, { machine: own = machine, ...findings }]) => [
    name,
    machineWords(own) === machineWords(main) ? findings : { ...findings, machine: own },
  ]);
  return { machine: main, scenarios: Object.fromEntries(entries) };
}

/** Names the machines and the failures of `saved`, which holds the scenarios of the main results or of all. */
function setting(sheet: Sheet, saved: Saved): string {
  const oneLine = (text: string): string => text.split('\n')[0]!.replace(/\/\S+\/\S+/g, '…');
  const troubles = Object.entries(saved.scenarios).flatMap(([name, { failures, missed }]) => [
    ...failures.map((text) => `- \`${name}\` **failed**: ${oneLine(text)}`),
    ...missed.map((text) => `- \`${name}\` **failed** a check: ${oneLine(text)}`),
  ]);
  const machines = [machineSentence(saved), ...otherMachinesOf(saved)].join('\n');
  return [isTrial(sheet.saved) && sheet.phrases.trial, machines, troubles.join('\n')].filter(Boolean).join('\n\n');
}

type ValueRow = readonly [words: string, id: string, unit?: string];
const valuesOf = (sheet: Sheet, scenario: string, rows: readonly ValueRow[]): Cells[] =>
  rows.map(([words, id, unit]) => [words, sheet.value(scenario, id, unit)]);
const results = (rows: readonly Cells[]): string => table(['', 'result'], rows);

/** Each row ends with the ratio that has decided its result. */
function tableOf(sheet: Sheet, rows: readonly PublishedRow[]): string {
  const columns = measuredAmong(Object.keys(systemNames) as SystemName[], sheet, rows);
  return table(
    [...headOf(sheet, columns), '÷ best rival'],
    rows.map((published) => {
      const outcome = outcomeOf(sheet.saved, published);
      return [published.words, ...cellsOf(sheet, published, columns, true), outcome ? sheet.number(outcome.ratio) : ''];
    }),
  );
}

/** The cells of a row that compares two sides: both figures, and the median of their ratios. */
function pairOf(sheet: Sheet, scenario: string, id: string, unit: string, sides: readonly [string, string]): Cells {
  const row = `${scenario} ${id}`;
  const figures = sides.map((side) => sheet.figure(scenario, row, unit, side));
  return [...figures, sheet.figure(scenario, `${row} ratio`, '', sides[1])];
}

const nameOf = (side: string): string => (systemNames as Record<string, string>)[side] ?? side;

function queueCpu(sheet: Sheet): string {
  const sides = entrantsOf(sheet.saved, queueRows[0]!);
  return table(
    ['CPU time per job, with the client', ...sides.map(nameOf)],
    queueRows.map(({ row, words }) => [words, ...sides.map((side) => sheet.figure('queue', `${row} cpu`, 'µs', side))]),
  );
}

const unpublished = 'This scenario has no published figures yet.';

/** `prefix` is how the ids of the rows begin. */
function ordinaryTable(sheet: Sheet, title: string, prefix: string): string {
  const rivals = entrantsOf(sheet.saved, ordinaryRows[0]!).slice(1);
  return table(
    [title, 'three nodes', '`openLog`', ...rivals.map(nameOf)],
    ordinaryRows.map(({ row, words }) => [
      words,
      ...['ours', 'openLog', ...rivals].map((side) =>
        sheet.figure('ordinary', row.replace('ordinary', prefix), 'ms', side),
      ),
    ]),
  );
}

const ordinary = (sheet: Sheet): string =>
  sheet.saved.scenarios.ordinary ? ordinaryTable(sheet, '', 'ordinary') : unpublished;

/** The rows for another Node than the benchmark's own have its major version in their ids. */
function ordinaryOnOtherNodes(sheet: Sheet): string {
  const tables = Object.keys(sheet.saved.scenarios.ordinary?.figures ?? {})
    .flatMap((id) => /^ordinary node (\d+) cpu$/.exec(id)?.[1] ?? [])
    .map((major) => ordinaryTable(sheet, `25 jobs a second on Node ${major}`, `ordinary node ${major}`));
  return tables.join('\n\n') || 'No other version of Node was measured.';
}

/** What a job costs stands in the table of the ordinary rate. */
function embedded(sheet: Sheet): string {
  const figure = (id: string, unit = ''): string => sheet.figure('embedded', `embedded ${id}`, unit, sideNames[0]);
  const idle = (id: string): string => `${figure(`${id} cpu`, 'ms')} of CPU time, ${figure(`${id} wake-ups`)} wake-ups`;
  return results([
    ['an idle second', idle('idle')],
    ['the same, with a workflow and a schedule', idle('idle workflow')],
    ['the owner is killed: until calls go on', figure('takeover call', 'ms')],
    ['the owner is killed: until its job runs again', figure('takeover job', 'ms')],
  ]);
}

const memoryCapRows: readonly ValueRow[] = [
  ['all nodes ran for', 'minutes', 'min'],
  ['jobs', 'rate', '/s'],
  ['peak memory of a node', 'memoryMiB', 'MiB'],
  ['elections, counted by each node that saw them', 'elections', 'count'],
];

function conditions(sheet: Sheet): string {
  const ratio = (scenario: string, id: string, divisor: string): string =>
    sheet.figure(scenario, `${scenario} ${id} ratio`, '', divisor);
  const used = (side: string): string => sheet.figure('application-limits', 'application-limits rate', '%', side);
  return results([
    ['placing: an aged log ÷ a new one', ratio('application-aged', 'place 64', 'new-log')],
    ['billing: an aged log ÷ a new one', ratio('application-aged', 'bill 64', 'new-log')],
    ['billing: a backlog in closed segments ÷ a new log', ratio('application-backlog', 'bill 64', 'new-log')],
    ['placing: 10 % of conflicts ÷ none', ratio('application-conflicts', 'place 64', 'no-conflicts')],
    ['billing: 1,000 tenants and limits ÷ none', ratio('application-limits', 'bill 64', 'no-limits')],
    ['use of a rate limit, many streams', used('many-streams')],
    ['use of a rate limit, one stream', used('one-stream')],
  ]);
}

const steadyRows: readonly ValueRow[] = [
  ['orders in the first minute', 'first', '/s'],
  ['orders in the last minute', 'last', '/s'],
  ['last ÷ first', 'ratio'],
  ['peak memory of a node', 'memoryMiB', 'MiB'],
];

function streams(sheet: Sheet): string {
  const appends = (system: string): string => sheet.figure('stream-appends', 'stream-appends 64', '/s', system);
  const more = results([
    ["appends at the protocol's reference server", appends('reference')],
    ...valuesOf(sheet, 'stream-table', [
      ['a million streams: extra memory after a restart', 'memoryMiB', 'MiB'],
      ['a million streams: extra start time', 'startMs', 'ms'],
      ['the same, after kill -9', 'killedStartMs', 'ms'],
      ['a million streams: failover gap ÷ that of no streams', 'gapMs', '%'],
      ['a million streams: longest pause of a node', 'pauseMs', 'ms'],
    ]),
  ]);
  return `${tableOf(sheet, streamRows)}\n\n${more}`;
}

/** DBOS has a table only if it took part. */
function workflows(sheet: Sheet): string {
  const replicated = tableOf(sheet, workflowRows);
  if (!sheet.saved.scenarios.workflows?.versions.dbos) return replicated;
  const unreplicated = table(
    ['without replication', 'this log, one node', 'DBOS, one Postgres'],
    workflowRows.map(({ words, scenario, row, unit }) => [
      words,
      ...['ours-1-node', 'dbos'].map((system) => sheet.figure(scenario, row, unit, system)),
    ]),
  );
  return `${replicated}\n\n${unreplicated}`;
}

const slowTasks = (sheet: Sheet): string =>
  results([
    [
      'tasks of 50 ms in another process, 64 workflows at a time',
      sheet.figure('workflows', 'workflows slow rate', '/s'),
    ],
    ['the same: CPU time for a workflow', sheet.figure('workflows', 'workflows slow cpu', 'ms')],
  ]);

const wake = (sheet: Sheet): string =>
  table(
    ['', '10,000 events', '10 events', '10,000 ÷ 10'],
    [
      ["a new client's `send`", ...pairOf(sheet, 'workflows-wake', 'send', 'ms', ['long', 'short'])],
      ['a new worker begins a task', ...pairOf(sheet, 'workflows-wake', 'task', 'ms', ['long', 'short'])],
    ],
  );

const parkedRows: readonly ValueRow[] = [
  ['leases', 'leases', 'count'],
  ['runs and writes while they wait', 'work', 'count'],
  ['memory for each, on the node that needs most', 'bytes', 'bytes'],
];

function parked(sheet: Sheet): string {
  const idle = (id: string): string => sheet.figure('steps-parked', `steps-parked ${id}`, 'ms');
  return results([
    ['parked jobs', sheet.figure('steps-parked', 'steps-parked jobs', 'count')],
    ...valuesOf(sheet, 'steps-parked', parkedRows),
    ['CPU time of the nodes and the worker in an idle second', idle('cpu after')],
    ['the same, before the jobs were added', idle('cpu before')],
  ]);
}

const parent = (sheet: Sheet): string =>
  table(
    ['children', 'with their parent', 'alone', 'with ÷ alone', 'runs of the parent'],
    [
      [
        sheet.figure('steps-parent', 'steps-parent children', 'count'),
        ...pairOf(sheet, 'steps-parent', 'time', 'ms', ['ours', 'alone']),
        sheet.value('steps-parent', 'runs', 'count'),
      ],
    ],
  );

const timers = (sheet: Sheet): string =>
  results([
    ['a timer reaches a reader, late by', sheet.figure('timers', 'timers idle', 'ms')],
    ['100,000 that are due together', sheet.figure('timers', 'timers burst', 'ms')],
    ['the slowest other write meanwhile', sheet.figure('timers', 'timers others', 'ms')],
    ['extra memory for a million', sheet.figure('timers', 'timers memory', 'MiB')],
  ]);

const archiveRows: readonly ValueRow[] = [
  ['longest lag to the bucket, 64 clients', 'lag 64 clients', 'ms'],
  ['longest lag, batches at full speed', 'lag batches', 'ms'],
  ['64 clients ÷ no archive', '64 clients during uploads'],
  ['the same, with an archive reader at the leader', '64 clients during archive reads'],
  ['batches ÷ no archive', 'batches during uploads'],
  ['reading ÷ plain download, 100 B', 'read from the archive 100'],
  ['reading ÷ plain download, 64 kB', 'read from the archive 64000'],
  ['restoring ÷ plain download, 100 B', 'restore 100'],
  ['restoring ÷ plain download, 64 kB', 'restore 64000'],
];

const overload = (sheet: Sheet): string =>
  results([
    ['acknowledged', sheet.figure('overload', 'overload', '/s')],
    ['refused', sheet.figure('overload', 'overload-refused', 'count')],
    ['unanswered', sheet.figure('overload', 'overload-lost', 'count')],
    ['latency recovers after', sheet.figure('overload', 'overload-recovery', 'ms')],
    ['share of normal throughput', sheet.value('overload', 'percent', '%')],
    ['peak memory per node', sheet.value('overload', 'memory', 'MiB')],
    ['elections', sheet.value('overload', 'elections', 'count')],
  ]);

const views = {
  overview: 'overview',
  messages: 'messages',
  'messages/stream/rooms/98': 'one stream',
  consumers: 'consumers',
  'consumers/moderators': 'one group',
  incidents: 'incidents',
};
const dashboard = (sheet: Sheet): string =>
  table(Object.values(views), [Object.keys(views).map((hash) => sheet.value('first-views', hash, 'ms'))]);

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

function tls(sheet: Sheet): string {
  const row = (words: string, batch: number): Cells => [
    words,
    ...['ours', 'ours-plain'].map((side) => sheet.figure('tls', `tls ${batch}`, '/s', side)),
  ];
  return table(
    ['', 'with TLS', 'without'],
    [row('64 clients', 1), row('batches of 64', 64), row('batches of 512', 512)],
  );
}

const scenariosOf = (rows: readonly PublishedRow[]): string[] => rows.map(({ scenario }) => scenario);
const conditionScenarios = ['aged', 'backlog', 'conflicts', 'limits'].map((name) => `application-${name}`);

const ifPublished = (sheet: Sheet, scenario: string, rows: readonly ValueRow[]): string =>
  sheet.saved.scenarios[scenario]
    ? captioned(sheet, [scenario], results(valuesOf(sheet, scenario, rows)))
    : unpublished;

const speedScenarios = [
  ...['queue', 'ordinary', ...briefScenarios, 'bad-days', 'embedded', 'memory-cap'],
  ...['workflows', 'failover', 'application'],
];

/** The main results in docs/speed.md, by the name of their markers. */
export function mainParts(sheet: Sheet): Readonly<Record<string, string>> {
  const { scenarios } = sheet.saved;
  const from = (name: string, text: string): string => captioned(sheet, [name], text);
  return {
    setting: setting(sheet, selectScenarios(sheet.saved, speedScenarios)),
    queue: from('queue', tableOf(sheet, queueRows)),
    ordinary: from('ordinary', ordinary(sheet)),
    'many-jobs': manyJobsInBrief(sheet),
    // Until the saved result has one of these two scenarios, the page keeps its own text there.
    ...(scenarios['bad-days'] && { 'bad-days': from('bad-days', onBadDays(sheet, 'brief')) }),
    ...(scenarios.embedded && { embedded: from('embedded', embedded(sheet)) }),
    'memory-cap': ifPublished(sheet, 'memory-cap', memoryCapRows),
    workflows: from('workflows', workflows(sheet)),
    failover: from('failover', tableOf(sheet, failoverRows)),
    application: from('application', tableOf(sheet, applicationRows)),
  };
}

/** The further results in docs/speed.md, by the name of their markers. */
export function furtherParts(sheet: Sheet): Readonly<Record<string, string>> {
  const from = (names: string | readonly string[], text: string): string => captioned(sheet, [names].flat(), text);
  return {
    'further-setting': setting(sheet, sheet.saved),
    'queue-cpu': from('queue', queueCpu(sheet)),
    'further-ordinary': from('ordinary', ordinaryOnOtherNodes(sheet)),
    ...(sheet.saved.scenarios['bad-days'] && { 'further-bad-days': from('bad-days', onBadDays(sheet, 'full')) }),
    'further-many-jobs': withManyJobs(sheet),
    conditions: from(conditionScenarios, conditions(sheet)),
    steady: ifPublished(sheet, 'application-steady', steadyRows),
    parked: sheet.saved.scenarios['steps-parked'] ? from('steps-parked', parked(sheet)) : unpublished,
    parent: sheet.saved.scenarios['steps-parent'] ? from('steps-parent', parent(sheet)) : unpublished,
    'slow-tasks': from('workflows', slowTasks(sheet)),
    wake: from('workflows-wake', wake(sheet)),
    timers: from('timers', timers(sheet)),
    comparison: from(scenariosOf(logRows), tableOf(sheet, logRows)),
    streams: from([...scenariosOf(streamRows), 'stream-table'], streams(sheet)),
    archive: from('archive', results(valuesOf(sheet, 'archive', archiveRows))),
    overload: from('overload', overload(sheet)),
    dashboard: from('first-views', dashboard(sheet)),
    regions: from('regions', inRegions(sheet)),
    client: from('client', client(sheet)),
    tls: from('tls', tls(sheet)),
  };
}
