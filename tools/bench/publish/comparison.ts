/** The rows in which this log stands beside other systems, and who wins each. */
import type { Row } from '../book.ts';
import { type Figure, figureIn, type Saved } from './saved.ts';

export const systemNames = { ours: 'this log', etcd: 'etcd', nats: 'NATS', redis: 'Redis' } as const;
export type SystemName = keyof typeof systemNames;
export const systems = Object.keys(systemNames) as readonly SystemName[];

export interface Contest extends Pick<Row, 'scenario' | 'words' | 'unit' | 'best'> {
  /** The heading in the chart. */
  readonly panel: string;
  /** For each system that takes part, the row and the system under which its figure is saved. */
  readonly places: Readonly<Partial<Record<SystemName, readonly [row: string, system: string]>>>;
  /** Its English and Spanish labels in the READMEs. A row without them is not shown there. */
  readonly readme?: readonly [en: string, es: string];
}

const alike = (row: string, names = systems): Contest['places'] =>
  Object.fromEntries(names.map((name) => [name, [row, name]]));
const withoutRedis = systems.filter((name) => name !== 'redis');
const rate = { unit: '/s', best: 'high' } as const;

const versus = (scenario: string, panel: string, id: string, words: string): Contest => ({
  ...rate,
  scenario,
  panel,
  words,
  places: alike(`${scenario} ${id}`),
});
const single = (id: string, words: string) => versus('versus-single', 'One message at a time', id, words);
const batch = (id: string, words: string) => versus('versus-batches', 'Batches and pipelines', id, words);
const delivery = (id: string, words: string): Contest => ({
  ...versus('versus-delivery', 'Delivery at the slower follower', id, words),
  unit: 'ms',
  best: 'low',
});
const gap = (row: string, words: string): Contest => ({
  scenario: 'failover',
  panel: 'Longest gap in writes',
  words,
  unit: 'ms',
  best: 'low',
  places: alike(row, withoutRedis),
});
const million = (row: string, words: string, unit: string): Contest => ({
  scenario: 'million',
  panel: 'After a million messages',
  words,
  unit,
  best: unit === '/s' ? 'high' : 'low',
  places: alike(row),
});

export const logContests: readonly Contest[] = [
  { ...single('1', '1 client'), readme: ['1 client, one message at a time', '1 cliente, un mensaje cada vez'] },
  single('16', '16 clients'),
  { ...single('64', '64 clients'), readme: ['64 such clients', '64 clientes así'] },
  single('256', '256 clients'),
  { ...single('follower', '64 clients at a follower'), places: alike('versus-single follower', withoutRedis) },
  batch('16', 'batches of 16'),
  batch('64', 'batches of 64'),
  batch('512', 'batches of 512'),
  { ...batch('peak 100', 'best load'), readme: ['pipelines and batches', 'lotes y envíos encadenados'] },
  batch('peak 1024', 'best load, 1 KiB'),
  delivery('idle p50', 'delivery when idle, p50'),
  delivery('100 p50', 'delivery at 100 writes/s, p50'),
  {
    ...delivery('1000 p50', 'delivery at 1,000 writes/s, p50'),
    readme: [
      'delivery at the slower follower, 1,000 writes/s, p50',
      'entrega en el seguidor más lento, 1.000 escrituras/s, p50',
    ],
  },
  delivery('1000 p99', 'delivery at 1,000 writes/s, p99'),
  {
    ...gap('failover', 'gap after kill -9 of the leader'),
    readme: ['longest gap in writes when the leader is killed', 'hueco más largo en las escrituras al morir el líder'],
  },
  gap('handover', 'gap when it returns'),
  {
    ...million('memory', 'memory per node', 'MiB'),
    readme: ['memory per node after a million messages', 'memoria por nodo tras un millón de mensajes'],
  },
  million('disk', 'disk per message and node', 'B'),
  million('read', 'reading the whole log', '/s'),
  million('restart', 'full restart, until a write', 'ms'),
];

/** These scenarios save every side under the name of this log, in rows of their own. */
const duel = (scenario: string, words: string, own: string, rival: SystemName, other: string): Contest => ({
  ...rate,
  scenario,
  panel: 'Streams and consumer groups',
  words,
  places: { ours: [`${scenario} ${own}`, 'ours'], [rival]: [`${scenario} ${other}`, 'ours'] },
});
const workers = (id: string, words: string): Contest =>
  duel('group-throughput', words, `${id} ours`, 'nats', `${id} nats`);

export const streamContests: readonly Contest[] = [
  {
    ...duel('stream-appends', 'appends to 1,000 streams', 'streams', 'nats', 'nats'),
    readme: ['64 clients append to 1,000 streams', '64 clientes añaden a 1.000 flujos'],
  },
  {
    ...duel('stream-conditional', 'conditional appends', 'conditional', 'etcd', 'etcd'),
    readme: ['conditional appends', 'escrituras condicionales'],
  },
  workers('together', 'workers take 100, written together'),
  {
    ...workers('apart', 'workers take 100, written singly'),
    readme: ['a consumer group, 100 messages at a time', 'un grupo de consumidores, 100 mensajes cada vez'],
  },
  workers('single', 'workers take 1'),
];

export const contests: readonly Contest[] = [...logContests, ...streamContests];

export function figureOf(saved: Saved, { scenario, places }: Contest, system: SystemName): Figure | undefined {
  const place = places[system];
  return place && figureIn(saved, scenario, ...place);
}

export interface Outcome {
  readonly winner: SystemName;
  /** This log is within a tenth of the best of the others, on either side. */
  readonly isNarrow: boolean;
}

/** Returns nothing unless every system that takes part was measured. A tie counts as a loss. */
export function outcomeOf(saved: Saved, contest: Contest): Outcome | undefined {
  const entrants = systems.filter((system) => contest.places[system]);
  const medians = entrants.flatMap((system) => figureOf(saved, contest, system)?.[0] ?? []);
  if (medians.length < entrants.length) return undefined;
  const [own = 0, ...others] = medians;
  const rival = contest.best === 'high' ? Math.max(...others) : Math.min(...others);
  const wins = contest.best === 'high' ? own > rival : own < rival;
  return {
    winner: wins ? 'ours' : entrants[1 + others.indexOf(rival)]!,
    isNarrow: Math.max(own, rival) <= 1.1 * Math.min(own, rival),
  };
}
