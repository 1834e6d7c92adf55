/**
 * Keeps `instanceof` right for a stored value, whose class no process can look up.
 *
 * An error is stored with its *lineage*: the name of each of its classes, and a token for that class's text. `error instanceof Declined`
 * calls the `Symbol.hasInstance` that `Declined` inherits from `Error`. So while a machine runs with such an error, we lend `Error` one
 * that compares the class with the lineage. Other classes inherit nothing of the kind, so the writer refuses to drop one that the machine
 * tests for.
 */
import { tokenOf } from '../matching/texts.ts';

export type Lineage = readonly (readonly [name: string, token: number])[];
type Class = { readonly name: string; [Symbol.hasInstance](value: unknown): boolean };

/** The machine cannot tell whether a value is an instance of a class, so the instance must not go on. */
export class LostClassError extends TypeError {
  constructor(name: string, why: string) {
    super(
      `the machine tests for \`instanceof ${name}\`, but ${why}; add the value's class to \`classes\`, or test a field`,
    );
  }
}

export const lineages = new WeakMap<object, Lineage>();

/** The class that this process has last stored under a name and a token. All classes of one factory have the same two. */
const lastStored = new Map<string, Class>();

export function lineageOf(classes: readonly Class[]): Lineage {
  for (const type of classes) lastStored.set(`${type.name} ${tokenOf(type)}`, type);
  return classes.map((type) => [type.name, tokenOf(type)]);
}

/** Whether a lineage can answer `instanceof` for this class. */
export const followsLineage = (type: Class): boolean =>
  Object.prototype.isPrototypeOf.call(Error, type) &&
  type[Symbol.hasInstance] === Error[Symbol.hasInstance] &&
  Object.isExtensible(Error);

/** A minifier gives the same short names to other classes in each build. */
const isTelling = (name: string): boolean => name.length > 3;

function hasInstance(this: Class, value: unknown): boolean {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
  const lineage = lineages.get(value as object);
  if (!lineage) return false;
  const token = tokenOf(this);
  const mayBeThis = ([name, text]: Lineage[number]): boolean =>
    name === this.name || (text === token && !(isTelling(name) && isTelling(this.name)));
  if (!lineage.some(mayBeThis)) return false;
  const isUnique = isTelling(this.name) && (lastStored.get(`${this.name} ${token}`) ?? this) === this;
  if (isUnique && lineage.some(([name, text]) => name === this.name && text === token)) return true;
  throw new LostClassError(this.name, 'the class of the stored error is in doubt');
}

const loans = new Set<Loan>();

/** Lends `Error` our `Symbol.hasInstance` while some code runs, but only if that code gets an error with a lineage. */
export class Loan {
  #isNeeded = false;
  #isRunning = false;

  need(): void {
    this.#isNeeded = true;
    if (!this.#isRunning) return;
    loans.add(this);
    Reflect.defineProperty(Error, Symbol.hasInstance, { value: hasInstance, configurable: true });
  }

  during<R>(run: () => R): R {
    this.#isRunning = true;
    if (this.#isNeeded) this.need();
    const end = (): void => {
      this.#isRunning = false;
      if (loans.delete(this) && loans.size === 0) Reflect.deleteProperty(Error, Symbol.hasInstance);
    };
    let result: R | undefined;
    try {
      result = run();
      return result;
    } finally {
      if (result instanceof Promise) result.then(end, end);
      else end();
    }
  }
}
