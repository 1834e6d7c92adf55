/** The metrics of a torture run, for its JSON file and its chart. Times are in milliseconds since the start of the run. */
import { execFileSync } from 'node:child_process';
import { cpus, totalmem } from 'node:os';
import { type Gap, longestGap, unavailability } from '../history/checkers.ts';
import type { Violation } from '../history/history.ts';
import { graceMs } from './accounts.ts';
import type { BankCounts } from './applications/bank.ts';
import type { JobCounts } from './applications/jobQueue.ts';
import type { NodeState, Skipped } from './fault.ts';
import { type CallOutcome, type CallRecord, callKinds } from './recorder.ts';
import type { Torture } from './run.ts';
import { reruns } from './shops/checks.ts';
import type { ShopHistory } from './shops/records.ts';
import { type SickFigures, sickFiguresOf } from './sick/figures.ts';
import type { TrimCounts } from './trims.ts';

export interface Percentiles {
  readonly count: number;
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}
export interface Second {
  readonly acknowledged: number;
  readonly refused: number;
  readonly unknown: number;
  readonly unsent: number;
}
/** A period in which a node was in this state. Outside of all such periods, the node was up. */
export interface StatePeriod {
  readonly node: number;
  readonly state: NodeState;
  readonly fromMs: number;
  readonly toMs: number;
}
interface Outage {
  readonly ms: number;
  readonly atMs: number;
}

interface ShopCounts {
  readonly jobs: number;
  readonly instances: number;
  readonly scheduledRuns: number;
  /** How many jobs and instances were not acknowledged. */
  readonly failed: number;
  readonly workerKills: number;
  readonly leaseMs: number;
  readonly slowestRerunMs: number;
}

export interface Configuration {
  readonly nodes: number;
  readonly clients: number;
  readonly seed: string;
  readonly faults: readonly string[];
  readonly command: string;
}

export interface Result {
  readonly began: string;
  readonly durationMs: number;
  readonly configuration: Configuration;
  readonly machine: {
    readonly cpus: string;
    readonly memoryGiB: number;
    readonly node: string;
    readonly commit: string;
  };
  readonly nodes: readonly number[];
  readonly violations: readonly Violation[];
  readonly messages: number;
  readonly jobs: JobCounts | undefined;
  readonly bank: BankCounts | undefined;
  readonly trims: TrimCounts | undefined;
  readonly rewrites: readonly number[] | undefined;
  readonly shops: ShopCounts | undefined;
  readonly sick: readonly SickFigures[];
  readonly counts: Readonly<Record<string, Readonly<Record<CallOutcome, number>>>>;
  /** The number of unacknowledged calls for each error code. */
  readonly codes: Readonly<Record<string, number>>;
  readonly latencyMs: Readonly<Record<string, Percentiles>>;
  /** The longest time without an acknowledged append. */
  readonly unavailability: { readonly longest: Outage; readonly inFaults: Outage; readonly outside: Outage };
  readonly slowestRecoveryMs: number;
  readonly faults: readonly { readonly name: string; readonly fromMs: number; readonly toMs: number }[];
  readonly episodes: readonly {
    readonly words: readonly string[];
    readonly fromMs: number;
    readonly mendedMs: number;
    readonly readyMs: number;
  }[];
  readonly skipped: readonly Skipped[];
  readonly leaders: readonly { readonly leader: number | null; readonly fromMs: number; readonly toMs: number }[];
  readonly spells: readonly StatePeriod[];
  /** The periods in which a node did not report itself as healthy. */
  readonly unready: readonly { readonly node: number; readonly fromMs: number; readonly toMs: number }[];
  /** For each kind of call, one entry per second. */
  readonly seconds: Readonly<Record<string, readonly Second[]>>;
}

const round = (ms: number): number => Math.round(ms * 10) / 10;

function percentilesOf(ms: readonly number[]): Percentiles {
  const sorted = [...ms].sort((a, b) => a - b);
  const at = (part: number): number =>
    round(sorted[Math.min(sorted.length - 1, Math.floor(part * sorted.length))] ?? 0);
  return { count: sorted.length, p50: at(0.5), p95: at(0.95), p99: at(0.99), max: at(1) };
}

function secondsOf(calls: readonly CallRecord[], beganAt: number, count: number): Second[] {
  const seconds = Array.from({ length: count }, () => ({ acknowledged: 0, refused: 0, unknown: 0, unsent: 0 }));
  for (const { endedAt, outcome } of calls) {
    const second = seconds[Math.floor((endedAt - beganAt) / 1000)];
    if (second) second[outcome]++;
  }
  return seconds;
}

