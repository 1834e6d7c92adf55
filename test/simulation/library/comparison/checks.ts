/**
 * What a program may observe, with or without shortcuts. Pure.
 *
 * Two runs differ in timing. So a *rule* is something that each run must keep by itself, and a *comparison* says what must be equal in
 * both, or how far the run with shortcuts may fall behind the other.
 */
import type { Limit } from '../../../../client/workers/types.ts';
import type { Observations, Run } from './observations.ts';
import { itemsOf, type Workload } from './program.ts';
import { longestWaits, runsOf, waitsOf } from './waits.ts';

export interface Finding {
  readonly words: string;
  /** The story shows the lines that mention one of these, up to the time `at`. */
  readonly about: readonly string[];
  readonly at: number;
}

type Rule = (workload: Workload, seen: Observations) => Iterable<Finding>;
type Comparison = (workload: Workload, on: Observations, off: Observations) => Iterable<Finding>;

/** A claim, the write that grants it and the read of an instance take less than this on the simulated links and disks. */
const deliveryMs = 100;
/** The manual says that a worker releases what it has claimed ahead after this time. */
const releaseMs = 200;

const ms = (time: number): string => `${Math.round(time)} ms`;
const longestBlockMs = (workload: Workload): number =>
  Math.max(...itemsOf(workload).map(({ cost }) => (cost.blocks ? cost.ms : 0)));
const finding = ({ item, worker, beganAt }: Run, words: string, ...about: string[]): Finding => ({
  words,
  about: [item.name, `${worker.name} joins`, `${worker.name} stops`, ...about],
  at: beganAt,
});

/** Handlers and callbacks run in the context of their `work()`, and `notice` runs in that of no request. */
function* contexts({ name, workers }: Workload, { callbacks }: Observations): Iterable<Finding> {
  for (const { what, at, context, worker, item } of callbacks) {
    const isWrong = worker
      ? workers.includes(worker) && context !== worker.name
      : context?.startsWith(`${name}-`) && !context.includes('worker');
    const words = `${what} of ${item?.name ?? 'a client'} ran in the context of ${context}`;
    if (isWrong) yield { words, about: [item?.name ?? 'notices', `${context}`], at };
  }
}

/** A call resolves before a handler in its own process begins what it has added. */
function* resolution(workload: Workload, seen: Observations): Iterable<Finding> {
  for (const run of runsOf(workload, seen))
    if (run.overtook) yield finding(run, `${run.item.name} began before its ${run.overtook} had resolved`);
}

/**
 * A key runs once for each new job, and a job that is left out is followed by a run. No job is new while another with its key waits.
 * A job that was claimed ahead has given up its key, so its worker must soon begin or release it.
 */
function* uniqueKeys(workload: Workload, seen: Observations): Iterable<Finding> {
  const runs = runsOf(workload, seen);
  for (const { name, unique } of itemsOf(workload)) {
    const addition = seen.additions.get(name);
    if (!unique || !addition) continue;
    const { isNew, twin, calledAt } = addition;
    const ofKey = runs.filter(({ item }) => item.unique === unique);
    const count = ofKey.filter(({ item }) => item.name === name).length;
    const about = { about: [`(${unique})`, ...ofKey.map(({ item }) => item.name)], at: Infinity };
    if (count !== Number(isNew)) yield { words: `${name} has isNew: ${isNew}, and ran ${count} times`, ...about };
    if (twin?.wasWaiting) yield { words: `${unique} ran again for ${name}, though ${twin.name} was waiting`, ...about };
    if (twin && twin.heldMs > releaseMs + 2 * deliveryMs)
      yield {
        words: `${unique} ran again for ${name}, and a worker held ${twin.name} for ${ms(twin.heldMs)}`,
        ...about,
      };
    if (!ofKey.some(({ beganAt }) => beganAt >= calledAt))
      yield { words: `${unique} never ran after ${name}`, ...about };
  }
}

function* breachesOf({ rate, concurrency }: Limit, runs: readonly Run[], whose: string): Iterable<Finding> {
  for (const run of runs) {
    const begun = runs.filter(({ beganAt }) => beganAt <= run.beganAt);
    const recent = begun.filter(({ beganAt }) => beganAt > run.beganAt - (rate?.perMs ?? 0));
    const running = begun.filter(({ endedAt }) => endedAt > run.beganAt);
    const starts = (some: Run[]): string[] => some.map(({ item }) => `begins ${item.name}`);
    if (rate && recent.length > rate.max)
      yield finding(
        run,
        `${recent.length} of ${whose} began in ${rate.perMs} ms, at a rate of ${rate.max}`,
        ...starts(recent),
      );
    if (concurrency && running.length > concurrency)
      yield finding(run, `${running.length} of ${whose} ran at once, at a limit of ${concurrency}`, ...starts(running));
  }
}

/** Rates and limits hold exactly. */
function* limits(workload: Workload, seen: Observations): Iterable<Finding> {
  const runs = runsOf(workload, seen);
  const { name, limit = {}, tenantLimit = {}, workers } = workload;
  yield* breachesOf(limit, runs, name);
  for (const tenant of new Set(runs.flatMap(({ item }) => item.tenant ?? [])))
    yield* breachesOf(
      tenantLimit,
      runs.filter(({ item }) => item.tenant === tenant),
      tenant,
    );
  for (const worker of workers)
    yield* breachesOf(
      { concurrency: worker.concurrency },
      runs.filter((run) => run.worker === worker),
      worker.name,
    );
}

