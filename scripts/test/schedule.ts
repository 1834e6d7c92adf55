/**
 * Decides which test files share a process, and which processes run side by side. Pure.
 *
 *   stage 1   quick and slow files, in about one lane per core, and then real files, one at a time;
 *             meanwhile in the background, the slow files that only compute
 *   stage 2   soak files, one at a time
 *
 * A real node that is stalled causes an election, which many tests forbid. But real files also wait for much of their time. So the
 * only files beside them have a low priority, and use virtual time, so that they do not mind being stalled themselves.
 *
 * The longest files start first, by their saved times in times.json. To update those, run `npm test -- --save-times` and `npm test --
 * --ci --save-times` on a quiet machine. Each run also writes every file's time to `results/tests.json`.
 *
 * The files that only compute are those in test/actors/, database/, model/, protocol/ and simulation/.
 */
import { type Tier, tierOf } from './tiers.ts';

/** Processes that take turns in a number of lanes. */
export interface Queue {
  readonly name: string;
  /** How many processes run at a time. */
  readonly lanes: number;
  /** The files of each process, in the order in which the processes start. */
  readonly processes: readonly (readonly string[])[];
  /** If true, the processes have a low priority, and the next queues of the stage do not wait for them. */
  readonly isBackground: boolean;
}

/** The queues of a stage start in their order, and the next stage starts when all of them are done. */
export type Stage = readonly Queue[];

/** How many seconds a file is expected to take. */
export type Estimate = (path: string) => number;

/** No test in these folders may wait for real time, or set a limit on it. */
const onlyComputes = (path: string): boolean => /^test\/(?:actors|database|model|protocol|simulation)\//.test(path);
const isSimulation = (path: string): boolean => path.startsWith('test/simulation/');
/** These use the library and a cluster in their own process. Left out are those that change globals, or start a cluster as they load. */
const usesCluster = (path: string): boolean =>
  /^test\/(?:client|command|http|operations)\//.test(path) && !/\/(?:runtime\/|guarantees\/|deaths\.)/.test(path);

const totalOf = (paths: readonly string[], estimate: Estimate): number =>
  paths.reduce((sum, path) => sum + estimate(path), 0);

const oneEach = (paths: readonly string[]): string[][] => paths.map((path) => [path]);

/** Starting the longest processes first leaves the short ones to even out the lanes at the end. */
const longestFirst = (processes: readonly string[][], estimate: Estimate): string[][] =>
  processes.toSorted((a, b) => totalOf(b, estimate) - totalOf(a, estimate));

/** Deals the files to at most `count` processes that take about equally long. Each runs its files in alphabetical order. */
function dealt(paths: readonly string[], count: number, estimate: Estimate): string[][] {
  const hands = Array.from({ length: Math.min(count, paths.length) }, (): string[] => []);
  for (const path of paths.toSorted((a, b) => estimate(b) - estimate(a)))
    longestFirst(hands, estimate).at(-1)?.push(path);
  return hands.map((hand) => hand.sort());
}

export function scheduleOf(paths: readonly string[], cores: number, estimate: Estimate): Stage[] {
  const filesOf = (tier: Tier): string[] => paths.filter((path) => tierOf(path) === tier);
  const oneAtATime = (tier: Tier): Queue => ({
    name: `${tier} files`,
    lanes: 1,
    processes: oneEach(filesOf(tier)),
    isBackground: false,
  });

  // Many files wait for some of their time, so one more lane keeps the cores busy.
  const lanes = cores + 1;

  // Files that run the same code share processes, so that the engine loads and optimises it only once in each.
  const processesOf = (slow: readonly string[]): string[][] => {
    const simulations = dealt(slow.filter(isSimulation), cores, estimate);
    const clusters = dealt(slow.filter(usesCluster), lanes, estimate);
    const others = oneEach(slow.filter((path) => !isSimulation(path) && !usesCluster(path)));
    return longestFirst([...simulations, ...clusters, ...others], estimate);
  };

  const background = filesOf('real').length > 0 ? filesOf('slow').filter(onlyComputes) : [];
  const foreground = filesOf('slow').filter((path) => !background.includes(path));
  const sideBySide: Queue = {
    name: foreground.length > 0 ? 'quick and slow files' : 'quick files',
    lanes,
    processes: [...dealt(filesOf('quick'), lanes, estimate), ...processesOf(foreground)],
    isBackground: false,
  };
  const inBackground: Queue = {
    name: 'files in the background',
    lanes: cores,
    processes: processesOf(background),
    isBackground: true,
  };

  return [[inBackground, sideBySide, oneAtATime('real')], [oneAtATime('soak')]]
    .map((queues) => queues.filter(({ processes }) => processes.length > 0))
    .filter((queues) => queues.length > 0);
}
