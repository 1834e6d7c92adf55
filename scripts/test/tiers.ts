/** Decides which test files a run takes, and how thorough they are. A file's name gives its tier. Pure. */
import { type Parsed, parse } from '../../command/shared/arguments.ts';

/**
 * - `quick` (`x.test.ts`) starts no process, and shares its own with other files.
 * - `slow` (`x.slow.test.ts`) computes for long, tests a tool, or starts programs that do not mind a busy machine, such as a browser.
 * - `real` (`x.real.test.ts`) starts a cluster of real nodes, which nothing may stall (schedule.ts).
 * - `soak` (`x.soak.test.ts`) searches, or is too heavy for CI. It runs alone.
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
  /** Whether later runs are scheduled by this run's times (times.ts). */
  readonly savesTimes: boolean;
}

export const usage = `npm test                     the linter and the quick tier
npm test -- --ci             also the slow tier, real nodes and browsers; the default if CI is set
npm test -- --full           also the soak's test files, and every seed
npm test -- config election  all tests and seeds of the files whose path contains one of the words
npm test -- --save-times     also saves each file's time, by which later runs of the same tiers are scheduled
`;

export const planOf = (args: readonly string[], env: NodeJS.ProcessEnv): Parsed<TestPlan> =>
  parse(args, { flags: ['ci', 'full', 'save-times'], values: [], files: [0, Infinity], lenient: true }, (given) => {
    given.exclude('ci', 'full');
    const words = given.files;
    const savesTimes = given.has('save-times');
    if (savesTimes && words.length > 0)
      given.faults.push('--save-times needs the times of all files; leave out the words');
    if (given.has('ci')) return { depth: 'ci', words, savesTimes };
    if (given.has('full') || words.length > 0) return { depth: 'full', words, savesTimes };
    return { depth: isCi(env) ? 'ci' : 'quick', words, savesTimes };
  });

export const isCi = ({ CI = '' }: NodeJS.ProcessEnv): boolean => CI !== '' && CI !== 'false';

const tiersAt: Readonly<Record<Depth, readonly Tier[]>> = {
  quick: ['quick'],
  ci: ['quick', 'slow', 'real'],
  full: tiers,
};

export const isWanted = (path: string, { depth, words }: TestPlan): boolean =>
  tiersAt[depth].includes(tierOf(path)) && (words.length === 0 || words.some((word) => path.includes(word)));

/** The other files need Unix: signals, a shell, or removing a directory while its files are open. */
export const runsOn = (platform: NodeJS.Platform, path: string): boolean =>
  platform !== 'win32' || /^test\/(?:actors|database|model|protocol|simulation|transport)\//.test(path);

/** With a developer's own archive settings, test nodes would reach a real bucket or metadata server. */
const storeSettings = /^(?:ARCHIVE_URL|AWS_|GOOGLE_OAUTH_|GCE_|STORAGE_EMULATOR_)/;
const downloadsPackages = /^test\/(?:bench\/peers|image|package)\/|\/(?:readme|runtimes|windows)\./;

/** Node.js parses all extra certificates at every start, which can take longer than a small test file. Only downloads need them. */
export function environmentFor(path: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const isKept = (name: string): boolean =>
    name === 'NODE_EXTRA_CA_CERTS' ? downloadsPackages.test(path) : !storeSettings.test(name);
  return Object.fromEntries(Object.entries(env).filter(([name]) => isKept(name)));
}
