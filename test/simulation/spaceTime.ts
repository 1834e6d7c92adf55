/**
 * Draws the last events of a run as a space-time diagram. Time runs downwards, each node has a column, and cluster-wide events
 * span all columns. Events are kept only on request, and keeping them does not change the run.
 */
import type { NodeId } from '../../protocol/epoch.ts';

interface TraceLine {
  readonly at: number;
  readonly node: NodeId | null;
  readonly words: string;
}

const columnWidth = 26;
const timeWidth = 10;

export class EventTrace {
  readonly #limit: number;
  #told: TraceLine[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  get isWanted(): boolean {
    return this.#limit > 0;
  }

  tell(at: number, node: NodeId | null, words: string): void {
    if (this.#limit === 0) return;
    this.#told.push({ at, node, words });
    if (this.#told.length > 2 * this.#limit) this.#told = this.#told.slice(-this.#limit);
  }

  lines(voters: readonly NodeId[]): readonly string[] {
    const head =
      `${'ms'.padStart(timeWidth)}  ${voters.map((id) => `node ${id}`.padEnd(columnWidth)).join('')}`.trimEnd();
    return [head, ...this.#told.slice(-this.#limit).map((told) => line(told, voters))];
  }
}

function line({ at, node, words }: TraceLine, voters: readonly NodeId[]): string {
  const time = at.toFixed(1).padStart(timeWidth);
  if (node === null) return `${time}  *** ${words}`;
  const column = voters.indexOf(node);
  const before = voters
    .slice(0, column)
    .map(() => '|'.padEnd(columnWidth))
    .join('');
  // A long text overflows into the following columns. A short one leaves their timelines visible.
  const own = words.length < columnWidth ? words.padEnd(columnWidth) : words;
  const after =
    words.length < columnWidth
      ? voters
          .slice(column + 1)
          .map(() => '|'.padEnd(columnWidth))
          .join('')
      : '';
  return `${time}  ${before}${own}${after}`.trimEnd();
}