/** Turns state changes into periods. Each period ends at the same node's next state change. */
function spellsOf({ marks, beganAt, endedAt }: Torture): StatePeriod[] {
  return marks.flatMap(({ node, state, at }, i) => {
    if (state === 'up') return [];
    const next = marks.slice(i + 1).find((mark) => mark.node === node);
    return [{ node, state, fromMs: round(at - beganAt), toMs: round((next?.at ?? endedAt) - beganAt) }];
  });
}

function unreadyOf({ readiness, beganAt, endedAt }: Torture): Result['unready'] {
  return readiness.flatMap(({ node, ready, at }, i) => {
    if (ready) return [];
    const next = readiness.slice(i + 1).find((each) => each.node === node);
    return [{ node, fromMs: round(Math.max(0, at - beganAt)), toMs: round((next?.at ?? endedAt) - beganAt) }];
  });
}

function shopCountsOf(history: ShopHistory): ShopCounts {
  const { orders, runs, killed, leaseMs } = history;
  const done = orders.filter(({ result }) => result !== undefined);
  return {
    jobs: done.filter(({ kind }) => kind === 'job').length,
    instances: done.filter(({ kind }) => kind === 'workflow').length,
    scheduledRuns: runs.filter(({ kind }) => kind === 'schedule').length,
    failed: orders.filter(({ isAcknowledged }) => !isAcknowledged).length,
    workerKills: killed.length,
    leaseMs,
    slowestRerunMs: Math.max(0, ...reruns(history).map(({ ms }) => ms)),
  };
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8', stdio: 'pipe' }).trim();
  } catch {
    return 'unknown';
  }
}

export function resultOf(run: Torture, configuration: Configuration, began: Date): Result {
  const { beganAt, endedAt, calls, history, episodes, reigns, violations, skipped, messages } = run;
  const since = (at: number): number => round(at - beganAt);
  const outage = ({ ms, at }: Gap): Outage => ({ ms: round(ms), atMs: since(at) });
  const count = Math.max(1, Math.ceil((endedAt - beganAt) / 1000));
  const byKind = callKinds.map((kind) => [kind, calls.filter((call) => call.kind === kind)] as const);
  const codes: Record<string, number> = {};
  for (const { outcome, code } of calls) if (outcome !== 'acknowledged') codes[code] = (codes[code] ?? 0) + 1;
  const { inside, outside } = unavailability(history, beganAt, endedAt, graceMs);
  const longest = longestGap(history.events, beganAt, endedAt);
  const processors = cpus();
  return {
    began: began.toISOString(),
    durationMs: since(endedAt),
    configuration,
    machine: {
      cpus: `${processors.length} x ${processors[0]?.model.trim() ?? '?'}`,
      memoryGiB: Math.round(totalmem() / 2 ** 30),
      node: process.version,
      commit: commit(),
    },
    nodes: Array.from({ length: configuration.nodes }, (_, i) => i + 1),
    violations,
    messages,
    jobs: run.jobs,
    bank: run.bank,
    trims: run.trims,
    rewrites: run.rewrites,
    shops: run.shops && shopCountsOf(run.shops),
    sick: sickFiguresOf(run),
    counts: Object.fromEntries(
      byKind.map(([kind, own]) => {
        const sum = { acknowledged: 0, refused: 0, unknown: 0, unsent: 0 };
        for (const { outcome } of own) sum[outcome]++;
        return [kind, sum];
      }),
    ),
    codes,
    latencyMs: Object.fromEntries(
      byKind
        .filter(([kind]) => kind !== 'tail' && kind !== 'streamFollow')
        .map(([kind, own]) => [
          kind,
          percentilesOf(own.filter(({ outcome }) => outcome === 'acknowledged').map(({ ms }) => ms)),
        ]),
    ),
    unavailability: {
      longest: outage(longest),
      inFaults: outage(inside),
      outside: outage(outside),
    },
    slowestRecoveryMs: round(Math.max(0, ...episodes.map(({ mendedAt, readyAt }) => readyAt - mendedAt))),
    faults: history.faults.map(({ name, beganAt: from, endedAt: to }) => ({
      name,
      fromMs: since(from),
      toMs: since(to),
    })),
    episodes: episodes.map(({ words, beganAt: from, mendedAt, readyAt }) => ({
      words,
      fromMs: since(from),
      mendedMs: since(mendedAt),
      readyMs: since(readyAt),
    })),
    skipped,
    leaders: reigns.map(({ leader, at }, i) => ({
      leader,
      fromMs: Math.max(0, since(at)),
      toMs: since(reigns[i + 1]?.at ?? endedAt),
    })),
    spells: spellsOf(run),
    unready: unreadyOf(run),
    seconds: Object.fromEntries(byKind.map(([kind, own]) => [kind, secondsOf(own, beganAt, count)])),
  };
}
