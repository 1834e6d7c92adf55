/**
 * Runs bad days that mostly wait. A *case* is one day on one system, and has a queue of its own. The cases
 * of a day run at the same time. A *lane* is a list of days that run one after another, beside the other lanes.
 */
import type { Cluster, Contest } from '../../engine/compare.ts';
import { type Bench, fail, pause, settleDisk, times, words } from '../../engine/stage.ts';
import { figureWords } from '../../engine/table.ts';
import { type BadDay, type Finding, lowerBoundNote } from './badDay.ts';
import { libraryOf } from './libraries.ts';
import { Scene } from './scene.ts';
import { fullSizes, quickSizes, type Sizes, tries } from './sizes.ts';

const progressEveryMs = 30_000;
/** Each lane begins this many leases after the one before it, so that their busy beginnings do not compete for the cores. */
const staggerInLeases = 3;

export type Lane = readonly BadDay[];

interface Case {
  readonly day: BadDay;
  readonly side: string;
  readonly scene: Scene;
}
type Findings = Readonly<Record<string, Finding>>;

const numberIn = (found: Finding): number => (typeof found === 'number' ? found : found.atLeast);
const noteOn = (found: Finding): string | undefined => (typeof found === 'number' ? undefined : lowerBoundNote);

async function caseOf(day: BadDay, { name: side, running }: Cluster, sizes: Sizes): Promise<Case> {
  const { leader, others } = await running.endpoints();
  const addresses = [leader, ...others] as const;
  const { concurrency, leaseMs, backoffMs } = sizes;
  const settings = { addresses, name: day.id, tries, concurrency, leaseMs, backoffMs };
  const queue = (await libraryOf(side)).open(settings);
  return { day, side, scene: new Scene(side, queue, settings, sizes) };
}

/** Prints a case's figures as soon as it has them. If it fails, the other cases go on. */
async function play(bench: Bench, one: Case): Promise<Findings | undefined> {
  try {
    const findings = await one.day.run(one.scene);
    for (const [id, { words: text, unit }] of Object.entries(one.day.rows)) {
      const figure = [noteOn(findings[id]!), figureWords(numberIn(findings[id]!), unit), unit].filter(Boolean);
      bench.say(`    ${one.day.words}: ${text}: ${one.side} ${figure.join(' ')}`);
    }
    return findings;
  } catch (error) {
    fail(bench, one.side, `${one.day.words}: ${(error as Error).message}`);
    return undefined;
  }
}

function save({ book }: Bench, one: Case, findings: Findings): void {
  for (const [id, { words: text, unit }] of Object.entries(one.day.rows)) {
    const row = { id: `bad-days ${one.day.id} ${id}`, words: `${one.day.words}: ${text}`, unit };
    book.add(row, one.side, numberIn(findings[id]!), noteOn(findings[id]!));
  }
}

async function playAll(bench: Bench, lanes: readonly Lane[], cases: readonly Case[], staggerMs: number): Promise<void> {
  const playing = new Set<Case>();
  const results = new Map<Case, Findings | undefined>();
  const playCase = async (one: Case): Promise<void> => {
    playing.add(one);
    results.set(one, await play(bench, one));
    playing.delete(one);
    await one.scene.end();
  };
  const playLane = async (lane: Lane, index: number): Promise<void> => {
    await pause(index * staggerMs);
    for (const day of lane) await Promise.all(cases.filter((one) => one.day === day).map(playCase));
  };
  const beganAt = performance.now();
  const progress = setInterval(() => {
    const runs = [...playing].map(({ scene, side }) => `${side} ${scene.settings.name} ${words(scene.runs.length)}`);
    bench.say(`    after ${words((performance.now() - beganAt) / 1000)} s, runs so far: ${runs.join('; ')}`);
  }, progressEveryMs);
  await Promise.all(lanes.map(playLane)).finally(() => clearInterval(progress));
  // The figures are saved only now, so that the order of the rows does not depend on which case ended first.
  for (const one of cases) {
    const findings = results.get(one);
    if (findings) save(bench, one, findings);
  }
}

export const sideBySide = (lanes: readonly Lane[]): Contest => ({
  words: lanes.flatMap((lane) => lane.map((day) => day.words)).join(', '),
  async run(bench, clusters) {
    const sizes = bench.wanted.isQuick ? quickSizes : fullSizes;
    const cases: Case[] = [];
    try {
      for (const day of lanes.flat()) for (const cluster of clusters) cases.push(await caseOf(day, cluster, sizes));
      // All queues are filled first, because that would disturb a rate that is being measured.
      bench.say(`    filling ${cases.length} queues`);
      for (const { day, scene } of cases) await scene.queue.add(times(day.jobs(sizes)));
    } catch (error) {
      for (const { scene } of cases) await scene.end();
      throw error;
    }
    settleDisk();
    await playAll(bench, lanes, cases, staggerInLeases * sizes.leaseMs);
  },
});
