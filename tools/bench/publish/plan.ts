/** The scenarios of `npm run bench -- --publish`, and the loop that runs them within a time limit. */

import type { PublishOptions } from '../engine/commandLine.ts';
import { comparedRelease } from '../scenarios/badDays/libraries.ts';
import type { Findings, Saved } from './saved.ts';

export const limitSeconds = 110 * 60;

export interface Step {
  readonly scenario: string;
  readonly options: string;
  /** Its expected duration on a quiet machine with two cores. */
  readonly seconds: number;
  /** Raise this when the method changes. Until the scenario is measured again, the pages say that its figures are older. */
  readonly method?: number;
  /** It is left out if the time does not allow it. */
  readonly isOptional?: boolean;
  /** The systems and programs that must be installed. */
  readonly needs?: readonly string[];
}

const rivals = ['etcd', 'nats', 'redis'];
const besideRelease = `--systems ours,${comparedRelease},redis`;

/** The optional steps are in order of importance. `overload` is not one of them, because the report cites it. */
export const steps: readonly Step[] = [
  { scenario: 'versus-single', options: '--runs 8 --seconds 0.5', seconds: 215, needs: rivals },
  { scenario: 'versus-batches', options: '--runs 5 --seconds 0.6', seconds: 230, needs: rivals },
  { scenario: 'versus-delivery', options: '--runs 3 --seconds 1', seconds: 130, needs: rivals },
  {
    scenario: 'failover',
    options: '--systems ours,rabbitmq,etcd,nats',
    seconds: 600,
    method: 2,
    needs: ['rabbitmq', 'etcd', 'nats'],
  },
  { scenario: 'million', options: '--runs 3', seconds: 220, needs: rivals },
  { scenario: 'stream-appends', options: '--runs 17 --seconds 0.3', seconds: 80, needs: ['nats', 'reference'] },
  { scenario: 'stream-conditional', options: '--runs 17 --seconds 0.3', seconds: 35, needs: ['etcd'] },
  {
    scenario: 'application',
    options: '--runs 5 --seconds 1',
    seconds: 480,
    method: 2,
    needs: ['rabbitmq', 'nats', 'redis'],
  },
  { scenario: 'overload', options: '--systems ours', seconds: 35 },
  {
    scenario: 'queue',
    options: '--runs 5 --seconds 1',
    seconds: 780,
    method: 4,
    isOptional: true,
    needs: ['rabbitmq', 'redis', 'postgres'],
  },
  {
    scenario: 'ordinary',
    options: '--runs 3 --jobs 150',
    seconds: 260,
    isOptional: true,
    needs: ['redis', 'postgres'],
  },
  { scenario: 'bad-days', options: besideRelease, seconds: 960, isOptional: true, needs: ['redis'] },
  { scenario: 'application-aged', options: '--runs 7 --seconds 0.7', seconds: 140, method: 2, isOptional: true },
  { scenario: 'application-backlog', options: '--runs 5 --seconds 1', seconds: 230, method: 2, isOptional: true },
  { scenario: 'application-conflicts', options: '--runs 7 --seconds 0.7', seconds: 80, method: 2, isOptional: true },
  { scenario: 'application-limits', options: '--runs 7 --seconds 0.7', seconds: 110, method: 2, isOptional: true },
  {
    scenario: 'workflows',
    options: '--runs 5 --seconds 1.5 --instances 5000 --jobs 150',
    seconds: 600,
    method: 4,
    isOptional: true,
    needs: ['restate', 'postgres'],
  },
  { scenario: 'steps-parked', options: '--seconds 3', seconds: 180, isOptional: true },
  { scenario: 'steps-parent', options: '--runs 7', seconds: 80, isOptional: true },
  { scenario: 'workflows-wake', options: '--runs 9', seconds: 120, isOptional: true },
  { scenario: 'timers', options: '--systems ours', seconds: 70, isOptional: true },
  { scenario: 'archive', options: '--runs 3 --seconds 2', seconds: 320, isOptional: true, needs: ['weed'] },
  { scenario: 'first-views', options: '--runs 3', seconds: 80, isOptional: true, needs: ['chromium'] },
  { scenario: 'regions', options: '--runs 2', seconds: 105, isOptional: true },
  { scenario: 'stream-table', options: '--runs 1 --seconds 1 --streams 1000000', seconds: 220, isOptional: true },
  { scenario: 'client', options: '--systems ours --runs 1 --seconds 1', seconds: 55, isOptional: true },
  { scenario: 'tls', options: '--runs 11 --seconds 0.3', seconds: 100, isOptional: true },
];

