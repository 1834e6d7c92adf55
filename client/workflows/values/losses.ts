/** Marks the members that an object has lost, so that using one throws, and so that the object is stored again with the same loss. */
import { LostClassError } from './lineage.ts';

export interface Loss {
  /** The name of the original's class, for the error message. */
  readonly class: string;
  readonly lost: readonly string[];
  /** The members were left out because they may hold credentials. */
  readonly withheld?: true;
  /** The fields are HTTP headers, which `get` and `has` look up. */
  readonly lookup?: true;
  /** The object is an error that has lost only methods and private members. */
  readonly onlyMethods?: true;
  /** The original's `toJSON()`, which is all that is left of it. */
  readonly json?: string | number;
}

const losses = new WeakMap<object, Loss>();

/** The errors that were read from the log. They stay as they are in a context, even if they hold more than we would store. */
export const recordedErrors = new WeakSet<object>();

export const lossOf = (value: unknown): Loss | undefined => losses.get(value as object);

/** By convention, these names are private. */
export const isPrivate = (key: string): boolean => /^(_|\$_)/.test(key);

export function withLoss<T extends object>(object: T, loss: Loss): T {
  if (loss.lost.length > 0) losses.set(object, loss);
  if (loss.json !== undefined) define(object, 'toJSON', () => loss.json, false);
  for (const key of loss.lost)
    Object.defineProperty(object, key, {
      configurable: true,
      get(): unknown {
        if (loss.lookup && key === 'get') return (name: string) => headerOf(object, name) ?? null;
        if (loss.lookup && key === 'has') return (name: string) => headerOf(object, name) !== undefined;
        if (recordedErrors.has(object) && isPrivate(key))
          throw new LostClassError(`a stored error has lost "${key}", which \`instanceof\` may need to tell its class`);
        throw new TypeError(
          loss.withheld
            ? `a workflow does not store "${key}" of a ${loss.class}, which may hold credentials; read it in the task, and pass on what you need`
            : `a workflow stores only the ${loss.json === undefined ? 'own data' : 'toJSON()'} of a ${loss.class}, so "${key}" is gone; pass plain data, or add the class to the option \`classes\``,
        );
      },
    });
  return object;
}

function headerOf(headers: object, name: string): unknown {
  const key = Object.getOwnPropertyNames(headers).find((each) => each.toLowerCase() === name.toLowerCase());
  return key && Reflect.get(headers, key);
}

/** Unlike an assignment, this also works for the key `__proto__`. */
export function define(object: object, key: string, value: unknown, enumerable = true): void {
  Object.defineProperty(object, key, { value, enumerable, writable: true, configurable: true });
}
