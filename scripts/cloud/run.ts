/**
 * The step runner of `npm run cloud` and `npm run image`. It checks what exists, creates what is missing and corrects what differs.
 * Removal works the same way.
 *
 * - Every resource is looked up before it is created or removed, so an interrupted run can simply be repeated.
 * - An existing resource that differs is corrected if that is safe. Otherwise the run stops and reports the difference.
 * - A failed command is shown in full, with its output and what to do next. Secrets are never shown.
 */
import { adviceFor, isDisabled, isMissing, isThereAlready } from './advice.ts';
import { type Command, type Difference, differencesOf, fixesOf, type Step, shellLine } from './step.ts';
import { jsonOf, type Outcome, Stop, type World } from './world.ts';

/** A lookup takes about a second, nearly all of which is gcloud's startup time. */
const lookupConcurrency = 4;
const retryMs = 10_000;
/** Five minutes in total, which is how long a newly enabled API may take to propagate. */
const retriesMax = 30;

/** Provides the value of a secret when it is needed. */
export type Secrets = (which: 'cluster' | 'token') => Promise<string>;

export type Finding =
  | { readonly kind: 'there' }
  | { readonly kind: 'absent' }
  | { readonly kind: 'differs'; readonly differences: readonly Difference[] };

/** `line` is the command that failed. */
function failed({ title, next }: Step, line: string, { code, stdout, stderr }: Outcome): Stop {
  const said = `${stderr}\n${stdout}`.trim();
  const advice = next ?? `${adviceFor(said) ?? ''}\n${again}`.trim();
  return new Stop([`failed: ${title}`, `  ${line}`, indented(said || `(exit code ${code})`), advice].join('\n\n'));
}
const indented = (text: string): string => text.replace(/^/gm, '  ');
const again = 'Then run the same command again: existing resources are kept.';

const noSecrets = (): never => {
  throw new Error('this plan must not ask for a secret');
};

export class Runner {
  readonly #world: World;
  readonly #secrets: Secrets;
  /** Caches the results of one round of lookups, because several steps run the same query. */
  #asked = new Map<string, Promise<Outcome>>();

  constructor(world: World, secrets: Secrets = noSecrets) {
    this.#world = world;
    this.#secrets = secrets;
  }

