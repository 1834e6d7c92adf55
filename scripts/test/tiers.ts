/** Decides which test files a run takes, and how thorough they are. A file's name gives its tier. Pure. */
import { type Parsed, parse } from '../../server/program/arguments.ts';

/**
 * - `quick` (`x.test.ts`) starts no process, and shares its own with other files.
 * - `slow` (`x.slow.test.ts`) computes for long, or starts small programs.
 * - `real` (`x.real.test.ts`) starts real nodes or a browser. It runs alone, so that nothing else stalls them.
 * - `soak` (`x.soak.test.ts`) searches, or is too heavy for CI. It runs alone too.
 */
export const tiers = ['quick', 'slow', 'real', 'soak'] as const;
export type Tier = (typeof tiers)[number];

export const tierOf = (path: string): Tier => tiers.find((tier) => path.endsWith(`.${tier}.test.ts`)) ?? 'quick';

/** How many seeds and cases the files try (test/support/seeds.ts). */
export type Depth = 'quick' | 'ci' | 'full';
export const depthVariable = 'DLOG_TEST_DEPTH';

export interface TestPlan {
  readonly depth: Depth;
  /** Filters for the files' paths. If empty, all files match. */
  readonly words: readonly string[];
}

export const usage = `npm test                     the linter and the quick tier
npm test -- --ci             also the slow tier, real nodes and browsers; the default if CI is set
npm test -- --full           also the soak's test files, and every seed
npm test -- config election  all tests and seeds of the files whose path contains one of the words
`;

export const planOf = (args: readonly string[], env: NodeJS.ProcessEnv): Parsed<TestPlan> =>
  parse(args, { flags: ['ci', 'full'], values: [], files: [0, Infinity], lenient: true }, (given) => {
    given.exclude('ci', 'full');
    const words = given.files;
    if (given.has('ci')) return { depth: 'ci', words };
    if (given.has('full') || words.length > 0) return { depth: 'full', words };
    return { depth: isCi(env) ? 'ci' : 'quick', words };
  });

export const isCi = ({ CI = '' }: NodeJS.ProcessEnv): boolean => CI !== '' && CI !== 'false';

const tiersAt: Readonly<Record<Depth, readonly Tier[]>> = {
  quick: ['quick'],
  ci: ['quick', 'slow', 'real'],
  full: tiers,
};

export const isWanted = (path: string, { depth, words }: TestPlan): boolean =>
  tiersAt[depth].includes(tierOf(path)) && (words.length === 0 || words.some((word) => path.includes(word)));

export interface Schedule {
  /** How many processes run at a time. */
  readonly lanes: number;
  /** The files of each process, in the order in which the processes start. */
  readonly processes: (readonly string[])[];
}

const dealt = (names: readonly string[], hands: number): string[][] =>
  Array.from({ length: Math.min(hands, names.length) }, (_, hand) => names.filter((_, i) => i % hands === hand));

/**
 * Slow simulations share processes, so that the engine optimises the simulator only once in each. They start first, because they
 * take longest. The other slow files wait for much of their time, so that tier has one more lane than there are cores.
 */
export function scheduleOf(tier: Tier, names: readonly string[], cores: number): Schedule {
  const alone = (some: readonly string[]): string[][] => some.map((name) => [name]);
  if (tier === 'quick') return { lanes: Math.min(cores, names.length), processes: dealt(names, cores) };
  if (tier !== 'slow') return { lanes: 1, processes: alone(names) };
  const simulations = names.filter((name) => name.startsWith('test/simulation/'));
  const processes = [...dealt(simulations, cores), ...alone(names.filter((name) => !simulations.includes(name)))];
  return { lanes: Math.min(cores + 1, processes.length), processes };
}

/** The other files need Unix: signals, a shell, or removing a directory while its files are open. */
export const runsOn = (platform: NodeJS.Platform, path: string): boolean =>
  platform !== 'win32' || /^test\/(?:actors|model|protocol|simulation|transport)\//.test(path);

/** With a developer's own archive settings, test nodes would reach a real bucket or metadata server. */
const storeSettings = /^(?:ARCHIVE_URL|AWS_|GOOGLE_OAUTH_|GCE_|STORAGE_EMULATOR_)/;
const downloadsPackages = /^test\/(?:bench\/peers|image|package)\/|\/(?:readme|runtimes|windows)\./;

/** Node.js parses all extra certificates at every start, which can take longer than a small test file. Only downloads need them. */
export function environmentFor(path: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const isKept = (name: string): boolean =>
    name === 'NODE_EXTRA_CA_CERTS' ? downloadsPackages.test(path) : !storeSettings.test(name);
  return Object.fromEntries(Object.entries(env).filter(([name]) => isKept(name)));
}
