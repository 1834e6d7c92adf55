/** Finds the parts of copies (R51) that rows name. A part does not say which stream it belongs to, so that takes a sweep (R145). */
import type { Index, Lamport } from '../../protocol/epoch.ts';
import { type NameRange, rangeBelow } from '../table/streams/streamMap.ts';
import type { StreamTable } from '../table/table.ts';

export class NamedParts {
  /** A later part may belong to a copy that is still being made. */
  readonly horizon: Index;
  readonly #named: ReadonlySet<Lamport>;

  constructor(horizon: Index, named: ReadonlySet<Lamport>) {
    this.horizon = horizon;
    this.#named = named;
  }

  /** Whether no row names the part at this place, or ever will. */
  lacks({ index, at }: { readonly index: Index; readonly at: Lamport }): boolean {
    return index < this.horizon && !this.#named.has(at);
  }
}

/**
 * Yields after each page of the table, which may change meanwhile (R76). The table must be complete, and `horizon` must be committed
 * before the sweep begins.
 */
export function* sweepNamedParts(
  table: Pick<StreamTable, 'streams' | 'sizes'>,
  horizon: Index,
): Generator<void, NamedParts> {
  const named = new Set<Lamport>();
  for (let range: NameRange | null = rangeBelow(''); range;) {
    const { streams, rest } = table.streams.step(range, table.sizes.sweepRows);
    for (const { row } of streams) for (const { at } of row.copy?.parts ?? []) named.add(at);
    range = rest;
    if (rest) yield;
  }
  return new NamedParts(horizon, named);
}
