/** The error of an instance that this process cannot continue with its machine. The instance does not fail, but waits for other code. */

import { asRecord } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';

const code = 'MACHINE_MISMATCH';
const maxChoices = 30;

export const mismatch = (
  reason: string,
  advice = 'bring that back, or give the new machine a new version and add the old one to `older`',
): LogError =>
  new LogError(code, `${reason}; ${advice}`, {
    outcome: 'not_done',
    hint: 'The instance waits until then, and can be cancelled.',
  });

export const isMismatch = (error: unknown): error is LogError => error instanceof LogError && error.code === code;

/** The choices that an operator has made for an instance. Each is the text `QUESTION: ANSWER`. */
export type Answers = ReadonlySet<string>;
export const noAnswers: Answers = /* @__PURE__ */ new Set();

/** Something that the record and the machine together cannot decide. */
export interface Doubt<T> {
  readonly reason: string;
  /** It names the pending work in words that are the same for all instances in this situation. */
  readonly question: string;
  readonly options: readonly (readonly [answer: string, value: T])[];
}

const choices = new WeakMap<object, readonly string[]>();
export const choicesOf = (error: unknown): readonly string[] => choices.get(asRecord(error)) ?? [];

/** Returns the option that an operator has chosen. Until then, it throws, and the instance waits. */
export function chosen<T>(answers: Answers, { reason, question, options }: Doubt<T>): T {
  const all = options.map(([answer]) => `${question}: ${answer}`);
  const option = options[all.findIndex((choice) => answers.has(choice))];
  if (option) return option[1];
  if (all.length === 0) throw mismatch(reason);
  const error = mismatch(
    reason,
    'bring the old machine back, or give `match` one of the choices that `describe` lists',
  );
  choices.set(error, all.slice(0, maxChoices));
  throw error;
}
