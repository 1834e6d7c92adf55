/**
 * A *guard* checks parsed JSON that another node or an earlier run has written, and gives its type. Like the layouts of binary
 * formats (layouts.ts), it declares each member once.
 */

export type Guard<T> = (value: unknown) => value is T;
export type Guarded<G> = G extends Guard<infer T> ? T : never;

export const number = (value: unknown): value is number => Number.isFinite(value);
export const whole = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
export const bool = (value: unknown): value is boolean => typeof value === 'boolean';
export const text = (value: unknown): value is string => typeof value === 'string';

export function oneOf<const Word extends string>(...words: readonly Word[]): Guard<Word> {
  return (value): value is Word => words.includes(value as Word);
}

export function anyOf<All extends readonly Guard<unknown>[]>(...guards: All): Guard<Guarded<All[number]>> {
  return (value): value is Guarded<All[number]> => guards.some((is) => is(value));
}

export function orNull<T>(is: Guard<T>): Guard<T | null> {
  return (value): value is T | null => value === null || is(value);
}

/** A member that may be missing. */
export function maybe<T>(is: Guard<T>): Guard<T | undefined> {
  return (value): value is T | undefined => value === undefined || is(value);
}

export function list<T>(is: Guard<T>, maxLength = Infinity): Guard<readonly T[]> {
  return (value): value is readonly T[] => Array.isArray(value) && value.length <= maxLength && value.every(is);
}

export function pair<A, B>(isFirst: Guard<A>, isSecond: Guard<B>): Guard<readonly [A, B]> {
  return (value): value is readonly [A, B] =>
    Array.isArray(value) && value.length === 2 && isFirst(value[0]) && isSecond(value[1]);
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** An object whose names are data. */
export function dictionary<T>(is: Guard<T>, maxSize: number): Guard<Readonly<Record<string, T>>> {
  return (value): value is Record<string, T> => isObject(value) && list(is, maxSize)(Object.values(value));
}

type IfOptional<G, Then, Else> = undefined extends Guarded<G> ? Then : Else;
type Members<M> = { readonly [Name in keyof M as IfOptional<M[Name], never, Name>]: Guarded<M[Name]> } & {
  readonly [Name in keyof M as IfOptional<M[Name], Name, never>]?: Exclude<Guarded<M[Name]>, undefined>;
};

/** Further members are allowed, because a newer release may add some. */
export function record<M extends Readonly<Record<string, Guard<unknown>>>>(members: M): Guard<Members<M>> {
  const entries = Object.entries(members);
  return (value): value is Members<M> => isObject(value) && entries.every(([name, is]) => is(value[name]));
}
