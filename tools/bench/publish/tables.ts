/** Turns a saved result into the Markdown that stands between the markers of the pages. */
import { regions } from '../../../scripts/wan/regions.ts';
import { baselineRelease, lastRelease } from '../../../test/support/releases.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import type { Machine } from '../machine.ts';
import { onBadDays, withManyJobs } from './badDayTables.ts';
import {
  applicationRows,
  figureOf,
  logRows,
  ordinaryRows,
  outcomeOf,
  type PublishedRow,
  publishedRows,
  queueRows,
  type SystemName,
  streamRows,
  systemNames,
  systems,
  workflowRows,
} from './rows.ts';
import { isTrial, type Saved } from './saved.ts';
import { type Cells, type Language, type Sheet, table } from './sheet.ts';

// ---------------------------------------------------------------------------------------------- beside other systems

function cellsOf(sheet: Sheet, published: PublishedRow, columns: readonly SystemName[], showsHttp = false): Cells {
  const { scenario, row, unit } = published;
  const outcome = outcomeOf(sheet.saved, published);
  const figures = columns.map((system) => {
    if (!published.systems.includes(system)) return '';
    const figure = figureOf(sheet.saved, published, system);
    const text = figure ? sheet.number(figure[0], unit) : sheet.figure(scenario, row, unit, system);
    const hasHttp = showsHttp && system === 'ours' && scenario === 'versus-single';
    const http = hasHttp ? ` (${sheet.figure(scenario, row, '', 'ours-http')})` : '';
    return `${outcome?.winner === system ? `**${text}**` : text}${http}`;
  });
  const { wins, loses, narrowly } = sheet.phrases;
  const result = outcome && `${outcome.winner === 'ours' ? wins : loses}${outcome.isNarrow ? ` ${narrowly}` : ''}`;
  return [...figures, result ?? ''];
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
} as const;

/** The systems that promise the same as this log come first. */
const readmeColumns: readonly SystemName[] = ['ours', 'rabbitmq', 'restate', 'nats', 'bullmq'];

export function readmeTable(sheet: Sheet, language: Language): string {
  const { saved, phrases } = sheet;
  const columns = readmeColumns;
  const synced = [phrases.synced, ...columns.map((system) => phrases.syncedBy[syncedBy[system]]), ''];
  const among = (row: PublishedRow) => ({ ...row, systems: row.systems.filter((system) => columns.includes(system)) });
  const rows = publishedRows.flatMap((published) =>
    published.readme && saved.scenarios[published.scenario]
      ? [[published.readme[language === 'en' ? 0 : 1], ...cellsOf(sheet, among(published), columns)]]
      : [],
  );
  const winners = publishedRows.flatMap((published) => outcomeOf(saved, published)?.winner ?? []);
  const won = winners.filter((winner) => winner === 'ours').length;
  return [
    ...(isTrial(saved) ? [phrases.trial] : []),
    table(headOf(sheet, columns), [synced, ...rows]),
    `${phrases.tally(won, winners.length - won)} ${sheet.outdatedNote(publishedRows.map(({ scenario }) => scenario))}`.trim(),
  ].join('\n\n');
}

// ----------------------------------------------------------------------------------------------------- docs/speed.md

export const versionOf = ({ scenarios }: Saved, system: string): string =>
  Object.values(scenarios).find(({ versions }) => versions[system])?.versions[system] ?? '(unknown version)';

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

export function settingOf(saved: Saved): readonly [when: string, where: string] {
  const all = Object.values(saved.scenarios);
  const days = new Set(all.map(({ began }) => began.slice(0, 10)));
  const commits = new Set(all.map(({ commit }) => commit));
  const minutes = Math.round(all.reduce((sum, { seconds }) => sum + seconds, 0) / 60);
  const rivals = systems.slice(1).map((system) => `${systemNames[system]} ${versionOf(saved, system)}`);
  return [
    `Measured on ${listOf(days)} at ${commits.size === 1 ? 'commit' : 'commits'} ${listOf(commits)}, in ${minutes} minutes, with ${rivals.join(', ')}.`,
    `The machine has ${machineWords(saved.machine)}.`,
  ];
}

