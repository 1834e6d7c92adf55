/** Parses the arguments of `npm run bench`. The parser is pure, and reports all invalid arguments together. */
import { type Arguments, type Parsed, parse } from '../../../command/shared/arguments.ts';

export interface Described {
  readonly name: string;
  readonly words: string;
  /** A long scenario runs only if it is selected by name. */
  readonly isLong?: boolean;
  /** The names by which `--rows` selects its parts. */
  readonly rows?: readonly string[];
}

export interface BenchOptions {
  readonly scenarios: readonly string[];
  readonly systems: readonly string[];
  /** Selects parts of the scenarios that name their rows. Default: all. */
  readonly rows?: readonly string[];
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
  /** The default number of messages in `million` and `first-views`. */
  readonly million: number;
  /** Overrides the number of messages in `million` and `first-views`, and of jobs in `compaction`. */
  readonly messages?: number;
  /** Overrides the number of streams in the `stream-…`, `application…` and `workflows` scenarios. */
  readonly streams?: number;
  /** Overrides the number of waiting instances in `workflows`, and of parked jobs in `steps-parked`. */
  readonly instances?: number;
  /** Overrides the number of events of the long instance in `workflows-wake`. */
  readonly events?: number;
  /** Overrides the size of the log in `archive`, `workflows` and the `application…` scenarios. */
  readonly logMb?: number;
  /** Overrides the duration of `application-steady` and `memory-cap`. */
  readonly minutes?: number;
  /** Overrides the smaller number of jobs in the `jobs-…` scenarios, and the number in `ordinary`, `workflows`, `steps-parent` and `queue`. */
  readonly jobs?: number;
  /** The exact numbers of jobs in the `jobs-…` scenarios, in ascending order. It overrides `jobs` there. */
  readonly sizes?: readonly number[];
  /** Selects the small sizes of the aged log, `bad-days`, `ordinary`, `queue`, `steps-parent` and the `jobs-…` scenarios. */
  readonly isQuick?: boolean;
  readonly dir: string;
  readonly out: string;
}

export interface PublishOptions extends Pick<BenchOptions, 'dir' | 'out'> {
  /** Measures only these scenarios, and keeps the rest of the saved result. */
  readonly only: readonly string[] | undefined;
  readonly isTrial: boolean;
  /** The values that replace those of the plan, by the option's name. */
  readonly overrides: Readonly<Record<string, string>>;
}

/** The available scenarios and systems. */
export interface Choice {
  readonly scenarios: readonly Described[];
  readonly systems: readonly string[];
  /** The scenarios of `--publish`. */
  readonly published: readonly string[];
}

export const usage = ({ systems }: Choice): string =>
  `npm run bench -- [--only a,b] [--systems a,b] [--runs N] [--seconds S] [--warm S] [--quick] [--clients a,b]
                [--messages N] [--streams N] [--instances N] [--events N] [--log-mb N] [--minutes N]
                [--jobs N] [--sizes a,b] [--rows a,b] [--dir FOLDER] [--out FOLDER]
npm run bench -- --list      lists the scenarios, and the rows that --rows can select
npm run bench -- --publish   measures all published figures in at most 110 minutes, saves them in docs/speed.json, and rewrites
                             the tables of docs/speed.md and the READMEs. With --only it replaces just
                             those scenarios, and accepts other systems, rows and sizes, which the page then names.
                             With --quick it makes a trial run. A check that does not hold does not change its exit code.
npm run bench -- --pages     rewrites those tables from docs/speed.json, without measuring

  --only a,b      scenarios to run (default: all except the long ones)
  --systems a,b   systems to measure: ${systems.join(', ')} (default: all)
  --rows a,b      rows to measure, in the scenarios for which --list names some (default: all)
  --runs N        how often to repeat each measurement; systems take turns, and the median is reported (default: 3)
  --seconds S     duration of each measurement (default: 3)
  --warm S        the basic warm-up time; some scenarios use a multiple of it (default: 3)
  --quick         one short run of each scenario, and only of this log unless --systems is given
  --clients a,b   client counts for versus-single (default: 1,16,64,256)
  --messages N    message count for million and first-views (default: 1,000,000),
                  and the job count of the rows files-… in compaction (10,000,000)
  --streams N     stream count for stream-appends (default: 1,000), first-views (100,000), stream-table (5,000,000),
                  and the aged log of application…, queue, jobs-…, bad-days and workflows (200,000, or 100 with --quick)
  --instances N   number of waiting instances in workflows, and of jobs in steps-parked (default: the same as --streams if that is given, or else 100,000)
  --events N      number of events of the long instance in workflows-wake (default: 10,000)
  --log-mb N      size of the log in MB, for archive (default: 300), compaction (200) and the aged log (200, or 2 with --quick)
  --minutes N     duration of application-steady (default: 10), memory-cap (20) and compaction (20 under load, 15 quiet); with --quick, 0.1
  --jobs N        makes the jobs-… scenarios run with N jobs and with ten times N (default: 2,000 to 100,000, or 200 with --quick);
                  also the jobs that each side of ordinary and workflows runs after a start (default: 250, or 100 with --quick),
                  the single jobs in compaction (100,000),
                  the children in steps-parent (10,000, or 200 with --quick),
                  and the finished jobs with which queue begins (100,000, or 1,000 with --quick)
  --sizes a,b     makes the jobs-… scenarios run with exactly these numbers of jobs
  --dir FOLDER    where the nodes store their data, and so which disk is measured (default: the same as --out)
  --out FOLDER    where to write bench-<time>.json and bench-<time>.svg (default: results)
Exit code: 0 everything was measured and all checks passed, 1 something failed, 2 the arguments were invalid.
`;

