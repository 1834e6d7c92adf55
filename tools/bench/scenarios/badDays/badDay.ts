/**
 * A bad day is something that goes wrong for a queue, and the figures that say what it cost.
 *
 * To add one, write a BadDay in a file of its own, and name it in index.ts. Its rows then appear in the results.
 * One that loads the machine would disturb the others, and belongs in scale/.
 */
import type { Row } from '../../engine/book.ts';
import type { Scene } from './scene.ts';
import type { Sizes } from './sizes.ts';

/** A time whose end had not come when the scenario gave up is only a lower bound. */
export type Finding = number | { readonly atLeast: number };

/** The note that is saved with such a figure. */
export const lowerBoundNote = 'at least';

export const timeOf = (value: number, hasEnded: boolean): Finding => (hasEnded ? value : { atLeast: value });

export interface BadDay<Id extends string = string> {
  /** It is part of the names of its queues and the ids of its rows. */
  readonly id: string;
  readonly words: string;
  readonly rows: Readonly<Record<Id, Pick<Row, 'words' | 'unit'>>>;
  /** How many jobs the queue holds when `run` begins. */
  jobs(sizes: Sizes): number;
  /** It must end within a bounded time, however badly the system does. */
  run(scene: Scene): Promise<Record<Id, Finding>>;
}
