/** Says which figures are published, and in which tables. markdown.ts writes them all in the same way. */
import { regions } from '../../../scripts/wan/regions.ts';

export interface PublishedRow {
  readonly scenario: string;
  /** The id under which the scenario saves it. */
  readonly id: string;
  readonly words: string;
  /** With `/s` and `×`, a higher figure is better, and otherwise a lower one. A count has no unit. */
  readonly unit: string;
  /** A system of its scenario that takes no part in this row. */
  readonly without?: string;
  /** Its English and Spanish labels, if it stands in the READMEs. */
  readonly readme?: readonly [en: string, es: string];
}

export interface Table {
  /** The heading of its first column, and of its panel in the chart. */
  readonly title: string;
  /** The headings of this log's columns, by the names of their sides. The first one is compared with the rivals. */
  readonly own: Readonly<Record<string, string>>;
  readonly rivals: readonly Rival[];
  readonly rows: readonly PublishedRow[];
}

/** `server` is what a rival's saved version belongs to. `syncedBy` says how many nodes have synced a write when it responds. */
export const rivals = {
  rabbitmq: { name: 'RabbitMQ', server: 'RabbitMQ', syncedBy: 'majority' },
  restate: { name: 'Restate', server: 'Restate', syncedBy: 'majority' },
  etcd: { name: 'etcd', server: 'etcd', syncedBy: 'majority' },
  nats: { name: 'NATS', server: 'NATS', syncedBy: 'none' },
  redis: { name: 'Redis', server: 'Redis', syncedBy: 'one' },
  bullmq: { name: 'BullMQ', server: 'Redis', syncedBy: 'one' },
  'pg-boss': { name: 'pg-boss', server: 'Postgres', syncedBy: 'one' },
  dbos: { name: 'DBOS', server: 'Postgres', syncedBy: 'one' },
} as const;
export type Rival = keyof typeof rivals;

const own = { ours: 'this log' };

/** Returns a function that makes the rows of one scenario, whose ids begin with `prefix`. */
const rowsOf =
  (scenario: string, prefix = `${scenario} `) =>
  (id: string, words: string, unit: string, readme?: PublishedRow['readme']): PublishedRow => ({
    scenario,
    id: prefix + id,
    words,
    unit,
    ...(readme && { readme }),
  });

const queue = rowsOf('queue');
const queueRows = [
  queue('place 64', 'add, 64 callers', '/s', ['`add` jobs, 64 callers', 'añadir trabajos con `add`, 64 clientes']),
  queue('place 1', 'add, 1 caller', '/s', ['`add` jobs, 1 caller', 'añadir trabajos con `add`, 1 cliente']),
  queue('place all', 'add 1,000 per call', '/s', [
    '`addAll`, 1,000 jobs in each call',
    'añadir con `addAll`, 1.000 por llamada',
  ]),
  queue('bill 10', 'drain, concurrency 10', '/s', [
    'drain a queue, 10 jobs at a time',
    'vaciar una cola, 10 trabajos a la vez',
  ]),
  queue('bill 100', 'drain, concurrency 100', '/s'),
];
const queueRivals = ['rabbitmq', 'bullmq', 'pg-boss'] as const;

const workflow = rowsOf('workflows');
const workflowRows = [
  workflow('steps rate', 'steps, 64 at once', '/s', [
    'jobs of three steps, 64 at a time',
    'trabajos de tres pasos, 64 a la vez',
  ]),
  workflow('steps alone', 'steps, one alone', 'ms', ['one such job alone', 'uno solo de esos trabajos']),
  workflow('rate', 'machines, 64 at once', '/s'),
  workflow('alone', 'machines, one alone', 'ms'),
];

