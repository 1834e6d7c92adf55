/**
 * Lets several copies of the library work together in one process. An application has several if it loads the package both as an ES
 * module and as CommonJS, or if each of its bundles contains one, as in Next.js. The copies find each other through global symbols.
 */
import { asRecord } from '../protocol/unknown.ts';

/** It must equal the version in package.json. A bundle cannot read that file. */
export const release: string = '0.14.0';

/** Makes `instanceof` accept the instances of every copy's class of this name. A subclass still accepts only its own instances. */
export function shareClass(type: abstract new (...args: never) => object, name: string): void {
  const mark = Symbol.for(`distributed-log.${name}`);
  Object.defineProperty(type.prototype, mark, {});
  Object.defineProperty(type, Symbol.hasInstance, {
    configurable: true,
    value(this: unknown, value: unknown): boolean {
      return this === type ? mark in asRecord(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}

/** Called when a client has started workers for these groups. `done` settles when they have stopped. */
export type WorkerListener = (groups: readonly string[], done: Promise<unknown>) => void;

/** The test kit puts a listener on `globalThis` under this key, for the workers that other clients start at its node. */
export const workerListenerKey = (url: string): symbol => Symbol.for(`distributed-log.workers ${url}`);

/** A session has what its calls need under this key, for the parts of the library that are built on top of it. */
export const sourceKey: unique symbol = /* @__PURE__ */ Symbol.for('distributed-log.source');

/** A source consists of the library's internal parts, so only a copy of the same release can use it. */
export function sourceOf<Source>(session: object): Source {
  const found = asRecord(session)[sourceKey] as { readonly release: string; readonly source: Source } | undefined;
  if (found?.release === release) return found.source;
  const advice = 'Run `npm ls distributed-log`, and install the same version everywhere';
  if (found)
    throw new TypeError(
      `this client is from distributed-log ${found.release}, but was passed to ${release}. ${advice}`,
    );
  throw new TypeError(
    `this needs a client or a session from distributed-log ${release}. If it is from an older one: ${advice}`,
  );
}
