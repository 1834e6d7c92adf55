/** What is wrong with a value of a request, and where that value is. Pure. */
import { type ErrorCode, HttpError } from '../errors.ts';

const maxShownLength = 60;

/** Fields throw this. It is no `Error`, because a stack trace would cost more than the parsing. */
export class Fault {
  /** Completes a sentence that begins with the value's name, such as "must be true or false". */
  readonly #problem: string;
  /** A short piece of the value. Only the client gets it, because queries and bodies may be private. */
  readonly #given: string | undefined;
  /** The names and indices that lead to the value, outermost first. */
  readonly #path: (string | number)[] = [];
  #code: ErrorCode | undefined;

  constructor(problem: string, given?: string) {
    this.#problem = problem;
    this.#given = given;
  }

  within(place: string | number): this {
    this.#path.unshift(place);
    return this;
  }

  /** The innermost field that has a code decides. */
  withCode(code: ErrorCode): this {
    this.#code ??= code;
    return this;
  }

  /** `whole` names the value that was parsed, such as "the body". */
  toHttpError(whole: string): HttpError {
    const steps = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${shortened(step)}`));
    const subject = steps.length === 0 ? whole : JSON.stringify(steps.join('').replace(/^\./, ''));
    const error = new HttpError(this.#code ?? 'PARAMETER_INVALID', `${subject} ${this.#problem}`);
    return this.#given === undefined ? error : error.quoting(this.#given);
  }
}

/** The fault of an object that has a field which is not declared. */
export class UnknownField extends Fault {}

const shortened = (text: string): string =>
  text.length > maxShownLength ? `${text.slice(0, maxShownLength).replace(/\p{Cs}$/u, '')}…` : text;

/** Names the type of valid JSON, as in "a list". */
export function jsonTypeOf(json: string): string {
  if (json[0] === '{') return 'an object';
  if (json[0] === '[') return 'a list';
  if (json[0] === '"') return 'a string';
  return /^[tfn]/.test(json) ? json : 'a number';
}

/** The fault of a value that a scalar field does not accept. It repeats no list or object, which may hold private data. */
export const mismatch = (accepted: string, json: string): Fault =>
  new Fault(`must be ${accepted}`, json[0] === '{' || json[0] === '[' ? jsonTypeOf(json) : shortened(json));