function setting(sheet: Sheet): string {
  const { saved, phrases } = sheet;
  const oneLine = (text: string): string => text.split('\n')[0]!.replace(/\/\S+\/\S+/g, '…');
  const troubles = Object.entries(saved.scenarios).flatMap(([name, { failures, missed }]) => [
    ...failures.map((text) => `- \`${name}\` **failed**: ${oneLine(text)}`),
    ...missed.map((text) => `- \`${name}\` **failed** a check: ${oneLine(text)}`),
  ]);
  const overridden = Object.entries(saved.scenarios).flatMap(([name, { overrides }]) =>
    overrides ? [`\`${name}\` ran with \`${overrides}\`, in place of the defaults that this page describes.`] : [],
  );
  const parts = [
    isTrial(saved) ? phrases.trial : '',
    [...settingOf(saved), ...otherMachinesOf(saved)].join('\n'),
    sheet.outdatedNote(),
    overridden.join('\n'),
    troubles.join('\n'),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

type ValueRow = readonly [words: string, id: string, unit?: string];
const valuesOf = (sheet: Sheet, scenario: string, rows: readonly ValueRow[]): Cells[] =>
  rows.map(([words, id, unit]) => [words, sheet.value(scenario, id, unit)]);
const results = (rows: readonly Cells[]): string => table(['', 'result'], rows);

function tableOf(sheet: Sheet, rows: readonly PublishedRow[]): string {
  const names = Object.keys(systemNames) as SystemName[];
  const columns = names.filter((system) => rows.some((published) => published.systems.includes(system)));
  return table(
    headOf(sheet, columns),
    rows.map((published) => [published.words, ...cellsOf(sheet, published, columns, true)]),
  );
}

function application(sheet: Sheet): string {
  const { saved } = sheet;
  const bare = sheet.figure('application', 'application bare', '/s');
  const notes = [
    `This log held ${sheet.figure('application', 'application size at first', 'MB')} before the first row.`,
    `RabbitMQ is ${versionOf(saved, 'rabbitmq')}, and BullMQ's server is ${versionOf(saved, 'bullmq')}.`,
    `In the same run, one caller made ${bare} plain appends on a bare WebSocket.`,
  ];
  return `${tableOf(sheet, applicationRows)}\n\n${notes.join('\n')}`;
}

/** The cells of a row that compares two sides: both figures, and the median of their ratios. */
function pairOf(sheet: Sheet, scenario: string, id: string, unit: string, sides: readonly [string, string]): Cells {
  const row = `${scenario} ${id}`;
  const figures = sides.map((side) => sheet.figure(scenario, row, unit, side));
  return [...figures, sheet.figure(scenario, `${row} ratio`, '', sides[1])];
}

function queue(sheet: Sheet): string {
  const { rabbitmq, bullmq, [comparedRelease]: release } = sheet.saved.scenarios.queue?.versions ?? {};
  const ratios = table(
    ['', comparedRelease, `this log ÷ ${comparedRelease}`, 'this log ÷ RabbitMQ'],
    queueRows.map(({ row, words }) => [
      words,
      sheet.figure('queue', row, '/s', comparedRelease),
      ...[comparedRelease, 'rabbitmq'].map((side) => sheet.figure('queue', `${row} ratio`, '', side)),
    ]),
  );
  const cpu = table(
    ['CPU time per job, of the client and all nodes', 'this log', comparedRelease, 'RabbitMQ', 'BullMQ'],
    queueRows.map(({ row, words }) => [
      words,
      ...['ours', comparedRelease, 'rabbitmq', 'bullmq'].map((side) => sheet.figure('queue', `${row} cpu`, 'µs', side)),
    ]),
  );
  return [
    tableOf(sheet, queueRows),
    ...(release ? [ratios, cpu] : []),
    ...(rabbitmq && bullmq ? [`RabbitMQ is ${rabbitmq}, and BullMQ's server is ${bullmq}.`] : []),
  ].join('\n\n');
}

const unpublished = 'This scenario has no published figures yet.';

/** The rows for another Node than the benchmark's own have its major version in their ids. */
function ordinary(sheet: Sheet): string {
  const { scenarios, machine } = sheet.saved;
  if (!scenarios.ordinary) return unpublished;
  const others = Object.keys(scenarios.ordinary.figures).flatMap(
    (id) => /^ordinary node (\d+) cpu$/.exec(id)?.[1] ?? [],
  );
  const nodes = [
    { major: Number.parseInt((scenarios.ordinary.machine ?? machine).node.slice(1), 10), prefix: 'ordinary' },
    ...others.map((major) => ({ major, prefix: `ordinary node ${major}` })),
  ];
  return table(
    ['', 'three nodes', `three nodes of ${baselineRelease}`, '`openLog`', 'BullMQ'],
    nodes.flatMap(({ major, prefix }) =>
      ordinaryRows.map(({ row, words }) => [
        `Node ${major}: ${words}`,
        ...['ours', baselineRelease, 'openLog', 'bullmq'].map((side) =>
          sheet.figure('ordinary', row.replace('ordinary', prefix), 'ms', side),
        ),
      ]),
    ),
  );
}

const memoryCapRows: readonly ValueRow[] = [
  ['all nodes ran for', 'minutes', 'min'],
  ['jobs', 'rate', '/s'],
  ['peak memory of a node', 'memoryMiB', 'MiB'],
  ['elections, counted by each node that saw them', 'elections', 'count'],
];

function conditions(sheet: Sheet): string {
  const rates = (scenario: string, id: string, ...sides: [string, string]): Cells =>
    pairOf(sheet, scenario, id, '/s', sides);
  return table(
    ['', 'with', 'without', 'with ÷ without'],
    [
      ['placing, an aged log', ...rates('application-aged', 'place 64', 'aged-log', 'new-log')],
      ['billing, an aged log', ...rates('application-aged', 'bill 64', 'aged-log', 'new-log')],
      [
        'billing, a backlog in closed segments',
        ...rates('application-backlog', 'bill 64', 'closed-segments', 'new-log'),
      ],
      ['placing, 10 % of conflicts', ...rates('application-conflicts', 'place 64', 'conflicts', 'no-conflicts')],
    ],
  );
}

function limits(sheet: Sheet): string {
  const scenario = 'application-limits';
  const used = (side: string): string => sheet.figure(scenario, `${scenario} rate`, '%', side);
  const billing = table(
    ['', 'with', 'without', 'with ÷ without'],
    [['billing, 1,000 tenants and limits', ...pairOf(sheet, scenario, 'bill 64', '/s', ['limits', 'no-limits'])]],
  );
  const rate = table(
    ['', 'many streams', 'one stream'],
    [['use of a rate limit of 1,000/s', used('many-streams'), used('one-stream')]],
  );
  return `${billing}\n\n${rate}`;
}

const steadyRows: readonly ValueRow[] = [
  ['orders in the first minute', 'first', '/s'],
  ['orders in the last minute', 'last', '/s'],
  ['last ÷ first', 'ratio'],
  ['peak memory of a node', 'memoryMiB', 'MiB'],
];

const releaseRows: readonly Required<ValueRow>[] = [
  ['from an order to its handler, idle, new log', 'wake new', 'ms'],
  ['the same, aged log', 'wake aged', 'ms'],
  ['plain appends, 1 client', 'plain 1', '/s'],
  ['plain appends, 64 clients', 'plain 64', '/s'],
  ['memory per node, a million plain messages', 'memory', 'MiB'],
  ['the same, after ageing the log too', 'memory aged', 'MiB'],
];
/** Names the release that was measured, which need not be the last one. */
function release(sheet: Sheet): string {
  const name =
    Object.keys(sheet.saved.scenarios['versus-release']?.versions ?? {}).find((side) => side !== 'ours') ?? lastRelease;
  return table(
    ['', 'this log', name, `this log ÷ ${name}`],
    releaseRows.map(([words, id, unit]) => [words, ...pairOf(sheet, 'versus-release', id, unit, ['ours', name])]),
  );
}

function releaseTimes(sheet: Sheet): string {
  const scenario = 'release-times';
  if (!sheet.saved.scenarios[scenario]) return unpublished;
  const rows = {
    'importing the client': `${scenario} import`,
    'delivery when idle, p50': 'delivery idle p50',
    'delivery at 1,000 writes/s, p50': 'delivery 1000 p50',
    'gap after kill -9 of the leader': `${scenario} failover`,
    ...Object.fromEntries(regions.map((region) => [`a write from ${region}`, `${scenario} write ${region}`])),
  };
  return table(
    ['', 'this log', baselineRelease, `this log ÷ ${baselineRelease}`],
    Object.entries(rows).map(([words, row]) => [
      words,
      ...['ours', baselineRelease].map((side) => sheet.figure(scenario, row, 'ms', side)),
      sheet.figure(scenario, `${row} ratio`, '', baselineRelease),
    ]),
  );
}

function streams(sheet: Sheet): string {
  const appends = (system: string): string => sheet.figure('stream-appends', 'stream-appends 64', '/s', system);
  const more = results([
    ['`POST /` in the same run as the appends', appends('ours-http')],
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

const workflowsBesideRelease: readonly Required<ValueRow>[] = [
  ['64 workflows at a time', 'rate', '/s'],
  ['one workflow alone', 'alone', 'ms'],
  ['tasks of 50 ms in another process, 64 workflows at a time', 'slow rate', '/s'],
  ['the same: CPU time for a workflow', 'slow cpu', 'ms'],
  ['a job at 25 a second: time to the result', 'job', 'ms'],
];

/** The release and DBOS each have a table only if they took part. */
function workflows(sheet: Sheet): string {
  const { restate, dbos, [comparedRelease]: release } = sheet.saved.scenarios.workflows?.versions ?? {};
  const ratios = () =>
    table(
      ['', 'this log', comparedRelease, `this log ÷ ${comparedRelease}`],
      workflowsBesideRelease.map(([words, id, unit]) => [
        words,
        ...pairOf(sheet, 'workflows', id, unit, ['ours', comparedRelease]),
      ]),
    );
  const unreplicated = () =>
    table(
      ['without replication', 'this log, one node', 'DBOS, one Postgres'],
      workflowRows.map(({ words, scenario, row, unit }) => [
        words,
        ...['ours-1-node', 'dbos'].map((system) => sheet.figure(scenario, row, unit, system)),
      ]),
    );
  const sides = ['ours', 'restate', 'restate-http'];
  const replicated = table(
    ['each side', 'this log', 'Restate, official client', 'Restate, `node:http`'],
    workflowRows.map(({ words, scenario, row, unit }) => [
      words,
      ...sides.map((side) => sheet.figure(scenario, row, unit, side)),
    ]),
  );
  return [
    tableOf(sheet, workflowRows),
    replicated,
    ...(release ? [ratios()] : []),
    ...(dbos ? [unreplicated()] : []),
    ...(restate ? [`Restate is ${restate}.`] : []),
  ].join('\n\n');
}

const wake = (sheet: Sheet): string =>
  table(
    ['', '10,000 events', '10 events', '10,000 ÷ 10'],
    [
      ["a new client's `send`", ...pairOf(sheet, 'workflows-wake', 'send', 'ms', ['long', 'short'])],
      ['a new worker begins a task', ...pairOf(sheet, 'workflows-wake', 'task', 'ms', ['long', 'short'])],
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

/** The parts of docs/speed.md, by the name of their markers. */
export const speedParts = (sheet: Sheet): Readonly<Record<string, string>> => ({
  setting: setting(sheet),
  application: application(sheet),
  queue: queue(sheet),
  ordinary: ordinary(sheet),
  'memory-cap': sheet.saved.scenarios['memory-cap']
    ? results(valuesOf(sheet, 'memory-cap', memoryCapRows))
    : unpublished,
  // Until the saved result has this scenario, the page keeps its own text there.
  ...(sheet.saved.scenarios['bad-days'] && { 'bad-days': onBadDays(sheet) }),
  'many-jobs': withManyJobs(sheet),
  conditions: conditions(sheet),
  limits: limits(sheet),
  steady: sheet.saved.scenarios['application-steady']
    ? results(valuesOf(sheet, 'application-steady', steadyRows))
    : unpublished,
  release: release(sheet),
  'release-times': releaseTimes(sheet),
  workflows: workflows(sheet),
  wake: wake(sheet),
  timers: timers(sheet),
  comparison: tableOf(sheet, logRows),
  streams: streams(sheet),
  archive: results(valuesOf(sheet, 'archive', archiveRows)),
  overload: overload(sheet),
  dashboard: dashboard(sheet),
  regions: inRegions(sheet),
  client: client(sheet),
  tls: tls(sheet),
});
