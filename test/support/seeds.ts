/** Lets a test do less in a quick run. A full run, and a run of files that were selected by name, leave nothing out. */
import type { Callback, Context } from 'uvu';
import { fullVariable } from '../../scripts/test/run.ts';

export const isFull = process.env[fullVariable] === '1';

/** All cases, or in a quick run the first and the last of four or more, and otherwise only the first. */
export const someOf = <Case>(cases: readonly Case[]): readonly Case[] =>
  isFull ? cases : cases.filter((_, i) => i === 0 || (i === cases.length - 1 && i >= 3));

/** Seeds from 1 to `count`. A quick run takes only the first. */
export const seeds = (count: number): readonly number[] => Array.from({ length: isFull ? count : 1 }, (_, i) => i + 1);

type Register = (name: string, test: Callback<Context>) => void;

/** Puts one test of a quick file in the slow tier: `slow(Suite)('name', () => …)`. */
export const slow = (register: Register): Register => (isFull ? register : () => undefined);
