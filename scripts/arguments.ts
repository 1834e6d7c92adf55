/** Parses the arguments of a command. Parsing continues after an error, so that all errors are reported together. */
import { parseArgs } from 'node:util';

export interface Accepted {
  /** Options without a value. */
  readonly flags: readonly string[];
  readonly values: readonly string[];
  /** The allowed number of positional arguments. Default: none. */
  readonly files?: readonly [min: number, max: number];
}

export interface Range {
  readonly min: number;
  readonly max: number;
}

export class Arguments {
  readonly files: string[] = [];
  readonly faults: string[] = [];
  readonly #given = new Map<string, string>();

  constructor(args: readonly string[], { flags, values, files: [filesMin, filesMax] = [0, 0] }: Accepted) {
    const known = new Set([...flags, ...values]);
    const options = Object.fromEntries([
      ...flags.map((name) => [name, { type: 'boolean' as const }]),
      ...values.map((name) => [name, { type: 'string' as const }]),
    ]);
    const { tokens } = parseArgs({ args: [...args], options, strict: false, allowPositionals: true, tokens: true });
    for (const token of tokens) {
      if (token.kind === 'positional') this.files.push(token.value);
      if (token.kind !== 'option') continue;
      const { name, rawName, value, inlineValue } = token;
      if (!known.has(name))
        this.faults.push(`${rawName}: unknown option; accepted: ${[...known].map((one) => `--${one}`).join(', ')}`);
      else if (flags.includes(name) && value !== undefined) this.faults.push(`${rawName}: takes no value`);
      else if (values.includes(name) && (value === undefined || value === '' || (!inlineValue && /^-./.test(value))))
        this.faults.push(`${rawName}: (nothing given)`);
      else if (this.#given.has(name)) this.faults.push(`${rawName}: given twice`);
      else this.#given.set(name, value ?? '');
    }
    const { length } = this.files;
    if (length > filesMax)
      this.faults.push(
        `${this.files[filesMax]}: ${filesMax === 0 ? 'unexpected argument' : 'only one file is accepted'}`,
      );
    if (length < filesMin) this.faults.push('FILE: (nothing given)');
  }

  has(name: string): boolean {
    return this.#given.has(name);
  }
  text(name: string): string | undefined {
    return this.#given.get(name);
  }
  integer(name: string, { min, max }: Range = { min: 0, max: Number.MAX_SAFE_INTEGER }): number | undefined {
    const text = this.#given.get(name);
    if (text === undefined) return undefined;
    const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    const accepted = max === Number.MAX_SAFE_INTEGER ? `${min} or greater` : `${min}..${max}`;
    this.faults.push(`--${name}: ${text}; accepted: integer ${accepted}`);
    return undefined;
  }
  /** Reports an error if both options are given. */
  exclude(one: string, other: string): void {
    if (this.has(one) && this.has(other)) this.faults.push(`--${one} and --${other} cannot be used together`);
  }
}
