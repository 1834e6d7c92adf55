/** Stands in for uvu in a released test file, and ends the wait for tests that are known to hang. It can also leave tests out. */
import { setTimeout } from 'node:timers/promises';
import * as uvu from 'uvu';

/** Holds the names of those tests, as JSON. */
export const hangingVariable = 'DLOG_HANGING_TESTS';
/** Holds the names of the tests to leave out, as JSON. */
export const omittedVariable = 'DLOG_OMITTED_TESTS';
/** A hanging test must be able to pass in this time once it no longer hangs. */
const deadlineMs = 10_000;

const hanging = JSON.parse(process.env[hangingVariable] ?? '[]') as readonly string[];
const omitted = JSON.parse(process.env[omittedVariable] ?? '[]') as readonly string[];

async function deadline(): Promise<never> {
  await setTimeout(deadlineMs, undefined, { ref: false });
  // The abandoned test keeps the process alive. uvu sets the exit code after it has printed its summary.
  setInterval(() => process.exitCode && process.exit(), 100).unref();
  throw new Error('the test hangs');
}

export type * from 'uvu';

export function suite<T = uvu.Context>(title?: string, context?: T): uvu.Test<T> {
  const tests = uvu.suite(title, context);
  const add = (name: string, test: uvu.Callback<T>): void => {
    if (omitted.includes(name)) return;
    tests(name, hanging.includes(name) ? (state) => Promise.race([test(state), deadline()]) : test);
  };
  return Object.assign(add, tests);
}
