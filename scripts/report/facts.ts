/**
 * The report's numbers that no experiment measures. Those of the simulator's last long run (campaign.ts) and of the benchmark come
 * from their saved results. The others are matched in the doc page that states them, so the report follows when that page changes.
 *
 * A pattern that no longer matches is an error, which names the file to check.
 */
import { defaultTiming } from '../../protocol/election/timing.ts';
import { publishedLinks } from '../wan/regions.ts';
import { campaignFile, campaignIn, coreMinutesOf } from './campaign.ts';
import { DataFault } from './data.ts';

interface Stated {
  readonly file: string;
  /** The first group is the number. */
  readonly words: RegExp;
}

const testing = 'docs/testing.md';
const number = String.raw`(\d[\d,.]*)`;

const stated: Readonly<Record<string, Stated>> = {
  faultKinds: { file: testing, words: new RegExp(`${number} kinds of faults`) },
  invariants: { file: testing, words: new RegExp(`${number} invariants`) },
  checks: { file: testing, words: new RegExp(`are ${number} numbered\\s+checks`) },
  mistakes: { file: testing, words: new RegExp(`${number} textbook\\s+mistakes`) },
  mistakesBySeed: { file: testing, words: new RegExp(`${number} by random\\s+seeds`) },
  mistakesByStory: { file: testing, words: new RegExp(`${number} by a story`) },
};

/** `npm run bench -- --publish` writes this file. */
const speedFile = 'docs/speed.json';

/** The parts of a saved scenario that the report uses. A figure is its median, minimum and maximum. */
interface Scenario {
  readonly versions: Readonly<Record<string, string>>;
  readonly figures: Readonly<Record<string, Readonly<Record<string, readonly number[]>>>>;
}

function speedFactsIn(json: string): Readonly<Record<string, number | string>> {
  const { scenarios } = JSON.parse(json) as { scenarios: Readonly<Record<string, Scenario>> };
  const from = (name: string, pick: (scenario: Scenario) => number | string | undefined): number | string => {
    const value = scenarios[name] && pick(scenarios[name]);
    if (value !== undefined) return value;
    throw new DataFault(`${speedFile} lacks a figure of ${name}: run npm run bench -- --publish --only ${name}`);
  };
  const gap = (system: string) => from('failover', ({ figures }) => figures.failover?.[system]?.[0]);
  const rate = (system: string) => from('versus-single', ({ figures }) => figures['single 64']?.[system]?.[0]);
  const version = (system: string) => from('failover', ({ versions }) => versions[system]?.match(/^\d+\.\d+/)?.[0]);
  const overload = (row: string) => from('overload', ({ figures }) => figures[`overload-${row}`]?.ours?.[0]);
  if (overload('elections') !== 0)
    throw new DataFault(`the report says that overload causes no election, but ${speedFile} counts some`);
  return {
    gapOurs: gap('ours'),
    gapEtcd: gap('etcd'),
    gapNats: gap('nats'),
    clients64Ours: rate('ours'),
    clients64OursHttp: rate('ours-http'),
    clients64Etcd: rate('etcd'),
    overloadPercent: overload('percent'),
    etcdVersion: version('etcd'),
    natsVersion: version('nats'),
  };
}

/** `of` returns a file's contents. */
export function factsOf(of: (file: string) => string): Readonly<Record<string, number | string>> {
  const textIn = ({ file, words }: Stated): string => {
    const text = words.exec(of(file))?.[1];
    if (text === undefined) throw new DataFault(`${file} no longer says ${words}: correct scripts/report/facts.ts`);
    return text;
  };
  const found = Object.entries(stated).map(
    ([name, each]) => [name, Number(textIn(each).replace(/[.,]$/, '').replaceAll(',', ''))] as const,
  );
  const links = publishedLinks.map(({ from, to, rttMs }) => [`rtt-${from}-${to}`, rttMs] as const);
  const campaign = campaignIn(of(campaignFile));
  const { options: _, ...figures } = campaign;
  return {
    ...figures,
    coreMinutes: coreMinutesOf(campaign),
    ...Object.fromEntries([...found, ...links]),
    ...speedFactsIn(of(speedFile)),
  };
}

export const timing: Readonly<Record<string, number>> = { ...defaultTiming };
