/** The rows in which this log stands beside other systems, and who wins each. */
import type { Row } from '../engine/book.ts';
import { type Figure, figureIn, type Saved } from './saved.ts';

export const systemNames = {
  ours: 'this log',
  rabbitmq: 'RabbitMQ',
  restate: 'Restate',
  etcd: 'etcd',
  nats: 'NATS',
  redis: 'Redis',
  bullmq: 'BullMQ',
  'pg-boss': 'pg-boss',
} as const;
export type SystemName = keyof typeof systemNames;
/** The servers that are compared as logs. */
export const systems: readonly SystemName[] = ['ours', 'etcd', 'nats', 'redis'];

export interface PublishedRow extends Pick<Row, 'scenario' | 'words' | 'unit' | 'best'> {
  /** The heading in the chart. */
  readonly panel: string;
  /** The id under which the scenario saves it. */
  readonly row: string;
  /** The systems that take part, with this log first. */
  readonly systems: readonly SystemName[];
  /** Its English and Spanish labels in the READMEs, which show only rows on jobs, workflows and failover. */
  readonly readme?: readonly [en: string, es: string];
}

const rowsOf =
  (scenario: string, panel: string, unit = '/s') =>
  (row: string, words: string, more: Partial<PublishedRow> = {}): PublishedRow => ({
    ...{ scenario, panel, row, words, unit, systems },
    best: (more.unit ?? unit) === '/s' ? 'high' : 'low',
    ...more,
  });
const withoutRedis = { systems: ['ours', 'etcd', 'nats'] } as const;
const besideNats = { systems: ['ours', 'nats'] } as const;
const single = rowsOf('versus-single', 'One message at a time');
const batch = rowsOf('versus-batches', 'Batches and pipelines');
const delivery = rowsOf('versus-delivery', 'Delivery at the slower follower', 'ms');
const gap = rowsOf('failover', 'Longest gap in writes', 'ms');
const million = rowsOf('million', 'After a million messages');

const failingOver = { systems: ['ours', 'rabbitmq', 'etcd', 'nats'] } as const;

export const failoverRows: readonly PublishedRow[] = [
  gap('failover', 'after kill -9 of the leader', {
    ...failingOver,
    readme: ['gap in writes after `kill -9` of the leader', 'pausa en las escrituras tras `kill -9` del líder'],
  }),
  gap('handover', 'when it returns', failingOver),
  gap('silence', 'when the leader falls silent', {
    ...failingOver,
    readme: ['the same, when the leader falls silent', 'la misma pausa, si el líder deja de responder'],
  }),
];

export const logRows: readonly PublishedRow[] = [
  single('single 1', '1 client'),
  single('single 16', '16 clients'),
  single('single 64', '64 clients'),
  single('single 256', '256 clients'),
  single('single follower', '64 clients at a follower', withoutRedis),
  batch('batches 16 100', 'batches of 16'),
  batch('batches 64 100', 'batches of 64'),
  batch('batches 512 100', 'batches of 512'),
  batch('peaks 100', 'best load'),
  batch('peaks 1024', 'best load, 1 KiB'),
  delivery('delivery idle p50', 'delivery when idle, p50'),
  delivery('delivery 100 p50', 'delivery at 100 writes/s, p50'),
  delivery('delivery 1000 p50', 'delivery at 1,000 writes/s, p50'),
  delivery('delivery 1000 p99', 'delivery at 1,000 writes/s, p99'),
  million('memory', 'memory per node', { unit: 'MiB' }),
  million('disk', 'disk per message and node', { unit: 'B' }),
  million('read', 'reading the whole log'),
  million('restart', 'full restart, until a write', { unit: 'ms' }),
];

const inStreams = (scenario: string) => rowsOf(scenario, 'Streams');

export const streamRows: readonly PublishedRow[] = [
  inStreams('stream-appends')('stream-appends 64', 'appends to 1,000 streams', besideNats),
  inStreams('stream-conditional')('stream-conditional 64', 'conditional appends', { systems: ['ours', 'etcd'] }),
];

const queue = rowsOf('queue', 'A job queue');
const queues = { systems: ['ours', 'rabbitmq', 'bullmq', 'pg-boss'] } as const;

export const queueRows: readonly PublishedRow[] = [
  queue('queue place 64', 'add jobs, 64 callers', {
    ...queues,
    readme: ['`add` jobs, 64 callers', 'añadir trabajos con `add`, 64 clientes'],
  }),
  queue('queue place 1', 'add jobs, 1 caller', {
    ...queues,
    readme: ['`add` jobs, 1 caller', 'añadir trabajos con `add`, 1 cliente'],
  }),
  queue('queue place all', 'add jobs, 1,000 in each call', {
    ...queues,
    readme: ['`addAll`, 1,000 jobs in each call', 'añadir con `addAll`, 1.000 por llamada'],
  }),
  queue('queue bill 10', 'drain, concurrency 10', {
    ...queues,
    readme: ['drain a queue, 10 jobs at a time', 'vaciar una cola, 10 trabajos a la vez'],
  }),
  queue('queue bill 100', 'drain, concurrency 100', queues),
];

