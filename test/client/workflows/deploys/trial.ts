/** One seed: draws a program, runs it for a while, and then deploys edited builds, one after another. */
import { isComplete } from '../../../../client/workflows/instance.ts';
import { choicesOf, isMismatch } from '../../../../client/workflows/mismatch.ts';
import { SeededRandom } from '../../../support/seededRandom.ts';
import { Fault } from './agreement.ts';
import { Build } from './build.ts';
import { Drawing } from './drawing.ts';
import { edited } from './edits.ts';
import type { Leeway } from './leeway.ts';
import { rightChoice } from './operator.ts';
import { Pair } from './pair.ts';
import { lostInvocation, newStates, obstaclesTo, verdictOn } from './verdict.ts';

const maxDeploys = 4;

/** How often each thing has happened, by its description. */
export type Counts = Record<string, number>;

export class Trial {
  /** The builds, edits and steps so far. */
  readonly story: string[] = [];
  readonly #random: SeededRandom;
  readonly #draw: Drawing;
  /** Whether the steps of the first build have the records of 0.10.0. */
  readonly #hasOldRecords: boolean;
  readonly #counts: Counts;

  constructor(seed: number, counts: Counts) {
    this.#random = new SeededRandom(seed);
    this.#draw = new Drawing(this.#random);
    this.#hasOldRecords = this.#random.chance(0.2);
    this.#counts = counts;
  }

  #count(what: string): void {
    this.#counts[what] = (this.#counts[what] ?? 0) + 1;
  }

  async run(): Promise<void> {
    const random = this.#random;
    const first = new Build(this.#draw.program());
    this.story.push(`--- the first build${this.#hasOldRecords ? ', with the records of 0.10.0' : ''}`, first.source);
    const pair = new Pair(first, this.story);
    for (let steps = random.int(5); steps > 0; steps--) await pair.takeRandomStep(random, 0.55);
    if (this.#hasOldRecords) {
      pair.stream.makeRecordsOld();
      pair.handTo(first);
    }
    for (let i = 0; i < maxDeploys; i++) if (!(await this.#deploy(pair))) break;
    if (pair.model.historyReturns > 0) this.#count('instances that returned through history after a deploy');
  }

  /** Resolves with whether another deploy can follow. */
  async #deploy(pair: Pair): Promise<boolean> {
    const { model } = pair;
    const inUse = [
      ...model.pending.flatMap(({ part }) => [part, part]),
      ...model.machines.flatMap(({ active, memory }) => [
        ...active,
        ...[...memory.values()].flatMap(({ states }) => states),
      ]),
    ];
    const [program, edits] = edited(model.build.program, this.#draw, inUse);
    const build = new Build(program);
    const verdict = verdictOn(model, build, this.#hasOldRecords);
    const undecidable = verdict.find(({ kind }) => kind === 'undecidable');
    if (undecidable) {
      this.#count(`left out: ${undecidable.reason}`);
      return true;
    }

    const leeway = [...new Set(verdict.map(({ kind, reason }) => `${kind}: ${reason}`))].join('; ') || 'allowed';
    this.story.push(
      `--- deploy: ${edits.join(', ')} [${leeway}]${isComplete(pair.stream.recorded) ? '' : ' [replays]'}`,
      build.source,
    );
    this.#count('deploys');
    if (verdict.length === 0) this.#count('deploys of allowed changes');
    if (model.machines.length > 1) this.#count('deploys onto running child machines');
    if (program.minifier === 'esbuild') this.#count('deploys minified by esbuild');
    if (this.#hasOldRecords && model.builds.length === 1) this.#count('deploys onto records of 0.10.0');

    pair.handTo(build);
    if (!pair.problem) {
      const obstacle = verdict.find(({ kind }) => kind === 'must wait');
      if (obstacle) throw new Fault('describe shows no problem', obstacle.reason);
      pair.accept(false);
      return this.#goOn(pair);
    }

    await this.#checkWait(pair, verdict);
    const entersNewStates = this.#random.chance(0.5);
    // No choice can be right if the invocation is gone to which an outcome must go.
    const answers = verdict.some(({ reason }) => reason === lostInvocation) ? 0 : this.#answer(pair, entersNewStates);
    if (!pair.problem) {
      this.#count('waits that an operator has ended');
      const [obstacle] = model.machines.flatMap((machine) => obstaclesTo(machine, model, build));
      if (obstacle && obstacle.reason !== newStates) throw new Fault('the choices hide a problem', obstacle.reason);
      pair.accept(entersNewStates);
      return this.#goOn(pair);
    }
    // The choices so far were made for this build, so the previous one may no longer fit.
    if (answers > 0) return false;
    this.story.push('--- roll back');
    this.#count('waits that a rollback has ended');
    pair.handTo(model.build);
    return this.#goOn(pair);
  }

  /** Checks an instance that waits. */
  async #checkWait(pair: Pair, verdict: readonly Leeway[]): Promise<void> {
    const { model, build } = pair;
    const { message } = pair.problem!;
    if (verdict.length === 0) throw new Fault('an allowed change makes the instance wait', message);
    this.story.push(`the instance waits: ${message}`);
    this.#count('waits');

    // Workers do not ask `describe`, so they must come to the same conclusion by themselves.
    const ignoreMismatch = (error: unknown): void => {
      if (!isMismatch(error)) throw error;
    };
    for (const task of tasksOf(pair)) await pair.run(task).catch(ignoreMismatch);
    for (const machine of model.machines)
      for (const { reason } of obstaclesTo(machine, model, build))
        if (pair.canTouch(machine)) throw new Fault('a machine goes on although it must wait', reason);
  }

  /** Gives the right answers for as long as they are offered, and returns their number. */
  #answer(pair: Pair, entersNewStates: boolean): number {
    const { model, build, stream } = pair;
    const given = new Set<string>();
    for (let choices = choicesOf(pair.problem); choices.length > 0; choices = choicesOf(pair.problem)) {
      const right = rightChoice(choices, { model, build, instance: stream.recorded }, entersNewStates);
      if (!right) break;
      if (given.has(right.choice)) throw new Fault('a choice has no effect', right.choice);
      given.add(right.choice);
      pair.match(right.choice);
      right.apply();
    }
    return given.size;
  }

  async #goOn(pair: Pair): Promise<true> {
    const random = this.#random;
    try {
      for (const task of tasksOf(pair)) await pair.run(task);
      for (let steps = 1 + random.int(4); steps > 0; steps--) await pair.takeRandomStep(random, 0.3);
      pair.touchAll();
      return true;
    } catch (error) {
      if (!isMismatch(error)) throw error;
      throw new Fault(
        pair.problem ? 'the instance waits only later' : 'describe does not say why the instance waits',
        error.message,
      );
    }
  }
}

const tasksOf = ({ model }: Pair) => model.pending.filter(({ kind }) => kind === 'action' || kind === 'promise');