const withManyJobs: readonly Step[] = [
  { scenario: 'jobs-deaths', options: besideRelease, seconds: 500, method: 2 },
  { scenario: 'jobs-retry', options: besideRelease, seconds: 2_900, method: 2 },
  { scenario: 'jobs-cancel', options: besideRelease, seconds: 800, method: 2 },
  { scenario: 'jobs-results', options: '--systems ours,redis', seconds: 560, method: 2 },
  { scenario: 'jobs-lookups', options: '--systems ours,redis', seconds: 440 },
  { scenario: 'jobs-memory', options: besideRelease, seconds: 540 },
];

/** `--publish --only` also accepts the scenarios that a whole run has no time for. */
export const allSteps: readonly Step[] = [
  ...steps,
  ...withManyJobs.map((step) => ({ ...step, options: `${step.options} --runs 3`, needs: ['redis'] })),
  { scenario: 'application-steady', options: '--minutes 10', seconds: 620 },
  { scenario: 'embedded', options: '--runs 3', seconds: 420, needs: ['release checkout'] },
  { scenario: 'memory-cap', options: '--minutes 20', seconds: 1_220 },
];

/** The saved scenarios that were measured with an earlier method. They may lack some of the current figures. */
export const outdatedIn = ({ scenarios }: Saved): string[] =>
  allSteps.flatMap(({ scenario, method }) =>
    scenarios[scenario] && scenarios[scenario].method !== method ? [scenario] : [],
  );

/** A trial has the smallest sizes that still produce every row. It keeps a step's choice of systems. */
function plannedOptionsOf({ options }: Step, isTrial: boolean): string {
  if (!isTrial) return `${options} --warm 2`;
  const systems =
    /--systems \S+/.exec(options)?.[0] ?? `--systems ours,${comparedRelease},${rivals},rabbitmq,restate,postgres`;
  return `--quick ${systems} --seconds 0.2 --warm 0.1 --messages 10000 --streams 100 --events 100 --log-mb 2`;
}

type Overrides = PublishOptions['overrides'];

export const overrideWords = (overrides: Overrides): string =>
  Object.entries(overrides)
    .map(([name, value]) => `--${name} ${value.replaceAll(' ', '')}`)
    .join(' ');

/** The options of a step's process, separated by spaces. */
export function optionsOf(step: Step, isTrial: boolean, overrides: Overrides): string {
  const planned = plannedOptionsOf(step, isTrial).split(/ (?=--)/);
  const kept = planned.filter((option) => !Object.keys(overrides).some((name) => option.startsWith(`--${name} `)));
  return [...kept, overrideWords(overrides)].join(' ').trim();
}

export interface Runner {
  /** The seconds since the run began. */
  elapsed(): number;
  /** Runs a step, and stops it after `seconds`. Returns nothing if it was stopped before it had a result. */
  run(step: Step, seconds: number): Promise<Findings | undefined>;
  /** Takes a step's findings, or the reason why it has none. */
  save(step: Step, found: Findings | Error): void;
  say(line: string): void;
}

/** A step that takes this many times its expected duration is taken to hang. */
const patience = 3;
/** The time for stopping the last step and writing the pages. */
const reserveSeconds = 20;

/** Runs the steps in order. A step that fails or hangs does not end the run. */
export async function runSteps(chosen: readonly Step[], runner: Runner): Promise<void> {
  for (const [i, step] of chosen.entries()) {
    const left = limitSeconds - reserveSeconds - runner.elapsed();
    const leaveOut = (): void => runner.say(`${step.scenario} is left out: there is no time for it`);
    if (step.isOptional && step.seconds > left) {
      leaveOut();
      continue;
    }
    const minutes = Math.ceil(chosen.slice(i).reduce((sum, { seconds }) => sum + seconds, 0) / 60);
    runner.say(`[${i + 1}/${chosen.length}] ${step.scenario}; about ${minutes} min to go`);
    const allowed = Math.min(left, patience * step.seconds);
    const found = allowed > 0 ? await runner.run(step, allowed).catch((error: Error) => error) : undefined;
    if (found !== undefined) runner.save(step, found);
    else if (step.isOptional && allowed === left) leaveOut();
    else runner.save(step, new Error(`it did not finish within ${Math.max(0, Math.round(allowed))} s`));
  }
}
