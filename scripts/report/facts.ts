/**
 * The report's numbers that no experiment measures. Those of the simulator's last long run come from its file (campaign.ts). The
 * others are matched in the doc pages that state them, so the report follows when those pages change.
 *
 * A pattern that no longer matches is an error, which names the file to check.
 */
import { defaultTiming } from '../../actors/protocol/election/timing.ts';
import { publishedLinks } from '../wan/regions.ts';
import { campaignFile, campaignIn, coreMinutesOf } from './campaign.ts';
import { DataFault } from './data.ts';

interface Stated {
  readonly file: string;
  /** The first group is the number. */
  readonly words: RegExp;
}

const testing = 'docs/testing.md';
const speed = 'docs/speed.md';
const number = String.raw`(\d[\d,.]*)`;

/** A cell in the first table of docs/speed.md. The columns are this log, etcd, NATS and Redis. */
const cell = (row: string, column: number): Stated => ({
  file: speed,
  words: new RegExp(String.raw`^\| ${row}[^|]*\|(?:[^|]*\|){${column}} ${number}`, 'm'),
});
const stated: Readonly<Record<string, Stated>> = {
  faultKinds: { file: testing, words: new RegExp(`${number} kinds of faults`) },
  invariants: { file: testing, words: new RegExp(`${number} invariants`) },
  checks: { file: testing, words: new RegExp(`are ${number} numbered\\s+checks`) },
  mistakes: { file: testing, words: new RegExp(`${number} textbook\\s+mistakes`) },
  mistakesBySeed: { file: testing, words: new RegExp(`${number} by random\\s+seeds`) },
  mistakesByStory: { file: testing, words: new RegExp(`${number} by a story`) },
  gapOurs: cell('kill -9 of the leader', 0),
  gapEtcd: cell('kill -9 of the leader', 1),
  gapNats: cell('kill -9 of the leader', 2),
  clients64Ours: cell('64 clients', 0),
  clients64OursHttp: { file: speed, words: new RegExp(String.raw`^\| 64 clients \(over HTTP ${number}\)`, 'm') },
  clients64Etcd: cell('64 clients', 1),
  // The report says that there was no election, so this must stop matching if there was one.
  overloadPercent: { file: speed, words: new RegExp(`acknowledged \\(${number} %\\s+of[^;]*\\sno election`) },
};
/** The versions of the systems that this log was compared with. */
const versions: Readonly<Record<string, RegExp>> = {
  etcdVersion: /with etcd (\d+\.\d+)/,
  natsVersion: /with etcd [^;]*NATS (\d+\.\d+)/,
};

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
  const named = Object.entries(versions).map(([name, words]) => [name, textIn({ file: speed, words })] as const);
  const links = publishedLinks.map(({ from, to, rttMs }) => [`rtt-${from}-${to}`, rttMs] as const);
  const campaign = campaignIn(of(campaignFile));
  return { ...campaign, coreMinutes: coreMinutesOf(campaign), ...Object.fromEntries([...found, ...named, ...links]) };
}

export const timing: Readonly<Record<string, number>> = { ...defaultTiming };
