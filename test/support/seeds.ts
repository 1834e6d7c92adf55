/** For tests that repeat over many seeds or moments. A full run uses all cases, and a quick run uses a third of them. */
import { fullVariable } from '../../scripts/test/run.ts';

const isFull = process.env[fullVariable] === '1';

/**
 * A quick run takes the first of the first three cases, the second of the next three, and so on. If two or three kinds of case
 * alternate in the list, each kind is still covered.
 */
export const someOf = <Case>(cases: readonly Case[]): readonly Case[] =>
  isFull ? cases : cases.filter((_, i) => i % 3 === Math.floor(i / 3) % 3);

/** Seeds from 1 to `count`, thinned out in a quick run. */
export const seeds = (count: number): readonly number[] => someOf(Array.from({ length: count }, (_, i) => i + 1));
