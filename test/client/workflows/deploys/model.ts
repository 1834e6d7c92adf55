/**
 * What the instance should do: a small interpreter of statecharts that knows every part by its uid, so no deploy can confuse it.
 * It shares no code with the library or with XState.
 */
import type { Build } from './build.ts';
import {
  type Action,
  type Invocation,
  isCode,
  isHistory,
  type State,
  statesOf,
  substatesOf,
  type Transition,
} from './program.ts';

/** A running machine: the root, or a child. */
export interface Running {
  /** The invocation that has started it. */
  readonly origin: Pending | undefined;
  readonly root: number;
  readonly active: Set<number>;
  /** By the uid of the history state. */
  readonly memory: Map<number, Memory>;
}

/** The states that a history state remembers, and the number of the build in which it noted them. */
export interface Memory {
  readonly states: readonly number[];
  readonly since: number;
}

/** Something that has begun and not ended. */
export interface Pending {
  readonly kind: 'action' | 'timer' | 'promise' | 'machine';
  readonly owner: Running;
  /** The uid of the action, the delay or the invocation. */
  readonly part: number;
  /** The state whose exit ends it. An action has none, because it runs in any case. */
  readonly state?: number;
  /** The uid of the code that it must run. It is missing once an operator has skipped the action. */
  code?: number | undefined;
  readonly input?: string;
  readonly dueAt?: number;
  /** The number of the build that has started it. */
  readonly since: number;
  /** Its id in the instance, from which a task's key follows. It is missing until the step has been compared. */
  id?: string;
}

export class Model {
  readonly builds: Build[];
  machines: Running[] = [];
  pending: Pending[] = [];
  /** The transitions that outcomes have reached since this was last emptied. */
  readonly taken: number[] = [];
  time = 0;
  /** How often a history state has led to states that it noted in an earlier build. */
  historyReturns = 0;

  constructor(build: Build) {
    this.builds = [build];
    this.#start(build.program.machine.root, undefined);
  }

