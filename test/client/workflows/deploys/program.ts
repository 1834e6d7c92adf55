/**
 * A generated application, as data. Each part has a `uid` that no edit changes, which is how the test knows which part is which.
 * The library sees only the machine that is built from it (source.ts).
 */

export interface Part {
  readonly uid: number;
}

/** A function of the application, or a child machine. Several invocations may share one. */
export interface Code extends Part {
  /** `named` is in `setup()`. The others are inline: an arrow function, a reference to a declaration, or the result of a factory. */
  form: 'named' | 'arrow' | 'declared' | 'factory';
  name: string;
  /** How often its body has been edited. */
  revision: number;
  /** The minifier hands out its names in this order. */
  readonly rank: number;
  /** The action is wrapped in `enqueueActions`. For a named action, that is in `setup()`. */
  isEnqueued?: boolean;
  readonly machine?: Machine;
}

/** An `assign` starts no task, but it takes up a position in its list. */
export type Action = Code | (Part & { readonly form: 'assign' });

export interface Transition extends Part {
  /** It may be missing from the program, in which case the transition has no target. */
  readonly target: number | undefined;
  readonly actions: Action[];
}

/** The guarded transitions for one type of event. Only one state handles each type. */
export interface Handler extends Part {
  event: string;
  readonly branches: Transition[];
}

export interface Delay extends Part {
  name: string | undefined;
  ms: number;
  readonly transition: Transition;
}

export interface Invocation extends Part {
  id: string | undefined;
  input: string;
  readonly code: Code;
  readonly onDone: Transition;
  readonly onError: Transition;
}

export interface State extends Part {
  key: string;
  id: string | undefined;
  /** A plain state is compound if it has children, and atomic otherwise. */
  readonly type: 'plain' | 'parallel' | 'final' | 'shallow' | 'deep';
  initial: number | undefined;
  readonly children: State[];
  readonly entry: Action[];
  readonly exit: Action[];
  readonly on: Handler[];
  readonly after: Delay[];
  readonly invoke: Invocation[];
}

export interface Machine {
  readonly root: State;
  /** Named actions that are still in `setup()`, although no state uses them. */
  readonly unused: Code[];
}

export interface Program {
  readonly machine: Machine;
  minifier: 'simulated' | 'esbuild' | undefined;
  /** The names that the simulated minifier hands out. */
  alphabet: string;
  /** Functions that no machine uses. They take names away from the others. */
  readonly unrelated: Code[];
}

export const isCode = (action: Action): action is Code => action.form !== 'assign';
const isEnqueuedInline = (action: Action | undefined): boolean =>
  action !== undefined && isCode(action) && action.form !== 'named' && action.isEnqueued === true;
/** The first action of each item that XState sees. Inline functions that are enqueued one after another make one item. */
export const itemsOf = (actions: readonly Action[]): Action[] =>
  actions.filter((action, i) => !(isEnqueuedInline(action) && isEnqueuedInline(actions[i - 1])));
export const isHistory = ({ type }: State): boolean => type === 'shallow' || type === 'deep';
export const substatesOf = (state: State): State[] => state.children.filter((child) => !isHistory(child));
export const keyOf = ({ name, ms }: Delay): string => name ?? `${ms}`;

/** A state and its descendants, in document order. */
export const statesOf = (state: State): State[] => [state, ...state.children.flatMap(statesOf)];

export const transitionsOf = ({ on, after, invoke }: State): Transition[] => [
  ...on.flatMap(({ branches }) => branches),
  ...after.map(({ transition }) => transition),
  ...invoke.flatMap(({ onDone, onError }) => [onDone, onError]),
];

export const listsOf = (state: State): Action[][] => [
  state.entry,
  state.exit,
  ...transitionsOf(state).map(({ actions }) => actions),
];

/** Where a part is. For a state, `state` is the state itself. */
export interface Place<P extends Part = Part> {
  readonly part: P;
  readonly machine: Machine;
  readonly state: State;
}

/** Finds the parts of a program by their uids. It is out of date once the program is edited. */
export class Parts {
  readonly states: State[] = [];
  readonly codes = new Set<Code>();
  readonly #places = new Map<number, Place>();
  readonly #parents = new Map<number, State>();

  constructor({ machine }: Program) {
    this.#add(machine);
  }

  #add(machine: Machine): void {
    const addCode = (part: Code, state: State): void => {
      if (this.codes.has(part)) return;
      this.codes.add(part);
      this.#places.set(part.uid, { part, machine, state });
      if (part.machine) this.#add(part.machine);
    };
    for (const code of machine.unused) addCode(code, machine.root);
    for (const state of statesOf(machine.root)) {
      this.states.push(state);
      for (const child of state.children) this.#parents.set(child.uid, state);
      for (const part of [state, ...state.after, ...state.invoke]) this.#places.set(part.uid, { part, machine, state });
      for (const list of listsOf(state)) for (const action of list) if (isCode(action)) addCode(action, state);
      for (const { code } of state.invoke) addCode(code, state);
    }
  }

  placeOf<P extends Part>(uid: number | undefined): Place<P> | undefined {
    return this.#places.get(uid ?? -1) as Place<P> | undefined;
  }
  get<P extends Part>(uid: number | undefined): P | undefined {
    return this.placeOf<P>(uid)?.part;
  }
  parentOf(state: State): State | undefined {
    return this.#parents.get(state.uid);
  }
  /** The state and its ancestors, beginning with the root. */
  pathOf(state: State): State[] {
    const parent = this.parentOf(state);
    return parent ? [...this.pathOf(parent), state] : [state];
  }
}
