/**
 * Lends a global `require` to the module that is imported next.
 *
 * `ws` is CommonJS and requires Node's built-in modules. In an ESM bundle, esbuild passes those calls on to a global `require`,
 * and throws "Dynamic require of …" if there is none. Imports are evaluated in order and without a pause, so only that one
 * module sees the loan.
 */
import { createRequire } from 'node:module';

const isLent = !('require' in globalThis);
if (isLent) Object.assign(globalThis, { require: createRequire(process.execPath) });

export function takeBackRequire(): void {
  if (isLent) Reflect.deleteProperty(globalThis, 'require');
}
