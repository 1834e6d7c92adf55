/**
 * Writes a program as JavaScript, so that its functions have real texts. The result is the body of a function of `world` (build.ts).
 *
 * Each task calls `report` with the uid of its code. `tag` returns its second argument, and notes that function's text.
 */
import {
  type Action,
  type Code,
  type Invocation,
  isCode,
  isHistory,
  keyOf,
  listsOf,
  type Machine,
  type Parts,
  type Program,
  type State,
  statesOf,
  type Transition,
} from './program.ts';

const list = (items: readonly string[]): string => `[${items.join(', ')}]`;
const fields = (items: readonly unknown[]): string => `{ ${items.filter(Boolean).join(', ')} }`;

export class Source {
  readonly #program: Program;
  readonly #parts: Parts;
  readonly #functions: Code[];
  readonly #identifiers = new Map<Code, string>();
  readonly #parameter: string;

  constructor(program: Program, parts: Parts) {
    this.#program = program;
    this.#parts = parts;
    this.#functions = [...parts.codes, ...program.unrelated]
      .filter(({ machine }) => !machine)
      .sort((a, b) => a.rank - b.rank);
    const isMinified = program.minifier === 'simulated';
    const [parameter, ...letters] = program.alphabet;
    this.#parameter = isMinified ? parameter! : 'args';
    for (const [i, code] of this.#functions.entries()) {
      const short = `${letters[i % letters.length]}${Math.floor(i / letters.length) || ''}`;
      this.#identifiers.set(code, isMinified ? short : `work${code.uid}`);
    }
  }

  get text(): string {
    const a = this.#parameter;
    const children = [...this.#parts.codes].filter(({ machine }) => machine);
    const actors = new Set(this.#parts.states.flatMap(({ invoke }) => invoke.map(({ code }) => code)));
    const promises = [...actors].filter(({ machine, form }) => !machine && form === 'declared');
    return [
      'const { setup, assign, enqueueActions, fromPromise, report, tag, taken } = world;',
      `const make = (uid) => (${a}) => report(uid, ${a});`,
      ...this.#functions.map(
        (code) =>
          `function ${this.#identifiers.get(code)}(${a}) { return report(${code.uid}, ${this.#argumentsOf(code)}); }`,
      ),
      ...this.#program.unrelated.map((code) => `tag(0, ${this.#identifiers.get(code)});`),
      ...promises.map((code) => `const actor${code.uid} = fromPromise(${this.#functionOf(code)});`),
      ...children.map((code) => `const actor${code.uid} = ${this.#machine(code.machine!)};`),
      `return ${this.#machine(this.#program.machine)};`,
    ].join('\n');
  }

  #argumentsOf({ revision }: Code): string {
    return revision > 0 ? `${this.#parameter}, ${revision}` : this.#parameter;
  }

  #functionOf(code: Code): string {
    const identifier = this.#identifiers.get(code);
    const arrow = `(${this.#parameter}) => ${identifier}(${this.#argumentsOf(code)})`;
    if (code.form === 'named') return arrow;
    return `tag(${code.uid}, ${{ arrow, declared: identifier, factory: `make(${code.uid})` }[code.form]})`;
  }

  #enqueued(codes: readonly Code[]): string {
    const calls = codes.map((code) => `enqueue(${this.#functionOf(code)});`);
    return `enqueueActions(({ enqueue }) => { ${calls.join(' ')} })`;
  }

  #logicOf(code: Code): string {
    return code.machine || code.form === 'declared' ? `actor${code.uid}` : `fromPromise(${this.#functionOf(code)})`;
  }

  #machine({ root, unused }: Machine): string {
    const states = statesOf(root);
    const named = (all: readonly Action[]): Code[] =>
      [...new Set(all)].filter(isCode).filter(({ form }) => form === 'named');
    const actions = named([...states.flatMap(listsOf).flat(), ...unused]).map(
      (code) => `${code.name}: ${code.isEnqueued ? this.#enqueued([code]) : this.#functionOf(code)}`,
    );
    const actors = named(states.flatMap(({ invoke }) => invoke.map(({ code }) => code))).map(
      (code) => `${code.name}: ${this.#logicOf(code)}`,
    );
    const delays = states.flatMap(({ after }) => after).map(({ name, ms }) => name && `${name}: ${ms}`);
    const implementations = [`actions: ${fields(actions)}`, `actors: ${fields(actors)}`, `delays: ${fields(delays)}`];
    return `setup(${fields(implementations)}).createMachine(${this.#state(root, '\n')})`;
  }

  #state(state: State, newline: string): string {
    const { id, type, initial, entry, exit, on, after, invoke, children } = state;
    const inner = `${newline}  `;
    const branch = (each: Transition): string => this.#transition(each, `({ event }) => event.branch === ${each.uid}`);
    const lines = [
      id && `id: '${id}'`,
      isHistory(state) ? `type: 'history', history: '${type}'` : type !== 'plain' && `type: '${type}'`,
      initial !== undefined && `initial: '${this.#parts.get<State>(initial)!.key}'`,
      entry.length > 0 && `entry: ${this.#actions(entry)}`,
      exit.length > 0 && `exit: ${this.#actions(exit)}`,
      on.length > 0 && `on: ${fields(on.map(({ event, branches }) => `${event}: ${list(branches.map(branch))}`))}`,
      after.length > 0 &&
        `after: ${fields(after.map((each) => `${keyOf(each)}: ${this.#transition(each.transition)}`))}`,
      invoke.length > 0 && `invoke: ${list(invoke.map((each) => this.#invocation(each)))}`,
      children.length > 0 &&
        `states: {${children.map((child) => `${inner}  ${child.key}: ${this.#state(child, `${inner}  `)},`).join('')}${inner}}`,
    ].filter(Boolean);
    return lines.length > 0 ? `{${inner}${lines.join(`,${inner}`)}${newline}}` : '{}';
  }

  #invocation({ id, input, code, onDone, onError }: Invocation): string {
    return fields([
      id && `id: '${id}'`,
      `src: ${code.form === 'named' ? `'${code.name}'` : this.#logicOf(code)}`,
      `input: () => '${input}'`,
      `onDone: ${this.#transition(onDone)}`,
      `onError: ${this.#transition(onError)}`,
    ]);
  }

  /** The default guard notes which transition an outcome has reached. Its text is always the same, so it gives the library no hint. */
  #transition({ uid, target, actions }: Transition, guard = `taken(${uid})`): string {
    const state = this.#parts.get<State>(target);
    const [root, ...path] = state ? this.#parts.pathOf(state) : [];
    return fields([
      `guard: ${guard}`,
      root && `target: '#${[root.id ?? '(machine)', ...path.map(({ key }) => key)].join('.')}', reenter: true`,
      actions.length > 0 && `actions: ${this.#actions(actions)}`,
    ]);
  }

  /** Inline functions that are enqueued one after another share their `enqueueActions`. */
  #actions(actions: readonly Action[]): string {
    const items: (string | Code[])[] = [];
    for (const action of actions) {
      const last = items.at(-1);
      if (!isCode(action)) items.push('assign({})');
      else if (action.form === 'named') items.push(`'${action.name}'`);
      else if (!action.isEnqueued) items.push(this.#functionOf(action));
      else if (Array.isArray(last)) last.push(action);
      else items.push([action]);
    }
    return list(items.map((item) => (Array.isArray(item) ? this.#enqueued(item) : item)));
  }
}
