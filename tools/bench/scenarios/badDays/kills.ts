/**
 * A worker whose slots are all taken gets `kill -9`, and a new one takes its place at once. No job is to blame. The rates are measured for
 * 10 s before the kill, and from 35 s after it.
 *
 * With two kills, the new worker is killed too, while the same jobs run again. Times then count from the second kill.
 */
import { pause } from '../../engine/stage.ts';
import { type BadDay, timeOf } from './badDay.ts';
import { now } from './messages.ts';
import { rateIn, unfinished } from './runs.ts';
import { askEveryMs, type Scene } from './scene.ts';
import type { Sizes } from './sizes.ts';
import type { WorkerProcess } from './worker.ts';

/** How long the interrupted jobs get to come back after a kill. BullMQ can take two leases to notice them. */
const patienceMs = ({ leaseMs }: Sizes): number => 4 * leaseMs;

interface Kill {
  readonly at: number;
  /** The jobs that were running. */
  readonly victims: readonly number[];
}

async function kill(worker: WorkerProcess): Promise<Kill> {
  const at = now();
  return { at, victims: await worker.kill() };
}

/** Measures the rate of an undisturbed worker, and kills it while all its slots are taken. */
async function killFirst(scene: Scene): Promise<Kill & { readonly rateBefore: number }> {
  const { concurrency, settleMs, windowMs, jobMs } = scene.sizes;
  const worker = await scene.startWorker();
  await scene.expect('a first round of jobs', () => scene.runs.length > concurrency);
  const from = now() + settleMs;
  await pause(settleMs + windowMs + 2 * jobMs);
  await scene.expect('a full worker', () => worker.running.size === concurrency);
  const rateBefore = rateIn(scene.runs, from, windowMs);
  if (rateBefore === 0) throw new Error('the worker did no job in the window before the kill');
  return { ...(await kill(worker)), rateBefore };
}

/**
 * Kills the next worker when the same jobs run again. They do not end in that worker, so the first is still running when the last
 * one starts. A system that does not run them side by side gets its kill a few jobs' time after the first one has started.
 */
async function killAgain(scene: Scene, { victims }: Kill): Promise<Kill> {
  const worker = await scene.startWorker({ endless: victims });
  const isRunning = (job: number): boolean => worker.running.has(job);
  await scene.expect('an interrupted job to run again', () => victims.some(isRunning));
  await scene.waitFor(() => victims.every(isRunning), 3 * scene.sizes.jobMs);
  return kill(worker);
}

/** Starts the last worker, and follows it through the window and until the interrupted jobs are done or dead. */
async function recover(scene: Scene, killedAt: number, victims: readonly number[], rateBefore: number) {
  const { sizes, runs, queue } = scene;
  await scene.startWorker();
  const isOver = async (): Promise<boolean> => unfinished(runs, victims, await queue.dead()).length === 0;
  const hasRecovered = await scene.waitFor(isOver, killedAt + patienceMs(sizes) - now(), askEveryMs);
  const recovery = timeOf((now() - killedAt) / 1000, hasRecovered);
  const from = killedAt + sizes.leaseMs + sizes.settleMs;
  await scene.waitFor(() => now() > from + sizes.windowMs + 2 * sizes.jobMs, Infinity);
  const ratio = rateIn(runs, from, sizes.windowMs) / rateBefore;
  return { before: rateBefore, ratio, dead: (await queue.dead()).length, recovery };
}

/** Enough jobs to keep a worker busy until every time limit has passed. */
function backlogFor(kills: number, sizes: Sizes): number {
  const ms = sizes.settleMs + sizes.windowMs + kills * (patienceMs(sizes) + 5 * sizes.jobMs);
  return Math.ceil((sizes.concurrency * ms) / sizes.jobMs);
}

const rows = {
  before: { words: 'the rate before', unit: 'jobs/s' },
  ratio: { words: 'the rate after ÷ before', unit: '×' },
  dead: { words: 'healthy jobs that died', unit: '' },
  recovery: { words: 'until the interrupted jobs are done or dead', unit: 's' },
} as const;

export const oneKill: BadDay<keyof typeof rows> = {
  id: 'one-kill',
  words: 'one kill',
  rows,
  jobs: (sizes) => backlogFor(1, sizes),
  async run(scene) {
    const { at, victims, rateBefore } = await killFirst(scene);
    return recover(scene, at, victims, rateBefore);
  },
};

export const twoKills: BadDay<keyof typeof rows | 'twice'> = {
  id: 'two-kills',
  words: 'two kills',
  rows: { twice: { words: 'jobs that both kills hit', unit: '' }, ...rows },
  jobs: (sizes) => backlogFor(2, sizes),
  async run(scene) {
    const first = await killFirst(scene);
    const second = await killAgain(scene, first);
    const twice = second.victims.filter((job) => first.victims.includes(job)).length;
    return { twice, ...(await recover(scene, second.at, [...first.victims, ...second.victims], first.rateBefore)) };
  },
};
