/**
 * Recognizes built-in values, also those of another realm, for which `instanceof` is false. Jest runs each test in a realm of its own,
 * while `structuredClone`, `fetch` and Node's modules return values of the main one.
 */

export const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

export const isBytes = (value: unknown): value is Uint8Array =>
  ArrayBuffer.isView(value) && tagOf(value) === 'Uint8Array';
export const isDate = (value: unknown): value is Date => tagOf(value) === 'Date';
export const isTemporal = (value: unknown): boolean => tagOf(value).startsWith('Temporal.');
export const isError = (value: unknown): value is Error => value instanceof Error || tagOf(value) === 'Error';

const ownPrototypes = /* @__PURE__ */ new Map(
  [Object, Array, Map, Set, Date].map(({ name, prototype }) => [name, prototype]),
);

/** Returns a value's prototype. For another realm's plain object, array, map, set or date, it returns that of this realm. */
export function prototypeOf(value: object): object | null {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === Array.prototype) return prototype;
  const type = prototype?.constructor;
  const own = ownPrototypes.get(type?.name);
  return own && type.prototype === prototype && `${type}`.includes('[native code]') ? own : prototype;
}
