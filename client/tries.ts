/** What became of the tries of one call so far, and the error that it ends with if none succeeds. */
import { LogError, type Outcome } from './errors.ts';

const gravity: readonly Outcome[] = ['not_done', 'unknown', 'done'];
const graver = (one: Outcome, other: Outcome = 'not_done'): Outcome =>
  gravity.indexOf(one) > gravity.indexOf(other) ? one : other;

export class Tries {
  readonly #isWrite: boolean;
  /** The gravest of all tries: a later "not done" does not undo an earlier one. */
  #outcome: Outcome = 'not_done';
  #isUnderWay = false;
  /** Of each node its last word. */
  readonly #failures = new Map<string, LogError>();

  constructor(what: 'read' | 'write') {
    this.#isWrite = what === 'write';
  }

  /** Some try that has ended may be done, or may yet come to be. */
  get isDoubtful(): boolean {
    return this.#outcome !== 'not_done';
  }

  get areMade(): boolean {
    return this.#failures.size > 0;
  }
  begin(): void {
    this.#isUnderWay = true;
  }
  note(url: string, error: LogError): void {
    this.#isUnderWay = false;
    this.#failures.delete(url);
    this.#failures.set(url, error);
    this.#outcome = graver(this.#outcome, error.outcome);
  }

  /** That the time is over. */
  get late(): LogError {
    const failures = [...this.#failures];
    const [, last] = failures.at(-1) ?? [];
    if (last === undefined) return this.#ended('TIMEOUT', 'no node answered in time');
    const reasons = failures.map(([url, { message }]) => `${url}: ${message}`).join('; ');
    return this.#ended(last.code, `the time is over. ${reasons}`, last);
  }
  aborted(reason: unknown): LogError {
    return this.#ended('ABORTED', 'the call was aborted', { cause: reason });
  }
  /** With what became of the whole, not of the last try alone. */
  refused(error: LogError): LogError {
    return this.#ended(error.code, error.message, error);
  }

  #ended(code: string, message: string, { hint, firstId, cause }: Partial<LogError> = {}): LogError {
    const outcome = graver(this.#outcome, this.#isUnderWay ? 'unknown' : undefined);
    return new LogError(code, message, { outcome: this.#isWrite ? outcome : undefined, hint, firstId, cause });
  }
}
