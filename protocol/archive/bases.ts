/**
 * A *base* is a copy of a run of chunks, as the leader has compacted them on its disk (R152). Its parts are chunks too.
 *
 *   <timeline>/bases/<number>-<first index>-<last index>/<the name of a chunk>   a part
 *                                                       /sealed-<asOf>           all parts have been written
 *                                                       /used                    it has replaced that run
 */
import type { Index } from '../epoch.ts';
import { type ChunkName, digits, nameOfChunk } from './names.ts';

export interface Base {
  /** The prefix of its objects. */
  readonly folder: string;
  readonly number: number;
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  readonly parts: ChunkName[];
  /** The highest `asOf` of its batches, or null until it is sealed. It cannot restore an earlier point. */
  asOf: Index | null;
  isUsed: boolean;
}

export const basesOf = (timeline: string): string => `${timeline}/bases/`;
export const sealOf = ({ folder, asOf }: Base): string => `${folder}sealed-${digits(asOf ?? 0)}`;
export const useMarkOf = ({ folder }: Base): string => `${folder}used`;

export function emptyBase(timeline: string, number: number, firstIndex: Index, lastIndex: Index): Base {
  const folder = `${basesOf(timeline)}${digits(number, firstIndex, lastIndex)}/`;
  return { folder, number, firstIndex, lastIndex, parts: [], asOf: null, isUsed: false };
}

/** Returns the bases in a listing, oldest first. It ignores other names. */
export function parseBases(timeline: string, names: readonly string[]): Base[] {
  const bases = new Map<string, Base>();
  for (const name of names) {
    const [, number, first, last] = /\/bases\/(\d{16})-(\d{16})-(\d{16})\//.exec(name)?.map(Number) ?? [];
    if (!number || !first || !last) continue;
    const empty = emptyBase(timeline, number, first, last);
    const base = bases.getOrInsert(empty.folder, empty);
    const [firstIndex = 0, nextId = 0, lamport = 0] =
      name
        .slice(base.folder.length)
        .match(/\d{16}/g)
        ?.map(Number) ?? [];
    const part = { timeline, firstIndex, nextId, lamport, base };
    if (name === nameOfChunk(part)) base.parts.push(part);
    else if (name === sealOf({ ...base, asOf: firstIndex })) base.asOf = firstIndex;
    // The seal is listed first. A mark without one has arrived after its base was given up.
    else if (name === useMarkOf(base)) base.isUsed = base.asOf !== null;
  }
  return [...bases.values()];
}

/** The chunks that hold a timeline's history: the original ones, except where a base has replaced them. */
export function withBases(originals: readonly ChunkName[], bases: readonly Base[]): readonly ChunkName[] {
  let chunks = originals;
  for (const base of bases.filter(({ isUsed }) => isUsed)) {
    const earlier = chunks.filter(({ firstIndex }) => firstIndex < base.firstIndex);
    const later = chunks.filter(({ firstIndex }) => firstIndex > base.lastIndex);
    chunks = earlier.concat(base.parts, later);
  }
  return chunks;
}