  get build(): Build {
    return this.builds.at(-1)!;
  }
  #state(uid: number): State {
    return this.build.parts.get<State>(uid)!;
  }
  activeStatesOf({ root, active }: Running): State[] {
    return statesOf(this.#state(root)).filter(({ uid }) => active.has(uid));
  }

  /**
   * Goes on with another build. States that it has added around or inside the active ones become active. They are entered only if
   * an operator has chosen that, and one of them has a task or a timer to start.
   */
  deploy(build: Build, entersNewStates: boolean): void {
    this.builds.push(build);
    for (const machine of [...this.machines]) {
      const added = addedStatesOf(machine, build);
      for (const state of added) machine.active.add(state.uid);
      if (entersNewStates && added.some(hasWork)) for (const state of added) this.#enter(machine, state);
      for (const uid of machine.memory.keys()) if (!build.parts.get(uid)) machine.memory.delete(uid);
    }
  }

  /** A timer fires, or a task ends. */
  end(pending: Pending, how: 'onDone' | 'onError'): void {
    this.#forget((each) => each === pending);
    if (pending.kind === 'action') return;
    const state = this.#state(pending.state!);
    const transition =
      state.after.find(({ uid }) => uid === pending.part)?.transition ??
      state.invoke.find(({ uid }) => uid === pending.part)?.[how];
    if (!transition) return;
    this.taken.push(transition.uid);
    this.take(pending.owner, state, transition);
  }

  take(machine: Running, source: State, { target: uid, actions }: Transition): void {
    const { parts } = this.build;
    const target = parts.get<State>(uid);
    if (!target) return this.#act(machine, actions);
    const above = parts.pathOf(target).slice(0, -1);
    const domain = parts.pathOf(source).findLast((state) => state !== source && above.includes(state))!;
    const inside = statesOf(domain).slice(1);
    const left = inside.filter((state) => machine.active.has(state.uid));
    for (const state of left) this.#remember(machine, state);
    for (const state of left.reverse()) this.#exit(machine, state);
    this.#act(machine, actions);
    const entered = completed(this.build, this.#resolved(machine, target));
    for (const state of inside) if (entered.has(state)) this.#enter(machine, state);
    if (target.type !== 'final') return;
    this.#stop(machine);
    this.end(machine.origin!, 'onDone');
  }

  #resolved({ memory }: Running, target: State): readonly number[] {
    if (!isHistory(target)) return [target.uid];
    const remembered = memory.get(target.uid);
    if (remembered && remembered.since < this.builds.length - 1) this.historyReturns++;
    return remembered?.states ?? [this.build.parts.parentOf(target)!.uid];
  }

  #remember({ active, memory }: Running, state: State): void {
    for (const { uid, type } of state.children.filter(isHistory)) {
      const candidates =
        type === 'deep' ? statesOf(state).filter(({ children }) => children.length === 0) : state.children;
      const states = candidates.map((each) => each.uid).filter((each) => active.has(each));
      memory.set(uid, { states, since: this.builds.length - 1 });
    }
  }

  #start(root: State, origin: Pending | undefined): void {
    const machine: Running = { origin, root: root.uid, active: new Set(), memory: new Map() };
    this.machines.push(machine);
    const entered = completed(this.build, [root.uid]);
    for (const state of statesOf(root)) if (entered.has(state)) this.#enter(machine, state);
  }

  #stop(machine: Running): void {
    this.machines = this.machines.filter((each) => each !== machine);
    this.#forget(({ owner, kind }) => owner === machine && kind !== 'action');
  }

  #enter(owner: Running, { uid: state, entry, after, invoke }: State): void {
    owner.active.add(state);
    this.#act(owner, entry);
    // JavaScript puts the numeric keys of an object first, in ascending order.
    const numeric = after.filter(({ name }) => !name).sort((a, b) => a.ms - b.ms);
    for (const { uid, ms } of [...numeric, ...after.filter(({ name }) => name)])
      this.#add({ kind: 'timer', owner, part: uid, state, dueAt: this.time + ms });
    for (const invocation of invoke) this.#invoke(owner, state, invocation);
  }

  #invoke(owner: Running, state: number, { uid: part, code, input }: Invocation): void {
    const pending = this.#add({
      kind: code.machine ? 'machine' : 'promise',
      owner,
      part,
      state,
      code: code.uid,
      input,
    });
    if (code.machine) this.#start(code.machine.root, pending);
  }

  #exit(machine: Running, state: State): void {
    machine.active.delete(state.uid);
    this.#act(machine, state.exit);
    const isEnded = (pending?: Pending): boolean => pending?.owner === machine && pending.state === state.uid;
    for (const child of this.machines) if (isEnded(child.origin)) this.#stop(child);
    this.#forget(isEnded);
  }

  #act(owner: Running, actions: readonly Action[]): void {
    for (const { uid } of actions.filter(isCode)) this.#add({ kind: 'action', owner, part: uid, code: uid });
  }
  #add(fields: Omit<Pending, 'since'>): Pending {
    const pending = { ...fields, since: this.builds.length - 1 };
    this.pending.push(pending);
    return pending;
  }
  #forget(isEnded: (pending: Pending) => boolean): void {
    this.pending = this.pending.filter((pending) => !isEnded(pending));
  }
}

export const hasWork = ({ after, invoke }: State): boolean => after.length + invoke.length > 0;

/** The states that must be active in this build along with those that are, in document order. */
export function addedStatesOf({ root, active }: Running, build: Build): State[] {
  const all = completed(build, [...active]);
  return statesOf(build.parts.get<State>(root)!).filter((state) => all.has(state) && !active.has(state.uid));
}

/** These states with their ancestors, and with the regions and initial states that must be active along with them. */
function completed({ parts }: Build, uids: readonly number[]): Set<State> {
  const states = new Set(uids.flatMap((uid) => parts.pathOf(parts.get<State>(uid)!)));
  // A loop over a set also visits what is added to it meanwhile.
  for (const state of states) {
    const substates = substatesOf(state);
    if (state.type === 'parallel') for (const region of substates) states.add(region);
    else if (substates.length > 0 && !substates.some((each) => states.has(each)))
      states.add(parts.get<State>(state.initial)!);
  }
  return states;
}
