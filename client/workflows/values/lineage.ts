/**
 * Keeps `instanceof` and `constructor` right for a stored value, whose class no process can look up.
 *
 * An error is stored with its *lineage*: the name of each of its classes, and a token for that class's text. `error instanceof Declined`
 * calls the `Symbol.hasInstance` that `Declined` inherits from `Error`. So while a machine runs with such an error, we lend `Error` one
 * that compares the class with the lineage, and `DOMException` too. Other classes inherit nothing of the kind, so the writer refuses to
 * drop one that the machine tests for.
 */
import { tokenOf } from '../matching/texts.ts';

export type Lineage = readonly (readonly [name: string, token: number])[];
type Class = { readonly name: string; [Symbol.hasInstance](value: unknown): boolean };

/** The machine cannot tell whether a value is an instance of a class, so the instance must not go on. */
export class LostClassError extends TypeError {
  constructor(problem: string) {
    super(`${problem}; test a field such as \`name\`, or add the value's class to \`classes\``);
  }
}

export const lineages = new WeakMap<object, Lineage>();

/** The class that this process has last stored under a name and a token. All classes of one factory have the same two. */
const lastStored = new Map<string, Class>();

export function lineageOf(classes: readonly Class[]): Lineage {
  for (const type of classes) lastStored.set(`${type.name} ${tokenOf(type)}`, type);
  return classes.map((type) => [type.name, tokenOf(type)]);
}

/** The classes from which those of errors inherit their static members. */
const roots = (): Class[] => [Error, globalThis.DOMException].filter(Boolean);

/** Whether a lineage can answer `instanceof` for this class. */
export const followsLineage = (type: Class): boolean =>
  roots().some(
    (root) =>
      (root === type || Object.prototype.isPrototypeOf.call(root, type)) &&
      type[Symbol.hasInstance] === root[Symbol.hasInstance] &&
      Object.isExtensible(root),
  );

/**
 * Whether a person chose this name for a class that is written like `type`. A minifier gives the same short names to other classes in each
 * build. It gets to three letters only in a large bundle, and leaves no space before a brace.
 */
const isTelling = (name: string, type: Class): boolean =>
  name.length > 3 || (/^[A-Z]\w\w$/.test(name) && /^[^{]*\s\{/.test(`${type}`));

function hasInstance(this: Class, value: unknown): boolean {
  if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
  const lineage = lineages.get(value as object);
  if (!lineage) return false;
  // The text of this class changes with the runtime.
  if (this === globalThis.DOMException) return lineage.some(([name]) => name === this.name);
  const token = tokenOf(this);
  const hasTellingName = isTelling(this.name, this);
  const mayBeThis = ([name, text]: Lineage[number]): boolean =>
    name === this.name || (text === token && !(hasTellingName && isTelling(name, this)));
  if (!lineage.some(mayBeThis)) return false;
  const isUnique = hasTellingName && (lastStored.get(`${this.name} ${token}`) ?? this) === this;
  if (isUnique && lineage.some(([name, text]) => name === this.name && text === token)) return true;
  const test = this.name ? `\`instanceof ${this.name}\`` : 'a class without a name';
  throw new LostClassError(`the machine tests for ${test}, but the class of the stored error is in doubt`);
}

/** Gives a restored error its lineage. Its `constructor` has only the name of the original, so it throws in a machine that needs more. */
export function setLineage(error: Error, lineage: Lineage, usesConstructors = false): void {
  lineages.set(error, lineage);
  const name = lineage[0]?.[0];
  const base = error.constructor as ErrorConstructor;
  let namesake: Class | undefined;
  function get(): Class {
    if (usesConstructors)
      throw new LostClassError('the machine uses the `constructor` of a stored error, which has kept only its name');
    namesake ??= Object.defineProperty(class extends base {}, 'name', { value: name });
    return namesake;
  }
  Object.defineProperty(error, 'constructor', { get, configurable: true });
}

const loans = new Set<Loan>();

/** Lends the roots our `Symbol.hasInstance` while some code runs, but only if that code gets an error with a lineage. */
export class Loan {
  #isNeeded = false;
  #isRunning = false;

  need(): void {
    this.#isNeeded = true;
    if (!this.#isRunning) return;
    loans.add(this);
    for (const root of roots())
      Reflect.defineProperty(root, Symbol.hasInstance, { value: hasInstance, configurable: true });
  }

  during<R>(run: () => R): R {
    this.#isRunning = true;
    if (this.#isNeeded) this.need();
    const end = (): void => {
      this.#isRunning = false;
      if (loans.delete(this) && loans.size === 0)
        for (const root of roots()) Reflect.deleteProperty(root, Symbol.hasInstance);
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
