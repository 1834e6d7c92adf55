/** Lets a test do less in `npm test` than in CI, and less in CI than in the soak. */
import { type Depth, depthVariable } from '../../scripts/test/tiers.ts';

const depth = (process.env[depthVariable] ?? 'quick') as Depth;

export const byDepth = <T>(choices: Readonly<Record<Depth, T>>): T => choices[depth];

/** True except in a plain `npm test`. */
export const isFull = depth !== 'quick';

/** True in the soak, and with `--full`. */
export const isSoak = depth === 'full';

/** All cases, or in a quick run the first and the last of four or more, and otherwise only the first. */
export const someOf = <Case>(cases: readonly Case[]): readonly Case[] =>
  isFull ? cases : cases.filter((_, i) => i === 0 || (i === cases.length - 1 && i >= 3));

/** All cases in the soak, and otherwise the first and the last, such as the oldest and the newest release. */
export const endsOf = <Case>(cases: readonly Case[]): readonly Case[] =>
  isSoak ? cases : cases.filter((_, i) => i === 0 || i === cases.length - 1);

/** Seeds from 1 to `count` in the soak, and otherwise only the first. */
export const seeds = (count: number): readonly number[] => Array.from({ length: isSoak ? count : 1 }, (_, i) => i + 1);

type Register<Args extends unknown[]> = (...args: Args) => void;

/** Leaves one test of a quick file to CI: `slow(Suite)('name', () => …)`. */
export const slow = <Args extends unknown[]>(register: Register<Args>): Register<Args> =>
  isFull ? register : () => undefined;

/** Leaves one test to the soak, which runs every test file: `heavy(Suite)('name', () => …)`. */
export const heavy = <Args extends unknown[]>(register: Register<Args>): Register<Args> =>
  isSoak ? register : () => undefined;

/** Wraps a suite of costly, similar scenarios, so that only the soak runs all of them. CI runs the first, and every `nth` after it. */
export function sampled<Suite extends Register<never[]>>(suite: Suite, nth: number): Suite {
  let count = 0;
  const register = (...args: never[]): void => {
    if (isSoak || count++ % nth === 0) suite(...args);
  };
  return Object.assign(register, suite);
}
