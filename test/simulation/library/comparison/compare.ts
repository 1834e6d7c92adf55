/**
 * Runs a program with all shortcuts and with none, and tells the story of each check that fails.
 *
 * The shortcuts are `take`, `handled`, claiming ahead and batches. What the two runs observe, such as async contexts, order, unique keys,
 * rates and waits beside free workers, must be equal or within the bounds that checks.ts states.
 */
import { type Check, comparisons, type Finding, rules } from './checks.ts';
import type { Observations } from './observations.ts';
import type { Program } from './program.ts';
import { whileReplaced } from './replacing.ts';
import { type Outcome, runProgram } from './run.ts';
import { switchShortcutsOff, type Uses } from './shortcuts.ts';

export interface Failure {
  readonly check: Check;
  readonly story: string;
}

export interface Verdict {
  readonly failures: readonly Failure[];
  readonly uses: Readonly<Record<'on' | 'off', Uses>>;
}

const storyLines = 25;
/** The story goes on for a moment, to show what should have come first. */
const epilogueMs = 20;

function storyOf({ words, about, at }: Finding, { story }: Observations): string {
  const mentions = new RegExp(`(${about.map((text) => text.replace(/[()]/g, '\\$&')).join('|')})(?!\\d)`);
  const lines = story
    .filter((line) => line.at <= at + epilogueMs && mentions.test(line.words))
    .sort((a, b) => a.at - b.at)
    .slice(-storyLines)
    .map((line) => `  ${line.at.toFixed(1).padStart(8)} ms  ${line.words.slice(0, 160)}`);
  return [words, ...lines].join('\n');
}

/** Returns the first finding of each check in each workload. */
function failuresOf({ seed, workloads }: Program, on: Outcome, off: Outcome): Failure[] {
  const failures: Failure[] = [];
  const fail = (check: string, outcome: Outcome, words: string): void => {
    const story = `SEED=${seed}, ${check}, ${outcome === on ? 'with' : 'without'} shortcuts: ${words}`;
    failures.push({ check: check as Check, story });
  };
  const report = (check: string, outcome: Outcome, [first, ...more]: Iterable<Finding>): void => {
    if (first)
      fail(check, outcome, `${more.length > 0 ? `(1 of ${more.length + 1}) ` : ''}${storyOf(first, outcome.seen)}`);
  };
  for (const outcome of [on, off]) for (const error of outcome.errors) fail('errors', outcome, error);
  if (failures.length > 0) return failures;
  for (const workload of workloads) {
    for (const [check, rule] of Object.entries(rules))
      for (const outcome of [on, off]) report(check, outcome, rule(workload, outcome.seen));
    for (const [check, comparison] of Object.entries(comparisons))
      report(check, on, comparison(workload, on.seen, off.seen));
  }
  return failures;
}

export async function compare(program: Program): Promise<Verdict> {
  const on = await runProgram(program);
  const off = await whileReplaced(switchShortcutsOff(), () => runProgram(program));
  return { failures: failuresOf(program, on, off), uses: { on: on.uses, off: off.uses } };
}