const ordinary = rowsOf('ordinary');
const results = rowsOf('jobs-results');
const deaths = rowsOf('jobs-deaths');
const retry = rowsOf('jobs-retry');
const cancel = rowsOf('jobs-cancel');
const lookup = rowsOf('jobs-lookups');
const memory = rowsOf('jobs-memory');
const badDay = rowsOf('bad-days');
const embedded = rowsOf('embedded');
const capped = rowsOf('memory-cap');
const compaction = rowsOf('compaction');
const gap = rowsOf('failover', '');
const shop = rowsOf('application');
const single = rowsOf('versus-single', 'single ');
const batch = rowsOf('versus-batches', 'batches ');
const delivery = rowsOf('versus-delivery', 'delivery ');
const million = rowsOf('million', '');
const overload = rowsOf('overload', 'overload');
const region = rowsOf('regions', 'regions-');

/** By the names of their markers in docs/speed.md. */
export const tables: Readonly<Record<string, Table>> = {
  queue: { title: 'A job queue', own, rivals: queueRivals, rows: queueRows },
  'queue-cpu': {
    title: 'CPU time per job',
    own,
    rivals: queueRivals,
    rows: queueRows.map(({ scenario, id, words }) => ({ scenario, id: `${id} cpu`, words, unit: 'µs' })),
  },
  ordinary: {
    title: '25 jobs a second',
    own: { ours: 'three nodes', openLog: '`openLog`' },
    rivals: ['bullmq', 'pg-boss'],
    rows: [
      ordinary('add', 'time for add', 'ms'),
      ordinary('result', 'time to the result', 'ms', [
        'from `add` to the result, at 25 jobs a second',
        'de `add` al resultado, a 25 trabajos por segundo',
      ]),
      ordinary('cpu', 'CPU time per job', 'ms'),
    ],
  },
  'many-jobs': {
    title: 'Many jobs',
    own,
    rivals: ['bullmq'],
    rows: [
      results('alone 5000', 'drain 5,000', '/s'),
      results('awaited 5000', 'drain 5,000, results awaited', '/s'),
      results('alone 50000', 'drain 50,000', '/s'),
      results('awaited 50000', 'drain 50,000, results awaited', '/s'),
      deaths('done 20000', '20,000 succeed, 50 ms away', 'ms'),
      deaths('dead 20000', '20,000 die, 50 ms away', 'ms'),
      deaths('cpu 20000', 'their CPU time', 'ms'),
      retry('act alone 10000', 'retry 10,000', 'ms'),
      retry('act 10000', 'retry beside a busy queue', 'ms'),
      retry('first 10000', 'until the first runs again', 'ms'),
      retry('work 10000', 'run them all', 'ms'),
      cancel('act alone 100000', 'cancel 100,000', 'ms'),
      cancel('act 100000', 'cancel beside a busy queue', 'ms'),
      cancel('share 100000', "that queue's rate ÷ before", '×'),
      lookup('cancel 100000', 'cancel one of 100,000', 'ms'),
      lookup('status 1000000', 'status of one of 1,000,000', 'ms'),
      lookup('counts 1000000', 'count 1,000,000', 'ms'),
      lookup('a page of waiting jobs 1000000', 'list 100 of 1,000,000', 'ms'),
      memory('bytes 100000', 'memory for each of 100,000', 'B'),
      memory('bytes 1000000', 'memory for each of 1,000,000', 'B'),
    ],
  },
  'bad-days': {
    title: 'Crashes and deploys',
    own,
    rivals: ['bullmq'],
    rows: [
      badDay('poison dead', 'poison: healthy jobs that died', ''),
      badDay('poison healthy', 'poison: last healthy job done', 's'),
      badDay('poison total', 'poison: all done or dead', 's'),
      badDay('one-kill recovery', 'one kill: interrupted jobs done', 's'),
      badDay('two-kills recovery', 'two kills: interrupted jobs done', 's'),
      badDay('deploys gap', "deploys: a stopped job's longest wait", 'ms'),
    ],
  },
  embedded: {
    title: 'Embedded',
    own: { openLog: '`openLog`' },
    rivals: [],
    rows: [
      embedded('idle cpu', 'CPU time in an idle second', 'ms'),
      embedded('idle workflow cpu', 'the same, with a workflow and a schedule', 'ms'),
      embedded('idle wake-ups', 'wake-ups when idle', '/s'),
      embedded('takeover call', 'owner killed: until calls go on', 'ms'),
      embedded('takeover job', 'owner killed: until its job runs again', 'ms'),
    ],
  },
  'memory-cap': {
    title: 'Under a memory cap',
    own,
    rivals: [],
    rows: [
      capped('minutes', 'all nodes ran for', 'min'),
      capped('rate', 'jobs', '/s'),
      capped('memory', 'peak memory of a node', 'MiB'),
      capped('elections', 'elections, summed over the nodes', ''),
    ],
  },
  compaction: {
    title: 'Compaction',
    own: { ours: 'on', 'no-compaction': 'off' },
    rivals: [],
    rows: [
      compaction('rate', 'jobs', '/s'),
      compaction('cpu', 'CPU time per job', 'µs'),
      compaction('folder', "a node's folder a minute later", 'MiB'),
    ],
  },
  workflows: { title: 'Replicated workflows', own, rivals: ['restate'], rows: workflowRows },
  'workflows-alone': {
    title: 'Unreplicated workflows',
    own: { 'ours-1-node': 'one node' },
    rivals: ['dbos'],
    rows: workflowRows,
  },
  failover: {
    title: 'Longest gap in writes',
    own,
    rivals: ['rabbitmq', 'etcd', 'nats'],
    rows: [
      gap('failover', 'after kill -9 of the leader', 'ms', [
        'gap in writes after `kill -9` of the leader',
        'pausa en las escrituras tras `kill -9` del líder',
      ]),
      gap('handover', 'when it returns', 'ms'),
      gap('silence', 'when the leader falls silent', 'ms', [
        'the same, when the leader falls silent',
        'la misma pausa, si el líder deja de responder',
      ]),
    ],
  },
  application: {
    title: 'An application',
    own,
    rivals: ['rabbitmq', 'nats', 'bullmq'],
    rows: [
      shop('place 64', 'place, 64 callers', '/s'),
      shop('place 1', 'place, 1 caller', '/s'),
      ...[64, 8, 1].map((concurrency) => shop(`bill ${concurrency}`, `bill, concurrency ${concurrency}`, '/s')),
      shop('wake', 'order to handler, idle', 'ms'),
    ],
  },
  'plain-log': {
    title: 'The plain log',
    own: { ...own, 'ours-http': '`POST /`' },
    rivals: ['etcd', 'nats', 'redis'],
    rows: [
      single('1', '1 client', '/s'),
      ...[16, 64, 256].map((clients) => single(`${clients}`, `${clients} clients`, '/s')),
      { ...single('follower', '64 at a follower', '/s'), without: 'redis' },
      rowsOf('stream-appends')('64', '64, to 1,000 streams', '/s'),
      ...[16, 64, 512].map((size) => batch(`${size} 100`, `batches of ${size}`, '/s')),
      delivery('idle p50', 'delivery, idle', 'ms'),
      delivery('100 p50', 'delivery at 100/s', 'ms'),
      delivery('1000 p50', 'delivery at 1,000/s', 'ms'),
      delivery('1000 p99', 'the same, p99', 'ms'),
      million('memory', 'memory per node', 'MiB'),
      million('disk', 'disk per message', 'B'),
      million('read', 'reading everything', '/s'),
      million('restart', 'full restart', 'ms'),
    ],
  },
  overload: {
    title: 'Overload',
    own,
    rivals: [],
    rows: [
      overload('', 'acknowledged', '/s'),
      overload('-percent', 'share of normal throughput', '%'),
      overload('-refused', 'refused', ''),
      overload('-lost', 'unanswered', ''),
      overload('-recovery', 'latency recovers after', 'ms'),
      overload('-memory', 'peak memory of a node', 'MiB'),
      overload('-elections', 'elections', ''),
    ],
  },
  regions: {
    title: 'Leader in',
    own: Object.fromEntries(regions.map((leader) => [`led from ${leader}`, leader])),
    rivals: [],
    rows: ['write', 'linearizable read', 'delivery'].flatMap((what) =>
      regions.map((client) => region(`${client}-${what}-p50`, `${client}: ${what}`, 'ms')),
    ),
  },
};