/** Once `stop()` has resolved, no handler of that worker runs. */
function* stopping(workload: Workload, seen: Observations): Iterable<Finding> {
  for (const run of runsOf(workload, seen))
    if (run.endedAt > (seen.stoppedAt.get(run.worker) ?? Infinity))
      yield finding(run, `${run.item.name} ran after ${run.worker.name} had stopped`);
}

/**
 * The responses to two claims that were granted together can overtake each other, and so can two slots that let the event loop run.
 * The older job then begins together with the other one, or right after it.
 */
const isMerelySwapped = (older: Run, newer: Run): boolean =>
  [newer.beganAt, newer.endedAt].some((at) => Math.abs(older.beganAt - at) <= 1);

/** A sequence runs in order, one item at a time. A queue's only worker begins a tenant's other jobs in the order of their calls. */
function* order(workload: Workload, seen: Observations): Iterable<Finding> {
  const runs = runsOf(workload, seen);
  const items = itemsOf(workload);
  const latest = new Map<string, Run>();
  for (const run of runs) {
    const { sequence, name } = run.item;
    if (!sequence) continue;
    const before = latest.get(sequence);
    if (before && (before.endedAt > run.beganAt || items.indexOf(before.item) > items.indexOf(run.item)))
      yield finding(run, `${name} ran beside or after ${before.item.name} of its sequence`, before.item.name);
    latest.set(sequence, run);
  }
  if (workload.kind !== 'queue' || workload.workers.length > 1) return;
  const waits = waitsOf(workload, seen).filter(({ run }) => !run.item.sequence);
  for (const { run, from } of waits) {
    if (seen.additions.get(run.item.name)?.call === 'attach') continue;
    const isLater = ({ item }: Run): boolean =>
      item.tenant === run.item.tenant && !item.sequence && (seen.additions.get(item.name)?.calledAt ?? 0) > from;
    const early = runs.slice(0, runs.indexOf(run)).find((other) => isLater(other) && !isMerelySwapped(run, other));
    if (early) yield finding(run, `${early.item.name} overtook ${run.item.name}`, early.item.name);
  }
}

/** Without a limit, nothing waits beside an idle worker. What was claimed ahead while all were busy may wait until it is released. */
function* freeWorkers(workload: Workload, seen: Observations): Iterable<Finding> {
  if (workload.limit || workload.tenantLimit) return;
  // A worker with several slots fills them all, even if their handlers then compute one after another.
  const otherSlots = Math.max(...workload.workers.map(({ concurrency }) => concurrency - 1));
  const { idle, freed } = longestWaits(workload, seen);
  for (const [wait, maxMs] of [
    [idle, deliveryMs + otherSlots * longestBlockMs(workload)],
    [freed, deliveryMs + releaseMs],
  ] as const) {
    if (!wait || wait.ms <= maxMs) continue;
    const { run, free } = wait;
    const words = `${run.item.name} waited for ${ms(wait.ms)} beside the free ${free.name}, and the bound is ${ms(maxMs)}`;
    yield finding(run, words, free.name, run.worker.name);
  }
}

/** Each item has the same tries, callbacks, states and result in both runs, and each instance reports the same states. */
function* facts({ name: workload }: Workload, on: Observations, off: Observations): Iterable<Finding> {
  for (const name of new Set([...on.facts.keys(), ...off.facts.keys()])) {
    const [withThem, without] = [on, off].map((seen) => seen.facts.get(name)?.join('; ') ?? 'nothing');
    if (name.startsWith(`${workload}-`) && withThem !== without)
      yield { words: `${name} saw\n    ${withThem}\n  instead of\n    ${without}`, about: [name], at: Infinity };
  }
}

/** A worker that gets many items that compute without shortcuts gets at least a third as many with them. */
function* spread(workload: Workload, on: Observations, off: Observations): Iterable<Finding> {
  for (const worker of workload.workers) {
    const [withThem, without] = [on, off].map(
      ({ runs }) => runs.filter((run) => run.worker === worker && run.item.cost.blocks).length,
    ) as [number, number];
    const words = `${worker.name} got ${withThem} items instead of ${without}`;
    const about = workload.workers.map(({ name }) => name);
    if (without >= 30 && withThem < without / 3) yield { words, about, at: Infinity };
  }
}

/** The last handler begins at most a fifth and one release later, or one run of a handler that computes, or one period of a rate. */
function* pace(workload: Workload, on: Observations, off: Observations): Iterable<Finding> {
  if (itemsOf(workload).some(({ unique }) => unique)) return;
  const [withThem, without] = [on, off].map((seen) => runsOf(workload, seen).at(-1)) as [Run, Run];
  const { rate } = workload.limit ?? workload.tenantLimit ?? {};
  const slackMs = Math.max(releaseMs + deliveryMs, longestBlockMs(workload), rate?.perMs ?? 0);
  if (withThem.beganAt > 1.2 * without.beganAt + slackMs)
    yield finding(withThem, `the last item began at ${ms(withThem.beganAt)} instead of ${ms(without.beganAt)}`);
}

export const rules = {
  contexts,
  resolution,
  uniqueKeys,
  limits,
  stopping,
  order,
  freeWorkers,
} satisfies Record<string, Rule>;
export const comparisons = { facts, spread, pace } satisfies Record<string, Comparison>;
export type Check = keyof typeof rules | keyof typeof comparisons | 'errors';
