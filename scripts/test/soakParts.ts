/** The parts of the soak. Each takes at most about an hour on two cores, and can run by itself. Pure. */
import { type Parsed, parse } from '../../command/shared/arguments.ts';

export interface SoakPart {
  readonly about: string;
  /** The part runs the test files whose path matches and that no earlier part has taken, with all their seeds. */
  readonly files?: RegExp;
  /** The part runs this npm script. Each prints `SEED=…` when it finds a violation. */
  readonly script?: (minutes: number, cores: number) => readonly string[];
}

export const soakParts: Readonly<Record<string, SoakPart>> = {
  seeds: {
    about: 'the simulator on fresh seeds',
    script: (minutes, cores) => ['simulate', `--minutes=${minutes}`, `--jobs=${cores}`, '--json=results/campaign.json'],
  },
  library: {
    about: 'the simulation of the library on fresh seeds',
    script: (minutes, cores) => ['simulate', '--library', `--minutes=${minutes}`, `--jobs=${cores}`],
  },
  space: {
    about: 'simulated and real disks that fill, and are freed by following the hints',
    files: /\/(?:simulation\/space\/|processes\/wayOut\.)/,
  },
  turnover: { about: 'an application writes twenty times its disks, while backups are taken', files: /\/turnover\./ },
  sweeps: {
    about: 'every scenario with all its seeds',
    files:
      /^test\/(?:actors|database|history|protocol|simulation)\/|\/(?:backupProperty|workflows\/chaos|workflows\/deploys|workflows\/reference)\./,
  },
  deploys: { about: '100,000 generated deploys of workflows', files: /\/workflows\/deploys\// },
  models: { about: 'the model checker in large worlds', files: /^test\/model\// },
  fuzz: { about: 'every parser on fresh inputs', files: /^test\/fuzz\// },
  torture: {
    about: 'real nodes under random faults',
    files: /torture.*\.soak\./,
    script: (minutes) => ['torture', `--minutes=${minutes / 2}`],
  },
  sick: {
    about: 'jobs and workflows beside a real node with a wrong clock, a bad disk, or recurring failures',
    files: /\/sickNode\.soak\./,
  },
  queue: { about: 'a job queue at full speed for 20 minutes', files: /\/queue\.soak\./ },
  life: {
    about: 'an application with steps at full load for an hour, on disks of 1 GB, through kills and upgrades',
    files: /\/longLife\./,
  },
  waits: { about: 'floods of every call that can wait, at a node with a small heap', files: /\/waitingCalls\./ },
  releases: {
    about:
      'upgrading from the last release and rolling back, its programs with all seeds, every compared request, and installing from git and with other package managers',
    files: /\/(?:upgrade\.soak|differential\.soak|programs\/programs\.soak|installed\.slow|managers\.soak)\./,
  },
  processes: {
    about: 'power cuts, packet faults, floods, mixed releases and Windows',
    files: /^test\/processes\/.*\.soak\./,
  },
  frameworks: { about: 'the recipes for frameworks, in real projects', files: /\/(?:frameworks|mounts)\.soak\./ },
  cloud: { about: 'the real gcloud against fake APIs, and the image', files: /^test\/(?:cloud|image)\/.*\.soak\./ },
  kubernetes: { about: 'the Helm chart on a real Kubernetes', script: () => ['test:kubernetes'] },
  bench: { about: 'short runs of the benchmarks', files: /^test\/bench\/.*\.soak\./ },
  rest: { about: 'all other heavy suites, such as those of the dashboard', files: /\.soak\./ },
  // This part takes every file that is left, so a test or case that CI leaves to the soak cannot be forgotten.
  suite: { about: 'all other files of CI, with the tests and cases that it leaves out', files: /\.test\.ts$/ },
};
const names = Object.keys(soakParts);

export const partOf = (path: string): string | undefined => names.find((name) => soakParts[name]?.files?.test(path));

const defaultMinutes = 45;
export const usage = `npm run soak -- [PART …] [--minutes M]    runs these parts, or all of them

${names.map((name) => `  ${name.padEnd(12)} ${soakParts[name]?.about}`).join('\n')}

  --minutes M  how long each simulation searches (default: ${defaultMinutes}); the torture takes half as long

Each part's commit, counts and failing seeds are saved in results/soak.json.
`;

export const soakOf = (args: readonly string[]): Parsed<{ parts: readonly string[]; minutes: number }> =>
  parse(args, { flags: [], values: ['minutes'], files: [0, Infinity] }, (given) => {
    for (const name of given.files)
      if (!names.includes(name)) given.faults.push(`there is no part ${name}; accepted: ${names.join(', ')}`);
    const minutes = given.number('minutes', 'a number above 0, up to 10000', (n) => n > 0 && n <= 10_000);
    return { parts: given.files.length > 0 ? given.files : names, minutes: minutes ?? defaultMinutes };
  });

/** The seeds that an output names for replay, as in `SEED=7 npm run simulate` or `FUZZ_SEED=7`. */
export const seedsIn = (output: string): string[] => [...new Set(output.match(/\b(?:FUZZ_)?SEED=\w+/g))];
