/** An instance and its model, which take each step together. Any difference between them throws a `Fault`. */
import { Actors } from '../../../../client/workflows/actors.ts';
import {
  causeOf,
  type Effect,
  type Found,
  find,
  keyOf,
  type TaskEffect,
} from '../../../../client/workflows/instance.ts';
import { type Message, matchType, outcomeTypeOf, startType } from '../../../../client/workflows/messages.ts';
import { isMismatch } from '../../../../client/workflows/mismatch.ts';
import { runnerOf } from '../../../../client/workflows/runner.ts';
import { checkContinues } from '../../../../client/workflows/snapshots.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';
import { Agreement, expectSame, Fault, idOf, labelOf } from './agreement.ts';
import type { Build } from './build.ts';
import { Model, type Pending, type Running } from './model.ts';
import { Stream } from './stream.ts';

export class Pair {
  readonly model: Model;
  readonly stream = new Stream();
  /** The build that the worker runs. The model follows only if the instance can go on with it. */
  build: Build;
  readonly #agreement: Agreement;
  readonly #story: string[];
  /** The machines that have taken a step with this build. */
  readonly #upToDate = new Set<Running>();

  /** @param story Gets a line for each step. */
  constructor(build: Build, story: string[]) {
    this.build = build;
    this.model = new Model(build);
    this.#agreement = new Agreement(this.model);
    this.#story = story;
    this.stream.handTo(build.machine);
    this.#step({ type: startType, run: 'run*', version: 'v1' }, this.model.machines[0], () => {});
  }

  handTo(build: Build): void {
    this.build = build;
    this.#upToDate.clear();
    this.stream.handTo(build.machine);
  }

  /** The error with which `describe` would say that the instance waits. */
  get problem(): Error | undefined {
    try {
      return void checkContinues(this.build.machine, this.stream.instance);
    } catch (error) {
      if (isMismatch(error)) return error;
      throw error;
    }
  }

  /** Appends an operator's choice. It gets no record while another question is open. */
  match(choice: string): void {
    const message = { type: matchType, choice };
    this.#story.push(`match ${choice}`);
    try {
      this.stream.append(message, this.model.time);
    } catch (error) {
      if (!isMismatch(error)) throw error;
      this.stream.appendPlain([message], this.model.time);
    }
  }

  /** Lets the model follow the worker to its build. */
  accept(entersNewStates: boolean): void {
    this.model.deploy(this.build, entersNewStates);
    this.#agreement.checkEffects(this.stream.instance);
  }

  /** Ends a pending effect, or sends an event that one of the active states handles. */
  async takeRandomStep(random: SeededRandom, chanceOfEvent: number): Promise<void> {
    const { model } = this;
    const effects = this.stream.instance.actors
      .flatMap((actor) => actor.effects)
      .filter(({ since }) => since !== undefined);
    if (effects.length > 0 && !random.chance(chanceOfEvent)) {
      const isInherited = ({ id }: Effect): boolean =>
        model.pending.some((each) => each.id === id && each.since < model.builds.length - 1);
      const inherited = effects.filter(isInherited);
      return this.#end(random.pick(inherited.length > 0 ? inherited : effects), random.chance(0.2));
    }
    const choices = model.machines.flatMap((machine) =>
      model.activeStatesOf(machine).flatMap((state) => state.on.map((handler) => ({ machine, state, handler }))),
    );
    if (choices.length === 0) return;
    const { machine, state, handler } = random.pick(choices);
    const branch = random.pick(handler.branches);
    const message = { type: handler.event, branch: branch.uid, ...addressOf(machine) };
    this.#step(message, machine, () => model.take(machine, state, branch));
  }

  /** Has each machine recorded as this build has it, if necessary by an event that no state handles. */
  touchAll(): void {
    for (const machine of this.model.machines)
      if (!this.#upToDate.has(machine)) this.#step({ type: 'touch', ...addressOf(machine) }, machine, () => {});
  }

  /** Whether the library would take such an event. Nothing is appended. */
  canTouch(machine: Running): boolean {
    try {
      return this.stream.after({ type: 'touch', ...addressOf(machine) }, this.model.time) !== undefined;
    } catch (error) {
      if (isMismatch(error)) return false;
      throw error;
    }
  }

  /** Runs a task without storing its outcome, as a worker does that then crashes. */
  async run(pending: Pending): Promise<void> {
    const { instance } = this.stream;
    const { runs, machine } = this.build;
    const found = find(instance, pending.id!) as Found<TaskEffect> | undefined;
    if (!found) throw new Fault(`a pending ${pending.kind} is missing`, labelOf(pending));
    const task = { key: keyOf(instance, found.effect), signal: new AbortController().signal, retries: 0 };
    runs.length = 0;
    await runnerOf(new Actors(machine, instance), found, task)();
    expectSame(
      `a pending ${pending.kind} has run other code`,
      runs,
      pending.code === undefined ? [] : [{ code: pending.code, input: pending.input }],
    );
  }

  async #end(effect: Effect, fails: boolean): Promise<void> {
    const { model } = this;
    const pending = model.pending.find(({ id }) => id === effect.id);
    if (effect.kind !== 'timer') await this.run(pending!);
    const isError = fails && effect.kind === 'actor';
    const type = outcomeTypeOf(effect, isError ? 'error' : 'done');
    const message = { type, cause: causeOf(this.stream.instance, effect), ...(isError && { error: 'it has failed' }) };
    const isEffective = pending && effect.kind !== 'action' && this.build.parts.get(pending.part);
    const before = this.stream.instance;
    this.#step(message, isEffective ? pending.owner : undefined, () => {
      if (effect.kind === 'timer' && !isEffective) this.#agreement.allowRepeat(before, this.stream.instance);
      if (pending) model.end(pending, isError ? 'onError' : 'onDone');
    });
  }

  /** If the library throws, neither of the two has changed. */
  #step(message: Message, machine: Running | undefined, follow: () => void): void {
    const { model, build, stream } = this;
    this.#story.push(`send ${JSON.stringify(message)}`);
    // The start is at time 0.
    if (message.type !== startType) model.time += 7;
    // The library may take earlier steps again first, whose transitions do not count.
    stream.append(message, model.time, () => build.taken.splice(0));
    const taken = [...build.taken];
    model.taken.length = 0;
    follow();
    expectSame('an outcome has reached other transitions', taken, model.taken);
    const { instance } = stream;
    this.#agreement.checkEffects(instance);
    if (!machine || !model.machines.includes(machine)) return;
    this.#agreement.checkState(instance, machine);
    this.#upToDate.add(machine);
  }
}

const addressOf = (machine: Running): Pick<Message, '$to'> => (machine.origin ? { $to: idOf(machine) } : {});
