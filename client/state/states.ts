/** Protects the states of replicas from changes, and compares them. Pure. */
import { isDate, isTemporal, prototypeOf } from '../runtime/realms.ts';

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

const frozenObjects = new WeakSet<object>();
const refuseChange = (): never => {
  throw new TypeError('the state of a replica is read-only; change a copy of it');
};
/** The kinds of objects that we freeze, each with the methods that would change it anyway. */
const mutators = new Map<unknown, readonly string[]>([
  [null, []],
  [Object.prototype, []],
  [Array.prototype, []],
  [Map.prototype, ['set', 'delete', 'clear']],
  [Set.prototype, ['add', 'delete', 'clear']],
  [Date.prototype, Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'))],
]);

/** Freezes a value deeply, and visits only what is new. Instances of other classes may have caches, so they are left alone. */
export function frozen<S>(value: S): S {
  const left: unknown[] = [value];
  while (left.length > 0) {
    const next = left.pop();
    const methods = isObject(next) && !frozenObjects.has(next) && mutators.get(prototypeOf(next));
    if (!methods) continue;
    for (const name of methods) Reflect.defineProperty(next, name, { value: refuseChange });
    frozenObjects.add(Object.freeze(next));
    for (const part of partsOf(next, Object.values)) if (isObject(part)) left.push(part);
  }
  return value;
}

function partsOf<T>(value: object, otherwise: (value: object) => T): T | unknown[] {
  const prototype = prototypeOf(value);
  if (value instanceof Map || prototype === Map.prototype) return [...(value as Map<unknown, unknown>)].flat();
  return value instanceof Set || prototype === Set.prototype ? [...(value as Set<unknown>)] : otherwise(value);
}

/** Says where two values first differ, or returns undefined if they are equal. A property that is undefined counts as missing. */
export function differenceOf(one: unknown, other: unknown, path = 'state'): string | undefined {
  if (one === other || Object.is(one, other)) return undefined;
  if (!isObject(one) || !isObject(other) || classOf(one) !== classOf(other))
    return `${path} changes from ${shown(one)} to ${shown(other)}`;
  const [these, those] = [one, other].map((value) =>
    isDate(value) || isTemporal(value) ? { time: JSON.stringify(value) } : partsOf(value, (same) => same),
  ) as [Record<string, unknown>, Record<string, unknown>];
  for (const key of new Set([...Object.keys(these), ...Object.keys(those)])) {
    const difference = differenceOf(these[key], those[key], `${path}.${key}`);
    if (difference) return difference;
  }
  return undefined;
}

const classOf = (value: object): { readonly name: string } => prototypeOf(value)?.constructor ?? Object;
const shown = (value: unknown): string => (isObject(value) ? classOf(value).name : String(value).slice(0, 40));

/**
 * Whether `change` modifies its argument, judged on a copy. Freezing cannot tell that for typed arrays and instances of classes,
 * nor in code that is not in strict mode.
 */
export function modifies<S>(state: S, change: (state: S) => unknown): boolean {
  const copy = (): S => Object.setPrototypeOf(structuredClone(state), Object.getPrototypeOf(state));
  try {
    const changed = copy();
    const original = copy();
    change(changed);
    return differenceOf(changed, original) !== undefined;
  } catch {
    return false; // Not every state can be copied.
  }
}
