/** Checks that an instance agrees with the model after a step. */
import { type Actor, type Effect, find, type Instance, inProgress } from '../../../../client/workflows/instance.ts';
import type { Model, Pending, Running } from './model.ts';
import { pathOf } from './names.ts';
import { substatesOf } from './program.ts';

/** The library has done something that it must not do. `kind` is the same for all faults of a sort. */
export class Fault extends Error {
  readonly kind: string;

  constructor(kind: string, details = '') {
    super(details ? `${kind}: ${details}` : kind);
    this.kind = kind;
  }
}

export function expectSame(kind: string, actual: unknown, expected: unknown): void {
  const actualText = JSON.stringify(actual);
  const expectedText = JSON.stringify(expected);
  if (actualText !== expectedText) throw new Fault(kind, `got ${actualText}, but expected ${expectedText}`);
}

export const idOf = ({ origin }: Running): string => origin?.id ?? '';
export const labelOf = ({ kind, part, id }: Pending): string => `the ${kind} with the uid ${part} (${id ?? 'new'})`;

/** What the instance has pending for one machine, in the order in which it began. */
function pendingIn({ actors }: Instance, id: string): (Effect | (Actor & { readonly kind: 'machine' }))[] {
  const children = actors.filter(
    ({ parent, isDetached, status }) => parent === id && !isDetached && status === 'active',
  );
  const effects = actors.find((actor) => actor.id === id)?.effects ?? [];
  return [...effects, ...children.map((child) => ({ ...child, kind: 'machine' as const }))];
}

export class Agreement {
  readonly #model: Model;
  /** The ids of the timers that have lost their delays. They may stay or go, but must have no effect. */
  readonly #idleTimers = new Set<string>();

  constructor(model: Model) {
    this.#model = model;
  }

  /** An idle timer that has fired may be set again, under another id. */
  allowRepeat(before: Instance, after: Instance): void {
    const [again] = inProgress(after).filter(({ id, kind }) => kind === 'timer' && !find(before, id));
    if (again) this.#idleTimers.add(again.id);
  }

  /** Gives the model's new effects their ids. All others must still have theirs, so a task keeps its key. */
  checkEffects(instance: Instance): void {
    const model = this.#model;
    if (instance.failure) throw new Fault('the instance has failed', instance.failure.reason);
    const known = new Set<string>();
    // A child comes after its invocation, so it has its id by the time that we get to it.
    for (const owner of new Set([...model.machines, ...model.pending.map((each) => each.owner)])) {
      const actual = pendingIn(instance, idOf(owner));
      const expected = model.pending.filter((each) => each.owner === owner);
      const fresh = actual.filter(({ id }) => !this.#idleTimers.has(id) && !expected.some((each) => each.id === id));
      for (const pending of expected) {
        const kind = pending.kind === 'promise' ? 'actor' : pending.kind;
        const index = pending.id === undefined ? fresh.findIndex((each) => each.kind === kind) : -1;
        if (index >= 0) pending.id = fresh.splice(index, 1)[0]!.id;
        this.#checkOne(
          pending,
          actual.find(({ id }) => id === pending.id),
        );
        known.add(pending.id!);
      }
    }
    for (const { id, kind, name } of instance.actors.flatMap((actor) => pendingIn(instance, actor.id)))
      if (!known.has(id) && !this.#idleTimers.has(id))
        throw new Fault(`an unexpected ${kind} is pending`, `${name} (${id})`);
  }

  #checkOne(pending: Pending, actual: ReturnType<typeof pendingIn>[number] | undefined): void {
    const model = this.#model;
    if (pending.kind === 'timer' && !model.build.parts.get(pending.part)) {
      this.#idleTimers.add(pending.id!);
      model.end(pending, 'onDone');
    } else if (!actual) throw new Fault(`a pending ${pending.kind} is missing`, labelOf(pending));
    else if (actual.kind === 'timer') expectSame('a timer has another time', actual.dueAt, pending.dueAt);
  }

  checkState(instance: Instance, machine: Running): void {
    const actual = instance.actors.find(({ id }) => id === idOf(machine))?.state;
    const leaves = this.#model.activeStatesOf(machine).filter((state) => substatesOf(state).length === 0);
    const expected = leaves.map((leaf) => pathOf(this.#model.build, leaf));
    expectSame('a machine is in another state', leavesOf(actual).sort(), expected.sort());
  }
}

function leavesOf(value: Actor['state'] | undefined): string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const leaves = leavesOf(inner);
    return leaves.length > 0 ? leaves.map((leaf) => `${key}.${leaf}`) : [key];
  });
}
