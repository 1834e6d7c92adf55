/**
 * An explicit-state model checker. It visits every reachable state of a model, breadth first, and checks the invariants in each.
 *
 * - The first violation found is at the lowest depth, so its steps are a shortest counterexample.
 * - The search is deterministic: the same model and bounds give the same counts.
 * - A search that hits a bound reports that. Only `exhausted` means that all states were visited.
 */
import { grown, StateReader, StateStore, StateWriter } from './stateStore.ts';

/** Receives a successor state. `words` describes the step, and is called only if the step is part of a counterexample. */
export type Take<State> = (next: State, words: () => string) => void;

export interface Model<State> {
  readonly initial: State;
  /** Calls `take` for every successor state, always in the same order. States that were already visited do no harm. */
  steps(state: State, take: Take<State>): void;
  /** Describes the invariant that this state violates, or returns undefined. */
  violation(state: State): string | undefined;
  /** Two states must have the same encoding if and only if they are equal. */
  encode(state: State, to: StateWriter): void;
  decode(from: StateReader): State;
  /** Formats a state for people, with one line per node. */
  show(state: State): readonly string[];
}

export interface Bounds {
  /** The maximum number of states to store. 4,000,000 take about half a GiB. */
  readonly states: number;
  readonly depth?: number;
}

export interface Statistics {
  readonly states: number;
  readonly transitions: number;
  /** The number of steps from the initial state to the deepest state visited. */
  readonly depth: number;
  readonly seconds: number;
  readonly bytes: number;
}

export type Outcome =
  | { readonly kind: 'exhausted' | 'bounded'; readonly statistics: Statistics }
  | {
      readonly kind: 'violated';
      readonly statistics: Statistics;
      readonly violation: string;
      readonly steps: readonly string[];
      readonly end: readonly string[];
    };

export interface Progress extends Statistics {
  /** The number of states that have been found but not yet expanded. */
  readonly waiting: number;
}
const statesPerReport = 100_000;

export function check<State>(model: Model<State>, bounds: Bounds, report?: (progress: Progress) => void): Outcome {
  return new Search(model, bounds, report).run();
}

class Search<State> {
  readonly #model: Model<State>;
  readonly #bounds: Bounds;
  readonly #report: ((progress: Progress) => void) | undefined;
  readonly #store = new StateStore();
  readonly #writer = new StateWriter();
  readonly #reader = new StateReader();
  /** For each state, the state from which it was first reached, and the ordinal of that step. Used to rebuild a path. */
  #parents = new Int32Array(1024);
  #ordinals = new Uint16Array(1024);
  readonly #startedAt = performance.now();
  #transitions = 0;
  #depth = 0;
  #reportAt = statesPerReport;
  #isFull = false;
  #found: { readonly violation: string; readonly id: number; readonly state: State } | undefined;

  constructor(model: Model<State>, bounds: Bounds, report: ((progress: Progress) => void) | undefined) {
    this.#model = model;
    this.#bounds = bounds;
    this.#report = report;
  }

  run(): Outcome {
    const store = this.#store;
    this.#meet(this.#model.initial, -1, 0);
    let levelEnd = 1;
    for (let id = 0; id < store.count && !this.#found && !this.#isFull; id++) {
      if (id === levelEnd) {
        levelEnd = store.count;
        this.#depth++;
      }
      if (this.#depth === this.#bounds.depth) {
        this.#isFull = true;
        break;
      }
      this.#expand(id);
      if (id >= this.#reportAt) {
        this.#reportAt += statesPerReport;
        this.#report?.({ ...this.#statistics(), waiting: store.count - id });
      }
    }
    const statistics = this.#statistics();
    if (!this.#found) return { kind: this.#isFull ? 'bounded' : 'exhausted', statistics };
    const { violation, id, state } = this.#found;
    return { kind: 'violated', statistics, violation, steps: this.#pathTo(id), end: this.#model.show(state) };
  }

  #expand(id: number): void {
    let ordinal = 0;
    this.#model.steps(this.#stateOf(id), (next) => {
      this.#transitions++;
      if (!this.#found && !this.#isFull) this.#meet(next, id, ordinal);
      ordinal++;
    });
  }

  #meet(state: State, parent: number, ordinal: number): void {
    this.#writer.length = 0;
    this.#model.encode(state, this.#writer);
    const id = this.#store.add(this.#writer);
    if (id === undefined) return;
    if (id === this.#parents.length) {
      this.#parents = grown(this.#parents, id * 2);
      this.#ordinals = grown(this.#ordinals, id * 2);
    }
    this.#parents[id] = parent;
    this.#ordinals[id] = ordinal;
    const violation = this.#model.violation(state);
    if (violation !== undefined) this.#found = { violation, id, state };
    else if (this.#store.count >= this.#bounds.states) this.#isFull = true;
  }

  #stateOf(id: number): State {
    this.#store.read(id, this.#reader);
    return this.#model.decode(this.#reader);
  }

  #pathTo(last: number): string[] {
    const path: string[] = [];
    for (let id = last; id > 0; id = this.#parents[id] as number) {
      let ordinal = 0;
      this.#model.steps(this.#stateOf(this.#parents[id] as number), (_, words) => {
        if (ordinal++ === this.#ordinals[id]) path.unshift(words());
      });
    }
    return path;
  }

  #statistics(): Statistics {
    return {
      states: this.#store.count,
      transitions: this.#transitions,
      depth: this.#depth,
      seconds: (performance.now() - this.#startedAt) / 1000,
      bytes: this.#store.bytes + this.#parents.byteLength + this.#ordinals.byteLength,
    };
  }
}

const thousands = (n: number): string => Math.round(n).toLocaleString('en-US');

export function formatStatistics({ states, transitions, depth, seconds, bytes }: Statistics): string {
  const speed = `${thousands(states / Math.max(seconds, 0.001))} states/s`;
  const size = `${thousands(bytes / 2 ** 20)} MiB`;
  return `${thousands(states)} states, ${thousands(transitions)} transitions, ${depth} steps deep, ${seconds.toFixed(1)} s, ${speed}, ${size}`;
}

export function describe(outcome: Outcome): string {
  const all = formatStatistics(outcome.statistics);
  if (outcome.kind !== 'violated')
    return `no violation ${outcome.kind === 'exhausted' ? 'in any reachable state' : 'up to the bound'}: ${all}`;
  const steps = outcome.steps.map((step, i) => `${String(i + 1).padStart(4)}. ${step}`);
  const end = outcome.end.map((line) => `      ${line}`);
  return [`VIOLATED: ${outcome.violation}`, ...steps, '  then:', ...end, `  ${all}`].join('\n');
}