/** The options that change what a scenario measures. */
const settings = [
  'systems',
  'rows',
  'runs',
  'seconds',
  'warm',
  'clients',
  'messages',
  'streams',
  'instances',
  'events',
  'log-mb',
  'minutes',
  'jobs',
  'sizes',
];
const accepted = {
  flags: ['quick', 'list', 'publish', 'pages'],
  values: ['only', ...settings, 'dir', 'out'],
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

/** The scenarios of `--only`, in the order of `names`. */
function scenariosIn(given: Arguments, names: readonly string[]): readonly string[] | undefined {
  const chosen = given.someOf('only', names);
  return chosen && names.filter((name) => chosen.includes(name));
}

function publishOptionsOf(given: Arguments, choice: Choice): PublishOptions {
  const only = scenariosIn(given, choice.published);
  const names = settings.filter((name) => given.has(name));
  if (!only) for (const name of names) given.refuse(name, 'only with --only, because a whole run has fixed sizes');
  // Each scenario's process parses these again, but a mistake should show before the first one starts.
  else settingsOf(given, choice, only);
  const overrides = Object.fromEntries(names.map((name) => [name, given.text(name)!]));
  return { only, isTrial: given.has('quick'), overrides, ...foldersOf(given) };
}

function optionsOf(given: Arguments, choice: Choice): BenchOptions {
  const names = choice.scenarios.map(({ name }) => name);
  const scenarios =
    scenariosIn(given, names) ?? choice.scenarios.filter(({ isLong }) => !isLong).map(({ name }) => name);
  return { scenarios, ...settingsOf(given, choice, scenarios), ...foldersOf(given) };
}

/** Reads a list of integers, separated by commas. */
function integersOf(given: Arguments, name: string, min: number, max: number): number[] | undefined {
  const counts = given.text(name)?.split(',').map(Number);
  if (counts?.some((count) => !Number.isSafeInteger(count) || count < min || count > max))
    given.refuse(name, `integers ${min}..${max}, separated by commas`);
  return counts;
}

function rowsOf(given: Arguments, choice: Choice, scenarios: readonly string[]): readonly string[] | undefined {
  const names = new Set(choice.scenarios.flatMap(({ name, rows = [] }) => (scenarios.includes(name) ? rows : [])));
  if (names.size > 0) return given.someOf('rows', [...names]);
  return given.has('rows') ? given.refuse('rows', 'only with a scenario for which --list names rows') : undefined;
}

function settingsOf(
  given: Arguments,
  choice: Choice,
  scenarios: readonly string[],
): Omit<BenchOptions, 'scenarios' | 'dir' | 'out'> {
  const quick = given.has('quick');
  const chosenSystems =
    given.someOf('systems', choice.systems) ?? (quick ? choice.systems.slice(0, 1) : choice.systems);
  const systems = choice.systems.filter((name) => chosenSystems.includes(name));
  const rows = rowsOf(given, choice, scenarios);
  const runs = given.integer('runs', { min: 1, max: 100 });
  const seconds = given.number('seconds', 'a number from 0.1 to 3600', (n) => n >= 0.1 && n <= 3_600);
  const warm = given.number('warm', 'a number from 0.1 to 60', (n) => n >= 0.1 && n <= 60);
  const messages = given.integer('messages', { min: 10_000, max: 1e9 });
  const streams = given.integer('streams', { min: 10, max: 5_000_000 });
  const instances = given.integer('instances', { min: 10, max: 1_000_000 });
  const events = given.integer('events', { min: 10, max: 1_000_000 });
  const jobs = given.integer('jobs', { min: 100, max: 400_000 });
  const logMb = given.integer('log-mb', { min: 1, max: 1e6 });
  const minutes =
    given.number('minutes', 'a number from 0.1 to 600', (n) => n >= 0.1 && n <= 600) ?? (quick ? 0.1 : undefined);
  const clients = integersOf(given, 'clients', 1, 10_000) ?? [1, 16, 64, 256];
  const sizes = integersOf(given, 'sizes', 100, 4_000_000);
  return {
    systems,
    clients,
    runs: runs ?? (quick ? 1 : 3),
    seconds: seconds ?? (quick ? 0.5 : 3),
    tryMs: quick ? 400 : 1_500,
    warmMs: 1000 * (warm ?? (quick ? 0.5 : 3)),
    rounds: quick ? 1 : 5,
    million: quick ? 100_000 : 1_000_000,
    ...(rows && { rows }),
    ...(sizes && { sizes: [...new Set(sizes)].sort((a, b) => a - b) }),
    ...(messages !== undefined && { messages }),
    ...(streams !== undefined && { streams }),
    ...(instances !== undefined && { instances }),
    ...(events !== undefined && { events }),
    ...(jobs !== undefined && { jobs }),
    ...(logMb !== undefined && { logMb }),
    ...(minutes !== undefined && { minutes }),
    ...(quick && { isQuick: true }),
  };
}
