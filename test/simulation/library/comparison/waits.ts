/** Finds out how long items have waited beside free workers. Pure. */
import type { Observations, Run } from './observations.ts';
import { itemsOf, type Worker, type Workload } from './program.ts';

interface Span {
  readonly from: number;
  readonly to: number;
}

/** The time in which an item could have begun, up to its first run. */
export interface Wait extends Span {
  readonly run: Run;
}

export interface WaitBeside extends Wait {
  readonly free: Worker;
  readonly ms: number;
}

/** A worker that has been free for this long has a claim waiting at the leader. */
const settledMs = 100;

const overlapMs = (a: Span, b: Span): number => Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from));
const spanOf = ({ beganAt, endedAt }: Run): Span => ({ from: beganAt, to: endedAt });

export const runsOf = ({ workers }: Workload, { runs }: Observations): Run[] =>
  runs.filter(({ worker }) => workers.includes(worker));

/** An item is ready when its call has resolved, and the one before it in its sequence has had its last run. */
export function waitsOf(workload: Workload, seen: Observations): Wait[] {
  const runs = runsOf(workload, seen);
  const endsOfSequences = new Map<string | undefined, number>();
  return itemsOf(workload).flatMap((item) => {
    const own = runs.filter((run) => run.item === item);
    const [run] = own;
    if (!run) return [];
    const addedAt = seen.additions.get(item.name)?.resolvedAt ?? Infinity;
    const from = Math.max(addedAt, endsOfSequences.get(item.sequence) ?? 0);
    if (item.sequence) endsOfSequences.set(item.sequence, (own.at(-1) as Run).endedAt);
    return { run, from, to: run.beganAt };
  });
}

/** The times at which a worker had a free slot, and did not compute. */
function freeSpansOf(worker: Worker, runs: readonly Run[]): Span[] {
  const changes = runs
    .filter((run) => run.worker === worker)
    .flatMap(({ item, beganAt, endedAt }) => {
      const slots = item.cost.blocks ? worker.concurrency : 1;
      return [
        { at: beganAt, slots },
        { at: endedAt, slots: -slots },
      ];
    })
    .sort((a, b) => a.at - b.at);
  const spans: Span[] = [];
  let busy = 0;
  let from = worker.joinsAtMs;
  for (const { at, slots } of changes) {
    // A worker that begins something is not being passed over, even if it has further slots.
    if (slots > 0 && busy < worker.concurrency) spans.push({ from, to: at });
    if (slots > 0 || busy >= worker.concurrency) from = at;
    busy += slots;
  }
  spans.push({ from, to: Infinity });
  return spans.map(({ from, to }) => ({ from, to: Math.min(to, worker.stopsAtMs ?? Infinity) }));
}

/**
 * The longest wait beside a worker that was `idle` before the item was ready, and the longest beside one that was `freed` later.
 *
 * In the second case the item may have been claimed ahead, by a worker that cannot release it while it computes. The nodes never take
 * a lease back, so that time does not count.
 */
export function longestWaits(workload: Workload, seen: Observations): Partial<Record<'idle' | 'freed', WaitBeside>> {
  const runs = runsOf(workload, seen);
  const waits = waitsOf(workload, seen);
  const blocks = runs.filter(({ item }) => item.cost.blocks).map(spanOf);
  const longest: Partial<Record<'idle' | 'freed', WaitBeside>> = {};
  for (const free of workload.workers)
    for (const span of freeSpansOf(free, runs))
      for (const wait of waits) {
        const both = { from: Math.max(span.from, wait.from), to: Math.min(span.to, wait.to) };
        if (both.to <= both.from) continue;
        const kind = span.from <= wait.from - settledMs ? 'idle' : 'freed';
        const excusedMs = kind === 'idle' ? 0 : blocks.reduce((sum, block) => sum + overlapMs(block, both), 0);
        const ms = both.to - both.from - excusedMs;
        if (ms > (longest[kind]?.ms ?? 0)) longest[kind] = { ...wait, free, ms };
      }
  return longest;
}
