/** Parses the arguments of `npm run simulate`. The parser is pure, and reports all invalid arguments at once. */

import { type Parsed, parse } from '../../command/shared/arguments.ts';
import { type FaultName, faultNames } from './faults.ts';
import { type LibraryFaultName, libraryFaultNames } from './library/plan.ts';
import { diskLosses, fragileFaults } from './plan.ts';

export interface SimulateOptions {
  /** The seed to replay. */
  readonly seed?: string;
  /** The first seed of a range. */
  readonly from: number;
  readonly seeds: number;
  readonly minutes: number;
  /** The number of processes that share the seeds. */
  readonly jobs: number;
  /** Simulate an application that uses the library, with these faults or those that each seed chooses. */
  readonly library?: { readonly faults?: readonly LibraryFaultName[] };
  readonly nodes?: number;
  readonly faults?: readonly FaultName[];
  /** Use named streams in every run. */
  readonly streams?: boolean;
  /** Use named streams and consumer groups in every run. */
  readonly groups?: boolean;
  /** Archive and trim the log in every run. */
  readonly archive?: boolean;
  /** Compact the log often in every run. */
  readonly compacts?: boolean;
  /** Run without faults and with a light workload (plan.ts). */
  readonly calm?: boolean;
  /** How many lines of events to print after a violation. */
  readonly storyLines: number;
  readonly json?: string;
}

const listed = (names: readonly string[]): string =>
  names.join(', ').replace(/(.{60}[^,]*), /g, '$1,\n                 ');

export const usage = `npm run simulate -- [--seeds N] [--minutes M] [--from K] [--jobs N] [--nodes n] [--faults a,b | --calm] [--streams] [--groups] [--archive] [--compaction] [--story lines] [--json FILE]
npm run simulate -- --library [--seeds N] [--minutes M] [--from K] [--jobs N] [--faults a,b] [--story lines] [--json FILE]
SEED=x npm run simulate        replays one seed exactly

  --seeds N      maximum number of seeds
  --minutes M    time limit (default: 1, or none with --seeds)
  --from K       first seed (default: random)
  --jobs N       number of processes that share the seeds, such as one per core (default: 1)
  --nodes n      cluster size: 3, 5 or 7 (default: chosen by each seed)
  --faults a,b   injects only these faults (default: each seed chooses some of them):
                 ${listed(faultNames)}
  --calm         no faults, three nodes and about one write per second for two minutes; shows the simulator's speed
  --streams      uses named streams in every run (default: in two runs of five)
  --groups       uses consumer groups too in every run (default: in half of the runs with streams)
  --archive      archives the log in every run (default: in a third of the runs that trim, unless --faults is given)
  --compaction   uses named streams and compacts often in every run (default: in most runs with streams, unless --faults is given)
  --library      runs an application with the real library instead; its faults are:
                 ${listed(libraryFaultNames)}
  --story n      number of events to print before a violation (default: 80)
  --json FILE    writes the summary to this file
Exit code: 0 all invariants held, 1 one was violated, 2 the arguments were invalid.
`;

/** Each job is a process. More jobs than cores gain nothing, so a higher number is probably a typo. */
const jobsMax = 256;
const values = ['seeds', 'minutes', 'from', 'jobs', 'nodes', 'faults', 'story', 'json'];

/** `randomSeed` supplies the first seed if --from is not given. */
export const parseArguments = (
  args: readonly string[],
  seed: string | undefined,
  randomSeed: () => number,
): Parsed<SimulateOptions> =>
  parse(args, { flags: ['calm', 'streams', 'groups', 'archive', 'compaction', 'library'], values }, (given) => {
    const seeds = given.integer('seeds', { min: 1 });
    const minutes = given.number('minutes', 'a number above 0, up to 100000', (n) => n > 0 && n <= 100_000);
    const nodes = given.number('nodes', '3, 5 or 7', (count) => [3, 5, 7].includes(count));
    const storyLines = given.integer('story') ?? 80;
    const isLibrary = given.has('library');
    const faults = isLibrary ? undefined : given.someOf('faults', faultNames);
    const libraryFaults = isLibrary ? given.someOf('faults', libraryFaultNames) : undefined;
    const json = given.text('json');
    given.exclude('calm', 'faults');
    for (const name of ['nodes', 'calm', 'streams', 'groups', 'archive', 'compaction']) given.exclude('library', name);
    if ([diskLosses, fragileFaults].every((names) => faults?.some((name) => names.includes(name))))
      given.faults.push(`--faults: ${diskLosses.join(' and ')} cannot be used with ${fragileFaults.join(', ')}`);
    if (seed === '') given.faults.push('SEED: (nothing given); accepted: the seed to replay');
    for (const name of ['seeds', 'minutes', 'from', 'jobs'])
      if (seed !== undefined && given.has(name)) given.faults.push(`--${name} and SEED cannot be used together`);
    return {
      ...(seed !== undefined && { seed }),
      from: given.integer('from') ?? randomSeed(),
      seeds: seeds ?? Number.POSITIVE_INFINITY,
      minutes: minutes ?? (seeds === undefined ? 1 : Number.POSITIVE_INFINITY),
      jobs: given.integer('jobs', { min: 1, max: jobsMax }) ?? 1,
      ...(isLibrary && { library: libraryFaults ? { faults: libraryFaults } : {} }),
      ...(nodes !== undefined && { nodes }),
      ...(faults && { faults }),
      ...(given.has('calm') && { calm: true }),
      ...(given.has('streams') && { streams: true }),
      ...(given.has('groups') && { groups: true }),
      ...(given.has('archive') && { archive: true }),
      ...(given.has('compaction') && { streams: true, compacts: true }),
      storyLines,
      ...(json !== undefined && { json }),
    };
  });

/** Returns the arguments that, together with the seed, determine a run. */
export function runArguments(options: Partial<SimulateOptions>): string[] {
  const { library, nodes, faults = library?.faults, calm, streams, groups, archive, compacts } = options;
  return [
    ...(library ? ['--library'] : []),
    ...(nodes === undefined ? [] : [`--nodes ${nodes}`]),
    ...(faults === undefined ? [] : [`--faults '${faults.join(',')}'`]),
    ...(calm ? ['--calm'] : []),
    ...(streams ? ['--streams'] : []),
    ...(groups ? ['--groups'] : []),
    ...(archive ? ['--archive'] : []),
    ...(compacts ? ['--compaction'] : []),
  ];
}

/** Returns the command that replays this seed. */
export function replayCommand(seed: string, options: Partial<SimulateOptions>): string {
  const more = runArguments(options);
  return `SEED=${seed} npm run simulate${more.length > 0 ? ` -- ${more.join(' ')}` : ''}`;
}
