/** Runs a torture test, prints a summary, and saves its metrics and chart in a folder. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Skipped } from './fault.ts';
import { leftOut } from './faults.ts';
import type { TortureOptions } from './options.ts';
import { pictureOf } from './picture.ts';
import { streamCallKinds } from './recorder.ts';
import { type Configuration, type Result, resultOf } from './result.ts';
import { torture } from './run.ts';
import { sickLines } from './sick/figures.ts';

export interface ReportOptions extends Omit<TortureOptions, 'atEnd'> {
  /** The output folder. */
  readonly out: string;
  /** Keeps the nodes' data and logs even if nothing was violated. */
  readonly keep?: boolean;
  /** Saves the metrics and chart only if something was violated. */
  readonly onlyViolated?: boolean;
  /** The command that repeats this run. */
  readonly command: string;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;

/** Prints one line for each reason, listing everything that was skipped for it. */
const notRun = (skipped: readonly Skipped[]): string[] =>
  [...new Set(skipped.map(({ reason }) => reason))].map((reason) => {
    const names = skipped.filter((each) => each.reason === reason).map(({ name }) => name);
    return `not run: ${[...new Set(names)].join(', ')}: ${reason}`;
  });

function applicationLines({ jobs, bank, trims, rewrites, shops, sick }: Result): string[] {
  const lines = [
    jobs &&
      `${jobs.jobs} jobs: ${jobs.results} results, ${jobs.deadLetters} dead letters, ${jobs.redeliveries} redeliveries, ` +
        `longest stall ${seconds(jobs.longestStallMs)}; workers were killed ${jobs.workerKills} times and paused ${jobs.workerPauses} times`,
    bank &&
      `${bank.transfers} transfers, ${bank.overdrafts} overdrafts refused, ${bank.audits} audits of the sum; ` +
        `${bank.snapshotStarts} replicas started from a snapshot`,
    trims && `${trims.count} trims; the messages before ${trims.firstId} were read from the archive`,
    rewrites && `files that compaction has rewritten, by node: ${rewrites.join(', ')}`,
    shops &&
      `${shops.jobs} jobs, ${shops.instances} workflows and ${shops.scheduledRuns} scheduled runs; ${shops.failed} not acknowledged; ` +
        `a worker was killed ${shops.workerKills} times, and its work ran again within ${seconds(shops.slowestRerunMs)} ` +
        `(lease: ${seconds(shops.leaseMs)})`,
    ...sick.flatMap(sickLines),
  ];
  return lines.filter((line) => line !== undefined);
}

function summaryOf(result: Result): string[] {
  const { counts, latencyMs, unavailability, durationMs, episodes, faults, messages } = result;
  const row = (name: string, cells: readonly (string | number)[]): string =>
    name.padEnd(13) + cells.map((cell) => `${cell}`.padStart(13)).join('');
  const streamCalls = streamCallKinds.reduce((sum, kind) => sum + (counts[kind]?.acknowledged ?? 0), 0);
  return [
    '',
    row('calls', ['acknowledged', 'refused', 'unknown', 'unsent', 'p50 ms', 'p99 ms', 'max ms']),
    ...Object.entries(counts)
      .filter(([, sums]) => Object.values(sums).some((sum) => sum > 0))
      .map(([kind, { acknowledged, refused, unknown, unsent }]) => {
        const { p50, p99, max } = latencyMs[kind] ?? { p50: '', p99: '', max: '' };
        return row(kind, [acknowledged, refused, unknown, unsent, p50, p99, max]);
      }),
    '',
    `${faults.length} faults in ${episodes.length} episodes, ${seconds(durationMs)}; ${messages} messages in the log; ` +
      `${streamCalls} stream calls acknowledged`,
    ...applicationLines(result),
    `longest time without an acknowledged append: ${seconds(unavailability.longest.ms)}; outside of faults ` +
      `${seconds(unavailability.outside.ms)}; slowest recovery ${seconds(result.slowestRecoveryMs)}`,
    ...notRun(result.skipped),
    ...result.violations.map(({ invariant, words }) => `VIOLATED ${invariant}: ${words}`),
    '',
  ];
}

export async function reported(options: ReportOptions): Promise<Result> {
  const { out, keep = false, onlyViolated = false, command, say, seed, nodes, clients, faults } = options;
  const began = new Date();
  const base = join(out, `torture-${began.toISOString().slice(0, 19).replaceAll(':', '-')}`);
  const configuration: Configuration = { nodes, clients, seed, faults: faults.map(({ name }) => name), command };
  say(command);
  const run = await torture({
    ...options,
    atEnd: (cluster, violations) => {
      if (!keep && violations.length === 0) return;
      mkdirSync(out, { recursive: true });
      // Disk images are sparse files, and a copy made by Node would fill in the holes.
      execFileSync('cp', [process.platform === 'linux' ? '-a' : '-pR', cluster.folder, `${base}-data`]);
      say(`the nodes' data and logs are in ${base}-data`);
    },
  });
  const skipped = [...leftOut(faults), ...run.skipped];
  const result = resultOf({ ...run, skipped }, configuration, began);
  for (const line of summaryOf(result)) say(line);
  const isWell = result.violations.length === 0;
  if (isWell && onlyViolated) return result;
  mkdirSync(out, { recursive: true });
  writeFileSync(`${base}.json`, `${JSON.stringify(result, null, 1)}\n`);
  writeFileSync(`${base}.svg`, pictureOf(result));
  say(`${isWell ? 'no violations' : 'VIOLATED, see above'}: ${base}.json, ${base}.svg`);
  return result;
}
