/**
 * The argument parser of every command and npm script. Parsing continues after an error, so that all errors are reported
 * together. The methods that read a value return undefined if the option is absent or invalid.
 */

import { parseArgs } from 'node:util';
import { writeVisibly } from '../../server/logging/visible.ts';

export interface Accepted {
  /** Options without a value. */
  readonly flags: readonly string[];
  readonly values: readonly string[];
  /** The allowed number of positional arguments. Default: none. */
  readonly files?: readonly [min: number, max: number];
  /** Allows repeated options (the last one counts), values that are empty or start with one dash, and integers such as 1e6. */
  readonly lenient?: boolean;
}

export interface Range {
  readonly min: number;
  readonly max?: number;
}

export class Arguments {
  readonly files: string[] = [];
  readonly faults: string[] = [];
  readonly #given = new Map<string, string[]>();
  readonly #lenient: boolean;

  constructor(args: readonly string[], accepted: Accepted) {
    const { flags, values, files: [filesMin, filesMax] = [0, 0], lenient = false } = accepted;
    this.#lenient = lenient;
    const known = new Set([...flags, ...values]);
    const options = Object.fromEntries([
      ...flags.map((name) => [name, { type: 'boolean' as const, ...(name === 'help' && { short: 'h' }) }]),
      ...values.map((name) => [name, { type: 'string' as const }]),
    ]);
    const { tokens } = parseArgs({ args: [...args], options, strict: false, allowPositionals: true, tokens: true });
    for (const token of tokens) {
      if (token.kind === 'positional') this.files.push(token.value);
      if (token.kind !== 'option') continue;
      const { name, rawName, value, inlineValue } = token;
      const isNextOption = !inlineValue && (lenient ? /^--/ : /^-./).test(value ?? '');
      if (!known.has(name))
        this.faults.push(`${rawName}: unknown option; accepted: ${[...known].map((one) => `--${one}`).join(', ')}`);
      else if (flags.includes(name) && value !== undefined) this.faults.push(`${rawName}: takes no value`);
      else if (values.includes(name) && (value === undefined || isNextOption || (value === '' && !lenient)))
        this.faults.push(`${rawName}: needs a value`);
      else if (this.has(name) && !lenient) this.faults.push(`${rawName}: given twice`);
      else this.#given.set(name, [...this.all(name), value ?? '']);
    }
    const { length } = this.files;
    if (filesMax === 0) for (const word of this.files) this.faults.push(`${word}: unexpected argument`);
    else if (length > filesMax) this.faults.push(`${this.files[filesMax]}: only one file is accepted`);
    if (length < filesMin) this.faults.push('FILE: (nothing given)');
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }
  /** Every value of a repeated option. */
  all(name: string): readonly string[] {
    return this.#given.get(name) ?? [];
  }
  text(name: string): string | undefined {
    return this.all(name).at(-1);
  }
  /** Reports an invalid value, and says what is accepted instead. */
  refuse(name: string, accepted: string, value = this.text(name)): undefined {
    this.faults.push(`--${name}: ${value || 'needs a value'}; accepted: ${accepted}`);
  }
  /** Without a pattern, any value that is not blank is accepted. */
  matching(name: string, accepted: string, pattern: Pick<RegExp, 'test'> = /\S/): string | undefined {
    // The constructor reports a missing value, but does not know what the option accepts.
    const missing = this.faults.indexOf(`--${name}: needs a value`);
    if (missing >= 0) this.faults[missing] += `; accepted: ${accepted}`;
    const text = this.text(name);
    return text === undefined || pattern.test(text) ? text : this.refuse(name, accepted);
  }
  oneOf<T extends string>(name: string, choices: readonly T[]): T | undefined {
    const text = this.matching(name, choices.join(', '), { test: (text) => choices.some((one) => one === text) });
    return choices.find((one) => one === text);
  }
  /** Reads a comma-separated list of choices. */
  someOf<T extends string>(name: string, choices: readonly T[]): readonly T[] | undefined {
    const accepted = `any of ${choices.join(', ')}`;
    const chosen = (word: string) =>
      choices.find((one) => one === word.trim()) ?? this.refuse(name, accepted, word) ?? [];
    return this.matching(name, accepted, /^/)?.split(',').flatMap(chosen);
  }
  number(name: string, accepted: string, isValid: (value: number) => boolean): number | undefined {
    const text = this.matching(name, accepted, { test: (text) => text.trim() !== '' && isValid(Number(text)) });
    return text === undefined ? undefined : Number(text);
  }
  integer(name: string, { min, max = Number.MAX_SAFE_INTEGER }: Range = { min: 0 }): number | undefined {
    const accepted = max === Number.MAX_SAFE_INTEGER ? `integer ${min} or greater` : `integer ${min}..${max}`;
    const isWellFormed = this.#lenient || /^\d{1,16}$/.test(this.text(name) ?? '');
    return this.number(name, accepted, (n) => isWellFormed && Number.isInteger(n) && n >= min && n <= max);
  }
  /** Reports an error if both options are given. */
  exclude(one: string, other: string): void {
    if (this.has(one) && this.has(other)) this.faults.push(`--${one} and --${other} cannot be used together`);
  }
}

export type Parsed<T> = { readonly ok: T } | { readonly faults: readonly string[] } | { readonly help: true };

/** Parses the arguments of an npm script. These are lenient, and --help or -h wins over any error. */
export function parse<T>(args: readonly string[], accepted: Accepted, read: (given: Arguments) => T): Parsed<T> {
  const given = new Arguments(args, { ...accepted, flags: [...accepted.flags, 'help'], lenient: true });
  if (given.has('help') || args.includes('--help')) return { help: true };
  const ok = read(given);
  return given.faults.length > 0 ? { faults: given.faults } : { ok };
}

/** Prints the errors, and returns the exit code for invalid arguments. */
export function reportFaults(
  command: string,
  faults: readonly string[],
  stderr: NodeJS.WritableStream = process.stderr,
): number {
  const help = `${command}${command.startsWith('npm ') ? ' --' : ''} --help`;
  writeVisibly(stderr, `${command}:\n  ${faults.join('\n  ')}\nSee ${help}.\n`);
  return 2;
}

/** Returns the parsed options. Exits the process if they are invalid, or after printing the help. */
export function optionsOrExit<T>(command: string, parsed: Parsed<T>, help: string): T {
  if ('ok' in parsed) return parsed.ok;
  if ('faults' in parsed) process.exit(reportFaults(command, parsed.faults));
  process.stdout.write(`${help.trimEnd()}\n`);
  process.exit(0);
}