  async #look(step: Step): Promise<Finding> {
    if (step.look === undefined) return { kind: 'absent' };
    const line = shellLine(step.look);
    let asked = this.#asked.get(line);
    if (asked === undefined) {
      asked = this.#world.run(step.look.argv);
      this.#asked.set(line, asked);
    }
    const outcome = await asked;
    if (outcome.code !== 0) {
      // A disabled API has no resources. Once enabled it needs a few minutes, for which #run retries.
      if (isMissing(outcome.stderr) || isDisabled(outcome.stderr)) return { kind: 'absent' };
      throw failed(step.next ? step : { ...step, title: `to check ${step.title}` }, line, outcome);
    }
    const found = jsonOf(outcome.stdout);
    if (step.look.isThere?.(found) === false) return { kind: 'absent' };
    const differences = differencesOf(found, step.look);
    return differences.length === 0 ? { kind: 'there' } : { kind: 'differs', differences };
  }

  /** Looks up all steps, a few at a time. */
  async look(steps: readonly Step[]): Promise<ReadonlyMap<Step, Finding>> {
    this.#asked = new Map();
    const found = new Map<Step, Finding>();
    const waiting = [...steps];
    const worker = async (): Promise<void> => {
      for (let step = waiting.shift(); step !== undefined; step = waiting.shift())
        found.set(step, await this.#look(step));
    };
    await Promise.all(Array.from({ length: lookupConcurrency }, worker));
    return found;
  }

  /** Returns the command's output. `isFine` recognizes errors that count as success. */
  async #run(step: Step, command: Command, isFine?: (stderr: string) => boolean): Promise<string> {
    const input = await this.#inputOf(step, command);
    for (let attempt = 0; ; attempt++) {
      const outcome = await this.#world.run(command.argv, input, command);
      if (outcome.code === 0 || isFine?.(outcome.stderr)) return outcome.stdout;
      const passes = command.retryOn?.test(outcome.stderr) || isDisabled(outcome.stderr);
      if (!passes || attempt >= retriesMax) throw failed(step, shellLine(command), outcome);
      if (attempt === 0) this.#world.say(`  …        ${step.title}: not ready yet, retrying for a few minutes`);
      await this.#world.sleep(retryMs);
    }
  }

  async #inputOf(step: Step, command: Command): Promise<string | undefined> {
    const { stdin, from } = command;
    if (from === undefined) return stdin && ('text' in stdin ? stdin.text : this.#secrets(stdin.secret));
    const outcome = await this.#world.run(from);
    // Its output may be a secret, so the error leaves it out.
    if (outcome.code !== 0) throw failed(step, shellLine(command), { ...outcome, stdout: '' });
    return outcome.stdout;
  }

  /** Returns the last command's output. "Already exists" counts as success only for a resource, which has a lookup. */
  async #create(step: Step): Promise<string> {
    let stdout = '';
    for (const command of step.make) stdout = await this.#run(step, command, step.look && isThereAlready);
    return stdout;
  }

  #timeSince(begun: number): string {
    return `${((this.#world.now() - begun) / 1000).toFixed(1)} s`;
  }

  /** Runs the steps in order, and returns the last output. Unlike `make`, it looks a step up only when its turn has come. */
  async perform(steps: readonly Step[]): Promise<string> {
    const { say, now } = this.#world;
    let stdout = '';
    for (const step of steps) {
      const begun = now();
      say(`${step.title} …`);
      const exists = (await this.#look(step)).kind !== 'absent';
      if (!exists) stdout = await this.#create(step);
      say(`  ${exists ? 'already exists' : 'done'}  ${this.#timeSince(begun)}`);
    }
    return stdout;
  }

  /** Creates and corrects resources. Returns notes on what the user still has to do. */
  async make(steps: readonly Step[]): Promise<readonly string[]> {
    const { say, now } = this.#world;
    say(`checking ${steps.length} resources …`);
    const found = await this.look(steps);
    const notes = new Set<string>();
    for (const step of steps) {
      const finding = found.get(step) as Finding;
      const begun = now();
      if (finding.kind === 'there') {
        say(`  ok       ${step.title}`);
        continue;
      }
      if (finding.kind === 'differs') await this.#correct(step, finding.differences, notes);
      else await this.#create(step);
      const verb = finding.kind === 'differs' ? 'changed' : 'made';
      say(`  ${verb.padEnd(9)}${step.title}  ${this.#timeSince(begun)}`);
    }
    return [...notes];
  }

  /** Corrects the differences, or stops the run if one of them has no safe fix. */
  async #correct(step: Step, differences: readonly Difference[], notes: Set<string>): Promise<void> {
    const stuck = differences.filter(({ expectation }) => expectation.fix === undefined);
    if (stuck.length > 0) throw new Stop(stuckText(step, stuck));
    const fixes = new Map<string, Command>();
    for (const difference of differences) {
      const { note } = difference.expectation;
      if (note) notes.add(note);
      for (const fix of fixesOf(difference)) fixes.set(shellLine(fix), fix);
    }
    for (const fix of fixes.values()) await this.#run(step, fix);
  }

  /** Removes resources in the given order, and skips those that do not exist. */
  async remove(steps: readonly Step[]): Promise<number> {
    const { say, now } = this.#world;
    say(`checking ${steps.length} resources …`);
    const found = await this.look(steps);
    let count = 0;
    for (const step of steps) {
      if (found.get(step)?.kind === 'absent') continue;
      const begun = now();
      for (const command of step.remove ?? []) await this.#run(step, command, isMissing);
      count++;
      say(`  removed  ${step.title}  ${this.#timeSince(begun)}`);
    }
    return count;
  }
}

function stuckText(step: Step, differences: readonly Difference[]): string {
  const removal = step.keep === undefined ? step.remove?.map(shellLine) : undefined;
  return [
    `${step.title} already exists with different settings:`,
    ...differences.map(
      ({ expectation: { what, wanted }, found }) =>
        `  ${what}: ${JSON.stringify(found)}; wanted: ${JSON.stringify(wanted)}`,
    ),
    ...(removal
      ? [
          'Pass the options that it was created with, or remove it and run the same command again:',
          ...removal.map((line) => `  ${line}`),
        ]
      : ['Pass the options that it was created with.']),
  ].join('\n');
}

/** What `--dry-run` prints. */
export function dryRunLines(steps: readonly Step[], which: 'make' | 'remove'): readonly string[] {
  return steps.flatMap((step) => [`# ${step.title}`, ...(step[which] ?? []).map(shellLine)]);
}
