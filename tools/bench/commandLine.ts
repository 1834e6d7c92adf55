/** Parses the arguments of `npm run bench`. The parser is pure, and reports all invalid arguments together. */
import { type Arguments, type Parsed, parse } from '../../server/program/arguments.ts';

export interface BenchOptions {
  readonly scenarios: readonly string[];
  readonly systems: readonly string[];
  /** The numbers of clients to measure with. Each client has one message in flight. */
  readonly clients: readonly number[];
  /** How many times each result is measured. */
  readonly runs: number;
  /** The duration of each measurement. */
  readonly seconds: number;
  /** The longest time for which each candidate load is tried when searching for the peak. */
  readonly tryMs: number;
  readonly warmMs: number;
  /** The minimum number of times to kill the leader. */
  readonly rounds: number;
  /** How long the `wan` scenario must run without an election. */
  readonly calmMs: number;
  /** The default number of messages for scenarios such as `million` and `keyed`. */
  readonly million: number;
  /** Overrides the number of messages in `million`, `keyed`, `learner`, `catch-up`, `replica-start`, `soak` and `keep`. */
  readonly messages?: number;
  /** Overrides the number of streams in the `stream-…`, `group-…`, `application…` and `workflows` scenarios. */
  readonly streams?: number;
  /** Overrides the number of waiting instances in `workflows`. */
  readonly instances?: number;
  /** Overrides the number of events of the long instance in `workflows-wake`. */
  readonly events?: number;
  /** Overrides the size of the log in `stream-cold`, `archive`, `workflows` and the `application…` scenarios. */
  readonly logMb?: number;
  /** Selects the long part of `archive`, and says how much it writes. */
  readonly gb?: number;
  /** Overrides the duration of `application-steady` and `memory-cap`. */
  readonly minutes?: number;
  /** Overrides the smaller number of jobs in the `jobs-…` scenarios, and the number in `ordinary` and `queue`. */
  readonly jobs?: number;
  /** Selects the small sizes of `bad-days`, `ordinary`, `queue` and the `jobs-…` scenarios. */
  readonly isQuick?: boolean;
  readonly dir: string;
  readonly out: string;
}

export interface PublishOptions extends Pick<BenchOptions, 'dir' | 'out'> {
  /** Measures only these scenarios, and keeps the rest of the saved result. */
  readonly only: readonly string[] | undefined;
  readonly isTrial: boolean;
}

/** The available scenarios and systems. */
export interface Choice {
  readonly scenarios: readonly { readonly name: string; readonly words: string; readonly isLong?: boolean }[];
  readonly systems: readonly string[];
  /** The scenarios of `--publish`. */
  readonly published: readonly string[];
}

export const usage = ({ systems }: Choice): string =>
  `npm run bench -- [--only a,b] [--systems a,b] [--runs N] [--seconds S] [--warm S] [--quick] [--clients a,b]
                [--messages N] [--streams N] [--instances N] [--events N] [--log-mb N] [--gb N] [--minutes N]
                [--jobs N] [--dir FOLDER] [--out FOLDER]
npm run bench -- --list      lists the scenarios
npm run bench -- --publish   measures all published figures in at most 100 minutes, saves them in docs/speed.json, and rewrites
                             the tables of docs/speed.md and the READMEs. With --only it replaces just those scenarios, and with
                             --quick it makes a trial run. A check that does not hold does not change its exit code.
npm run bench -- --pages     rewrites those tables from docs/speed.json, without measuring

  --only a,b      scenarios to run (default: all except the long ones)
  --systems a,b   systems to measure: ${systems.join(', ')} (default: all)
  --runs N        how often to repeat each measurement; systems take turns, and the median is reported (default: 3)
  --seconds S     duration of each measurement (default: 3)
  --warm S        the basic warm-up time; some scenarios use a multiple of it (default: 3)
  --quick         one short run of each scenario, and only of this log unless --systems is given
  --clients a,b   client counts for the scenarios single and limits (default: 1,16,64,256)
  --messages N    message count for million, keyed, learner, catch-up and replica-start (default: 1,000,000), soak (10,000,000)
                  and keep (50,000,000)
  --streams N     stream count for stream-appends and group-… (default: 1,000), stream-readers (500), page (100,000), stream-table (5,000,000),
                  and the aged log of application…, bad-days, workflows and versus-release (200,000)
  --instances N   number of waiting instances in workflows (default: the same as --streams if that is given, or else 100,000)
  --events N      number of events of the long instance in workflows-wake (default: 10,000)
  --log-mb N      size of the log in MB, for stream-cold (default: 10,000), archive (300) and the aged log (200)
  --gb N          makes archive run its long part instead: N GB pass through a retention limit of 1 GB (0.27 if N < 5)
  --minutes N     duration of application-steady (default: 10) and memory-cap (20); with --quick, 0.1
  --jobs N        makes the jobs-… scenarios run with N jobs and with ten times N (default: 2,000 to 100,000, or 200 with --quick);
                  also the jobs that each side of ordinary runs after a start (default: 250, or 100 with --quick),
                  and the finished jobs with which queue begins (100,000, or 1,000 with --quick)
  --dir FOLDER    where the nodes store their data, and so which disk is measured (default: the same as --out)
  --out FOLDER    where to write bench-<time>.json and bench-<time>.svg (default: results)
Exit code: 0 everything was measured and all checks passed, 1 something failed, 2 the arguments were invalid.
`;

