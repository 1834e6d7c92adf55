/** The JSON file that a benchmark run writes. */
import type { Measured, SystemRecord } from './book.ts';
import type { BenchOptions } from './commandLine.ts';
import type { Machine } from './machine.ts';

export interface BenchResult extends Measured {
  readonly began: string;
  readonly seconds: number;
  readonly wanted: BenchOptions;
  readonly machine: Machine;
  readonly systems: readonly SystemRecord[];
  /** Why systems were left out. */
  readonly missing: Readonly<Record<string, string>>;
}
