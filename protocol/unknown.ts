/** Reads values whose type is unknown, such as parsed JSON and whatever was thrown. Every layer may import this module. */

/**
 * Makes the properties of any value readable. Each one is `unknown`, so the caller has to check it before it can use it.
 * `null` and `undefined` give an empty object, and any other primitive gives its wrapper, so the operator `in` is safe too.
 */
export function asRecord(value: unknown): Readonly<Record<PropertyKey, unknown>> {
  // biome-ignore lint/plugin: The return type turns this one `any` into `unknown` members.
  return Object(value);
}

/** Whether the value is an object or a function, and so has an identity. */
export function hasIdentity(value: unknown): value is object {
  return typeof value === 'function' || (typeof value === 'object' && value !== null);
}

/** Returns the `code` of a thrown value, or an empty string if it has none that is a string. */
export function errorCode(thrown: unknown): string {
  const { code } = asRecord(thrown);
  return typeof code === 'string' ? code : '';
}

/** `Number.isInteger`, which also tells the compiler that the value is a number. */
export function isInteger(value: unknown): value is number {
  return Number.isInteger(value);
}