const sizes = [
  'systems',
  'runs',
  'seconds',
  'warm',
  'clients',
  'messages',
  'streams',
  'instances',
  'events',
  'log-mb',
  'gb',
  'minutes',
  'jobs',
];
const accepted = {
  flags: ['quick', 'list', 'publish', 'pages'],
  values: ['only', ...sizes, 'dir', 'out'],
};

export const parseBenchArgs = (
  args: readonly string[],
  choice: Choice,
): Parsed<BenchOptions | PublishOptions | 'list' | 'pages'> =>
  parse(args, accepted, (given) => {
    if (given.has('list')) return 'list';
    if (given.has('publish')) return publishOptionsOf(given, choice);
    return given.has('pages') ? 'pages' : optionsOf(given, choice);
  });

function foldersOf(given: Arguments): Pick<BenchOptions, 'dir' | 'out'> {
  const out = given.matching('out', 'a folder') ?? 'results';
  return { dir: given.matching('dir', 'a folder') ?? out, out };
}

function publishOptionsOf(given: Arguments, { published }: Choice): PublishOptions {
  for (const name of sizes)
    if (given.text(name) !== undefined) given.refuse(name, 'only without --publish, whose sizes are fixed');
  return { only: given.someOf('only', published), isTrial: given.has('quick'), ...foldersOf(given) };
}

function optionsOf(given: Arguments, choice: Choice): BenchOptions {
  const inOrder = (name: string, all: readonly string[]): readonly string[] | undefined => {
    const chosen = given.someOf(name, all);
    return chosen && all.filter((one) => chosen.includes(one));
  };
  const quick = given.has('quick');
  const names = choice.scenarios.map(({ name }) => name);
  const scenarios = inOrder('only', names) ?? choice.scenarios.filter(({ isLong }) => !isLong).map(({ name }) => name);
  const systems = inOrder('systems', choice.systems) ?? (quick ? choice.systems.slice(0, 1) : choice.systems);
  const runs = given.integer('runs', { min: 1, max: 100 });
  const seconds = given.number('seconds', 'a number from 0.1 to 3600', (n) => n >= 0.1 && n <= 3_600);
  const warm = given.number('warm', 'a number from 0.1 to 60', (n) => n >= 0.1 && n <= 60);
  const messages = given.integer('messages', { min: 10_000, max: 1e9 });
  const streams = given.integer('streams', { min: 10, max: 5_000_000 });
  const instances = given.integer('instances', { min: 10, max: 1_000_000 });
  const events = given.integer('events', { min: 10, max: 1_000_000 });
  const jobs = given.integer('jobs', { min: 100, max: 400_000 });
  const logMb = given.integer('log-mb', { min: 1, max: 1e6 });
  const gb = given.number('gb', 'a number from 0.5 to 1000', (n) => n >= 0.5 && n <= 1_000);
  const minutes =
    given.number('minutes', 'a number from 0.1 to 600', (n) => n >= 0.1 && n <= 600) ?? (quick ? 0.1 : undefined);
  const clients = given.text('clients')?.split(',').map(Number) ?? [1, 16, 64, 256];
  if (clients.some((count) => !Number.isSafeInteger(count) || count < 1 || count > 10_000))
    given.refuse('clients', 'integers 1..10000, separated by commas');
  return {
    scenarios,
    systems,
    clients,
    runs: runs ?? (quick ? 1 : 3),
    seconds: seconds ?? (quick ? 0.5 : 3),
    tryMs: quick ? 400 : 1_500,
    warmMs: 1000 * (warm ?? (quick ? 0.5 : 3)),
    rounds: quick ? 1 : 5,
    calmMs: quick ? 5_000 : 60_000,
    million: quick ? 100_000 : 1_000_000,
    ...(messages !== undefined && { messages }),
    ...(streams !== undefined && { streams }),
    ...(instances !== undefined && { instances }),
    ...(events !== undefined && { events }),
    ...(jobs !== undefined && { jobs }),
    ...(logMb !== undefined && { logMb }),
    ...(gb !== undefined && { gb }),
    ...(minutes !== undefined && { minutes }),
    ...(quick && { isQuick: true }),
    ...foldersOf(given),
  };
}
