/** Turns a program into a machine, and notes what that machine's functions do. */
import { transformSync } from 'esbuild';
import { type AnyStateMachine, assign, enqueueActions, fromPromise, setup } from 'xstate';
import { type Code, Parts, type Program } from './program.ts';
import { Source } from './source.ts';

export interface Run {
  /** The uid of the code that has run. */
  readonly code: number;
  readonly input: unknown;
}

export class Build {
  readonly program: Program;
  readonly parts: Parts;
  readonly source: string;
  readonly machine: AnyStateMachine;
  /** The tasks that have run, and the uids of the transitions that outcomes have reached. Whoever checks them empties these. */
  readonly runs: Run[] = [];
  readonly taken: number[] = [];
  readonly #texts = new Map<number, string>();

  constructor(program: Program) {
    this.program = program;
    this.parts = new Parts(program);
    const { text } = new Source(program, this.parts);
    const whole = `return ((world) => {\n${text}\n})(arguments[0]);`;
    this.source = program.minifier === 'esbuild' ? transformSync(whole, { minify: true }).code : text;
    this.machine = new Function('world', this.source)({
      setup,
      assign,
      fromPromise,
      enqueueActions: (collect: (args: object) => void) => {
        collect({ enqueue: () => {} }); // This tags the functions inside it.
        return enqueueActions(collect);
      },
      report: (code: number, { input }: Run) => void this.runs.push({ code, input }),
      taken: (uid: number) => () => this.taken.push(uid) > 0,
      tag: (uid: number, code: unknown) => this.#texts.set(uid, `${code}`) && code,
    });
  }

  /** All that the library can know about a piece of code. For an inline machine, that is its id. */
  textOf({ uid, form, name, machine }: Code): string {
    if (form === 'named') return name;
    return machine ? (machine.root.id ?? '(machine)') : this.#texts.get(uid)!;
  }
}
