/**
 * Finds the committed batches that a batch stands for. Each node compacts at its own time, so only the originals are the same
 * everywhere, and every check of logs, disks and archives is made on those.
 */
import type { Index } from '../../../protocol/epoch.ts';
import type { Committed } from '../invariants.ts';

/** The position of the first batch that begins at or after this index. */
export function placeOf(log: readonly { readonly baseIndex: Index }[], index: Index): number {
  let low = 0;
  let high = log.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((log[middle] as { baseIndex: Index }).baseIndex < index) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const isCompacted = ({ type }: Pick<Committed, 'type'>): boolean => type === 'compacted';

/**
 * The batches of `log` that a compacted batch replaces, or why it cannot replace any (R131, R133). A batch of another type stands
 * for itself.
 */
export function originalsOf(log: readonly Committed[], batch: Committed): readonly Committed[] | string {
  if (!isCompacted(batch)) return [batch];
  const from = placeOf(log, batch.baseIndex);
  const originals = log.slice(from, placeOf(log, batch.endIndex + 1));
  const first = originals[0];
  const last = originals.at(-1);
  if (first?.baseIndex !== batch.baseIndex) return 'no committed batch begins where it does';
  if (last?.endIndex !== batch.endIndex) return 'no committed batch ends where it does';
  if (originals.some(({ type }) => type !== 'streams')) return 'it covers entries that are not stream writes';
  if (originals.some(({ epoch }) => epoch !== batch.epoch)) return 'it changes the epoch of an entry';
  if (batch.firstId !== first.firstId || batch.nextId !== last.nextId) return 'it changes the ids of messages';
  // The rest of a batch that was split no longer knows the first time of its originals, only that it follows those before.
  const isInOrder = batch.baseLamport > (log[from - 1]?.endLamport ?? 0) && batch.baseLamport <= batch.endLamport;
  return isInOrder && batch.endLamport === last.endLamport ? originals : 'it changes the order of Lamport times';
}

/** The checksums of the originals of these batches. A compacted batch that has none keeps its own, which matches no original. */
export const originalSumsOf = (log: readonly Committed[], batches: readonly Committed[]): number[] =>
  batches.flatMap((batch) => {
    const originals = originalsOf(log, batch);
    return typeof originals === 'string' ? batch.crc : originals.map(({ crc }) => crc);
  });
