/**
 * Draws the parts of a program at random.
 *
 * No name is used twice, and no state gets a delay of a length that it has had before. A name that the user gave decides, so a part
 * that takes over another's name is that other part by definition.
 */
import type { SeededRandom } from '../../../support/seededRandom.ts';
import {
  type Action,
  type Code,
  type Delay,
  type Handler,
  type Invocation,
  isHistory,
  type Machine,
  type Program,
  type State,
  statesOf,
  substatesOf,
  type Transition,
} from './program.ts';

const maxDepth = 2;

export class Drawing {
  readonly random: SeededRandom;
  /** Most programs have only two states, so that the search is fast, and a fault usually shows in one that is easy to read. */
  readonly #isNested: boolean;
  /** Scales the chance that a state or a transition has any parts of a kind. */
  readonly #density: number;
  readonly #usesEnqueue: boolean;
  readonly #usedDelays = new Set<string>();
  #lastUid = 0;

  constructor(random: SeededRandom) {
    this.random = random;
    this.#isNested = random.chance(0.35);
    this.#density = this.#isNested ? random.between(0.15, 0.45) : random.between(0.4, 0.8);
    this.#usesEnqueue = random.chance(0.12);
  }

  name(prefix: string): string {
    return `${prefix}${++this.#lastUid}`;
  }
  #some<T>(chance: number, max: number, draw: () => T): T[] {
    return this.random.chance(chance * this.#density) ? Array.from({ length: 1 + this.random.int(max) }, draw) : [];
  }

  program(): Program {
    const minifier = this.random.chance(0.3) ? this.minifier() : undefined;
    return { machine: this.machine(false), minifier, alphabet: 'etnrisoaculdfhpmgvybxkwz', unrelated: [] };
  }
  minifier(): Program['minifier'] {
    return this.random.chance(0.03) ? 'esbuild' : 'simulated';
  }

  machine(isChild: boolean): Machine {
    const root = this.emptyState('plain');
    root.id = this.random.chance(0.7) ? this.name('machine') : undefined;
    this.#addChildren(root, isChild ? maxDepth + 1 : 1);
    if (isChild) root.children.push(this.emptyState('final'));
    for (const child of root.children) this.furnish(child, root, isChild);
    return { root, unused: [] };
  }

  emptyState(type: State['type']): State {
    const uid = ++this.#lastUid;
    const id = this.random.chance(0.15) ? `custom${uid}` : undefined;
    const lists = { children: [], entry: [], exit: [], on: [], after: [], invoke: [] };
    return { uid, key: `s${uid}`, id, type, initial: undefined, ...lists };
  }
  history(): State {
    return this.emptyState(this.random.pick(['shallow', 'deep'] as const));
  }

  /** A state with its descendants, none of which does anything yet. */
  tree(depth: number): State {
    const hasChildren = this.#isNested && depth <= maxDepth && this.random.chance(0.6 / depth ** 2);
    const state = this.emptyState(hasChildren && this.random.chance(0.35) ? 'parallel' : 'plain');
    if (hasChildren) this.#addChildren(state, depth + 1);
    if (hasChildren && state.type === 'plain' && this.random.chance(0.8)) state.children.push(this.history());
    return state;
  }
  #addChildren(state: State, depth: number): void {
    state.children.push(this.tree(depth), this.tree(depth));
    if (state.type === 'plain') state.initial = state.children[0]!.uid;
  }

  /** Gives a state and its descendants their actions, transitions, delays and invocations. */
  furnish(state: State, parent: State, isInChild: boolean): void {
    if (isHistory(state)) return;
    state.entry.push(...this.#actions(0.6));
    if (state.type === 'final') return;
    state.exit.push(...this.#actions(0.25));
    if (parent.type === 'plain') state.on.push(this.handler(state, parent));
    state.after.push(...this.#some(0.6, 3, () => this.delay(state, parent)));
    this.#some(0.6, 2, () => state.invoke.push(this.invocation(state, parent, isInChild)));
    for (const child of state.children) this.furnish(child, state, isInChild);
  }

  code(): Code {
    const uid = ++this.#lastUid;
    const form = this.random.pick(['named', 'named', 'arrow', 'arrow', 'arrow', 'declared', 'factory'] as const);
    return { uid, form, name: `named${uid}`, revision: 0, rank: uid + this.random.between(-30, 30) };
  }
  action(): Action {
    if (this.random.chance(0.1)) return { uid: ++this.#lastUid, form: 'assign' };
    return { ...this.code(), isEnqueued: this.#usesEnqueue && this.random.chance(0.3) };
  }
  #actions(chance: number): Action[] {
    return this.#some(chance, 3, () => this.action());
  }

  /** It leads to the state itself, to a sibling, or into a sibling. A region's own transitions have no target. */
  transition(state: State, parent: State | undefined, chanceOfTarget: number): Transition {
    const uid = ++this.#lastUid;
    const actions = this.#actions(0.4);
    if (parent?.type !== 'plain' || !this.random.chance(chanceOfTarget)) return { uid, target: undefined, actions };
    const siblings = substatesOf(parent).filter((sibling) => sibling !== state);
    if (siblings.length === 0 || this.random.chance(0.1)) return { uid, target: state.uid, actions };
    const sibling = this.random.pick(siblings);
    const inside = statesOf(sibling);
    const histories = inside.filter(isHistory);
    const targets = histories.length > 0 && this.random.chance(0.8) ? histories : [sibling, sibling, ...inside];
    return { uid, target: this.random.pick(targets).uid, actions };
  }

  handler(state: State, parent: State | undefined): Handler {
    const branch = (): Transition => this.transition(state, parent, 0.85);
    return { uid: ++this.#lastUid, event: this.name('event'), branches: [branch(), ...this.#some(0.4, 2, branch)] };
  }

  delay(state: State, parent: State | undefined): Delay {
    const uid = ++this.#lastUid;
    const name = this.random.chance(0.25) ? `delay${uid}` : undefined;
    return { uid, name, ms: this.delayMs(state), transition: this.transition(state, parent, 0.4) };
  }
  /** Different states often have delays of the same length. */
  delayMs(state: State): number {
    let ms = 100 * (1 + this.random.int(6));
    while (this.#usedDelays.has(`${state.uid} ${ms}`)) ms += 100;
    this.#usedDelays.add(`${state.uid} ${ms}`);
    return ms;
  }

  invocation(state: State, parent: State | undefined, isInChild: boolean): Invocation {
    const uid = ++this.#lastUid;
    const isRepeated = state.invoke.length > 0 && this.random.chance(0.35);
    return {
      uid,
      id: this.random.chance(0.35) ? `invocation${uid}` : undefined,
      input: `input${uid}`,
      code: isRepeated ? this.random.pick(state.invoke).code : this.#actor(isInChild),
      onDone: this.transition(state, parent, 0.4),
      onError: this.transition(state, parent, 0.4),
    };
  }
  #actor(isInChild: boolean): Code {
    const code = this.code();
    if (isInChild || !this.random.chance(0.1)) return code;
    return { ...code, form: code.form === 'named' ? 'named' : 'declared', machine: this.machine(true) };
  }
}
