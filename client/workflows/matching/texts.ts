/** Recognises functions by their text, as far as a minifier allows. Pure. */
import type { AnyStateMachine } from 'xstate';
import { asRecord, hasIdentity } from '../../../protocol/unknown.ts';
import { hashOf } from '../../streams/calls.ts';

/** A string, or a name that a minifier may have chosen. Three small letters are more often a word, such as `pay`. */
const stringOrShortName = /(["'])(?:\\.|(?!\1)[^\\\n])*\1|(?<![\w$]|[^.]\.)(?![a-z]{3})[A-Za-z_$][\w$]{0,2}(?![\w$])/g;

/** A function's text, a promise actor's function, or a machine's id. */
export const textOf = (code: unknown): string =>
  typeof code === 'function' ? `${code}` : `${asRecord(code).id ?? asRecord(code).config}`;

/** The text without its short names. Those shift whenever a bundle changes, so `a(x)` may be what `b(y)` was. */
export const plainTextOf = (code: unknown): string =>
  textOf(code).replace(stringOrShortName, (match, quote) => (quote ? match : '_'));

const tokens = new WeakMap<object, number>();

/** A positive number that stands for the code. Two builds of one function have the same, but different functions may too. */
export function tokenOf(code: object): number {
  const token = tokens.get(code) ?? 1 + hashOf(plainTextOf(code));
  tokens.set(code, token);
  return token;
}

/** Whether the same text in another build would be the same function. It need not be if it calls something with a short name. */
export const isDistinctive = (code: unknown): boolean =>
  !/(?<![\w$.])(?!(?:if|for)\b)[A-Za-z_$][\w$]{0,2}\(/.test(textOf(code));

const machineParts = new WeakMap<AnyStateMachine, readonly unknown[]>();

/** All functions in a machine and in its child machines, including those that XState's own actions and guards hold. */
export const functionsIn = (machine: AnyStateMachine): unknown[] =>
  partsOf(machine).filter((part) => typeof part === 'function');

/** The same without the functions of promise actors, which mostly handle values of their own. */
export function decidingFunctionsIn(machine: AnyStateMachine): unknown[] {
  const ofPromises = new Set(partsOf(machine).map((part) => asRecord(part).config));
  return functionsIn(machine).filter((code) => !ofPromises.has(code));
}

function partsOf(machine: AnyStateMachine): readonly unknown[] {
  const known = machineParts.get(machine);
  if (known) return known;
  const seen = new Set<unknown>([machine]);
  for (const value of seen) {
    const { root, config, implementations } = asRecord(value);
    const parts =
      root && implementations
        ? [{ ...asRecord(config), context: textless(asRecord(config).context) }, implementations]
        : value;
    for (const part of Object.values(parts as object)) if (hasIdentity(part)) seen.add(part);
  }
  const found = [...seen];
  machineParts.set(machine, found);
  return found;
}

/** An initial context that is not a function holds the application's data, which may be large. */
const textless = (context: unknown): unknown => (typeof context === 'function' ? context : undefined);
