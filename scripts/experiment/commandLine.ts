/** Parses the arguments of `npm run experiment`, and reports all errors together. Pure. */
import { type Arguments, type Parsed, parse } from '../../command/shared/arguments.ts';
import { type ExperimentName, experimentNames, type Label, labels } from './results.ts';

export const languages = ['en', 'es'] as const;
export type Language = (typeof languages)[number];

export interface Settings {
  /** For `concurrency`: the total number of messages, the number of clients, and the node that they all write to. */
  readonly messages: number;
  readonly clients: number;
  readonly node: 'follower' | 'leader' | number;
  /** How long clients write before the measurement starts. */
  readonly warmUpMs: number;
  /** For `leader-failure`, how many leaders are killed in turn. For `causality`, how many conversations are run. */
  readonly rounds: number;
  readonly conversations: number;
  /** For `latency`: the number of pings per pair, and the interval between them. */
  readonly samples: number;
  readonly everyMs: number;
  /** For `partition`: how long the partition lasts. */
  readonly apartMs: number;
  /** For `durability`: how long all nodes stay down. */
  readonly downMs: number;
}

export interface Wanted {
  readonly experiments: readonly ExperimentName[];
  readonly urls: readonly string[];
  readonly nodes: number;
  /** The port of the first node that we start, or null for any free one. */
  readonly port: number | null;
  readonly wan: boolean;
  readonly label: Label;
  readonly out: string;
  readonly language: Language;
  readonly settings: Settings;
}
export interface Shown {
  readonly from: string;
  readonly out: string;
  readonly language: Language;
}
export type Task =
  { readonly kind: 'run'; readonly wanted: Wanted } | { readonly kind: 'table' | 'publish'; readonly shown: Shown };

export const usage = `npm run experiment -- ${experimentNames.join('|')}|all
npm run experiment -- table        compares the newest results with the plan's targets
npm run experiment -- publish      copies the newest results, with new pictures, to a folder that can be committed

  --urls a,b,c      the URLs of all nodes of a running cluster; by default a temporary one is started
  --nodes N         size of the temporary cluster: 3, 5 or 7 (3)
  --port N          port of its first node; each peer port is 1000 higher (8001, if it is free)
  --wan             starts it as three regions, with the delays between them
  --label L         ${labels.join(', ')}: the label for the results (wan with --wan, otherwise local)
  --out FOLDER      where to write the results (results; for publish, report/results)
  --from FOLDER     publish: where to read the results (results)
  --language L      language of the pictures: ${languages.join(', ')} (en)

  --messages N      concurrency: number of messages (100)
  --clients N       concurrency: number of clients, each with one message in flight (10)
  --node N          concurrency: which node they write to: follower, leader, or an id (follower)
  --warm-up MS      concurrency: how long they write before measuring; these messages stay in the log (5000)
  --rounds N        leader-failure: how many leaders are killed (5)
  --samples N       latency: pings for each ordered pair of nodes (20)
  --every MS        latency: how often the nodes are asked for their last ping (1000)
  --apart MS        partition: how long it lasts (6000)
  --down MS         durability: how long all nodes stay dead (1000)
  --conversations N causality: number of conversations (20)

A running cluster must allow chaos (npm start -- --chaos), except for concurrency, latency and causality.
For a cloud cluster, see gcp/README.md. If requests need a token, set API_TOKEN in the environment.
Exit code: 0 all guarantees held, 1 one did not, 2 the arguments or the cluster were wrong.
`;

const values = [
  ...['urls', 'nodes', 'port', 'label', 'out', 'from', 'language'],
  ...['messages', 'clients', 'node', 'warm-up', 'rounds', 'samples', 'every', 'apart', 'down', 'conversations'],
];

/** Returns a base URL without its trailing slash, or undefined if the text is not a base URL. */
function urlIn(text: string): string | undefined {
  if (!URL.canParse(text)) return undefined;
  const { protocol, pathname, search, hash } = new URL(text);
  const isPlain = (protocol === 'http:' || protocol === 'https:') && pathname === '/' && search === '' && hash === '';
  return isPlain ? text.replace(/\/$/, '') : undefined;
}

export const parseCommandLine = (args: readonly string[]): Parsed<Task> =>
  parse(args, { flags: ['wan'], values, files: [0, Infinity] }, taskOf);

function taskOf(given: Arguments): Task {
  const { faults } = given;
  const [word = '', ...more] = given.files;
  if (more.length > 0) faults.push(`${more.join(' ')}: unexpected argument; name one experiment, or all`);
  const language = given.oneOf('language', languages) ?? 'en';
  const from = given.matching('from', 'a folder') ?? 'results';
  const out = given.matching('out', 'a folder');
  if (word === 'table') return { kind: word, shown: { from, out: out ?? from, language } };
  if (word === 'publish') return { kind: word, shown: { from, out: out ?? 'report/results', language } };
  const experiments = experimentNames.filter((name) => word === name || word === 'all');
  if (experiments.length === 0)
    faults.push(
      `EXPERIMENT: ${word || '(nothing given)'}; accepted: ${experimentNames.join(', ')}, all, table, publish`,
    );

  const urls: string[] = [];
  for (const text of given.text('urls')?.split(',') ?? []) {
    const url = urlIn(text.trim());
    if (url === undefined) given.refuse('urls', 'http://host:port for each node', text);
    else if (urls.includes(url)) faults.push(`--urls: ${text} is listed twice`);
    else urls.push(url);
  }
  if (given.has('urls') && urls.length < 3)
    given.refuse('urls', 'all nodes of a cluster, at least 3', `${urls.length} given`);
  for (const name of ['wan', 'nodes', 'port']) given.exclude('urls', name);
  const nodes = given.number('nodes', '3, 5 or 7', (count) => [3, 5, 7].includes(count)) ?? 3;
  const port = given.integer('port', { min: 1_024, max: 64_000 }) ?? null;
  const wan = given.has('wan');
  if (wan && nodes !== 3) given.refuse('nodes', '3 with --wan, which has three regions with one node each');

  const whole = (name: string, byDefault: number, min: number, max: number): number =>
    given.integer(name, { min, max }) ?? byDefault;
  const node = given.text('node') ?? 'follower';
  const isRole = node === 'follower' || node === 'leader';
  const settings: Settings = {
    messages: whole('messages', 100, 1, 1_000_000),
    clients: whole('clients', 10, 1, 1_000),
    node: isRole ? node : whole('node', 0, 1, 65_535),
    warmUpMs: whole('warm-up', 5_000, 0, 600_000),
    rounds: whole('rounds', 5, 1, 1_000),
    conversations: whole('conversations', 20, 1, 10_000),
    samples: whole('samples', 20, 2, 10_000),
    everyMs: whole('every', 1_000, 50, 60_000),
    apartMs: whole('apart', 6_000, 2_000, 120_000),
    downMs: whole('down', 1_000, 100, 60_000),
  };
  const label = given.oneOf('label', labels) ?? (wan ? 'wan' : 'local');
  const wanted = { experiments, urls, nodes, port, wan, label, out: out ?? 'results', language, settings };
  return { kind: 'run', wanted };
}
