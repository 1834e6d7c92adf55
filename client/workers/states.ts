/** Checks the state changes of claims, leases and runs. A violation is a bug in this library. */

/** For each state, those that may follow it. */
export type Transitions<State extends string> = Readonly<Record<State, readonly State[]>>;

export function invariant(holds: boolean, violation: string): asserts holds {
  if (!holds) throw new Error(`this is a bug in distributed-log: ${violation}`);
}

/** Returns the new state. */
export function moved<State extends string>(transitions: Transitions<State>, from: State, to: State): State {
  if (!transitions[from].includes(to)) invariant(false, `a worker went from the state "${from}" to "${to}"`);
  return to;
}