const ordinary = rowsOf('ordinary', '25 jobs a second', 'ms');
const unreplicated = { systems: ['ours', 'bullmq', 'pg-boss'] } as const;

export const ordinaryRows: readonly PublishedRow[] = [
  ordinary('ordinary add', 'time for add', unreplicated),
  ordinary('ordinary result', 'time to the result', {
    ...unreplicated,
    readme: ['from `add` to the result, at 25 jobs a second', 'de `add` al resultado, a 25 trabajos por segundo'],
  }),
  ordinary('ordinary cpu', 'CPU time for a job', unreplicated),
];

const shop = rowsOf('application', 'An application');
const libraries = { systems: ['ours', 'rabbitmq', 'nats', 'bullmq'] } as const;

export const applicationRows: readonly PublishedRow[] = [
  shop('application place 64', 'place orders, 64 callers', libraries),
  shop('application place 1', 'place orders, 1 caller', libraries),
  shop('application bill 64', 'bill, concurrency 64', libraries),
  shop('application bill 8', 'bill, concurrency 8', libraries),
  shop('application bill 1', 'bill, concurrency 1', libraries),
  shop('application wake', 'from an order to its handler, idle', {
    ...libraries,
    unit: 'ms',
  }),
];

const workflow = rowsOf('workflows', 'Workflows of three steps or tasks');
const besideRestate = { systems: ['ours', 'restate'] } as const;

export const workflowRows: readonly PublishedRow[] = [
  workflow('workflows steps rate', 'steps, 64 at a time', {
    ...besideRestate,
    readme: ['jobs of three steps, 64 at a time', 'trabajos de tres pasos, 64 a la vez'],
  }),
  workflow('workflows steps alone', 'steps, one alone', {
    ...besideRestate,
    unit: 'ms',
    readme: ['one such job alone', 'uno solo de esos trabajos'],
  }),
  workflow('workflows rate', 'machines, 64 at a time', besideRestate),
  workflow('workflows alone', 'machines, one alone', { ...besideRestate, unit: 'ms' }),
];

export const publishedRows: readonly PublishedRow[] = [
  ...queueRows,
  ...ordinaryRows,
  ...applicationRows,
  ...workflowRows,
  ...failoverRows,
  ...logRows,
  ...streamRows,
];

/** The columns in which a scenario may have saved a system. Restate has one for each of its clients. */
const columnsOf = (system: SystemName): string[] => (system === 'restate' ? [system, 'restate-http'] : [system]);

/** A system with several columns is represented by its best. */
export function figureOf(
  saved: Saved,
  { scenario, row, systems, best }: PublishedRow,
  system: SystemName,
): Figure | undefined {
  if (!systems.includes(system)) return undefined;
  const figures = columnsOf(system).map((column) => figureIn(saved, scenario, row, column));
  return figures.filter((figure) => figure !== undefined).sort(([a], [b]) => (best === 'high' ? b - a : a - b))[0];
}

/** The row's systems, without the rivals that took no part in its scenario. */
export function entrantsOf(saved: Saved, { scenario, systems }: PublishedRow): SystemName[] {
  const measured = Object.values(saved.scenarios[scenario]?.figures ?? {}).flatMap(Object.keys);
  return systems.filter((system) => system === 'ours' || columnsOf(system).some((column) => measured.includes(column)));
}

export interface Outcome {
  /** There is none if the medians contradict the paired ratio. */
  readonly winner: SystemName | undefined;
  /** This log's figure divided by that of its strongest rival. */
  readonly ratio: number;
  /** This log is within a tenth of that rival, on either side. */
  readonly isNarrow: boolean;
}

/**
 * The paired ratio decides where the scenario has saved one, because the machine's speed changes between the rounds of turns. Otherwise,
 * the medians do. Returns nothing unless every entrant was measured. A ratio of 1 counts as a loss.
 */
export function outcomeOf(saved: Saved, published: PublishedRow): Outcome | undefined {
  const { scenario, row, best } = published;
  const entrants = entrantsOf(saved, published);
  if (entrants.length < 2 || entrants.some((system) => !figureOf(saved, published, system))) return undefined;
  const [own] = figureOf(saved, published, 'ours')!;
  const ratios = entrants.slice(1).flatMap((system) =>
    columnsOf(system).flatMap((column) => {
      const figure = figureIn(saved, scenario, row, column);
      const paired = figureIn(saved, scenario, `${row} ratio`, column);
      return figure ? [{ system, ratio: paired?.[0] ?? own / figure[0], ofMedians: own / figure[0] }] : [];
    }),
  );
  const leadOf = (ratio: number): number => (best === 'high' ? ratio : 1 / ratio);
  const { system, ratio } = ratios.sort((a, b) => leadOf(a.ratio) - leadOf(b.ratio))[0]!;
  const leads = leadOf(ratio) > 1;
  const isTie = leads !== ratios.every(({ ofMedians }) => leadOf(ofMedians) > 1);
  const leader = leads ? 'ours' : system;
  return { winner: isTie ? undefined : leader, ratio, isNarrow: Math.max(ratio, 1 / ratio) <= 1.1 };
}
