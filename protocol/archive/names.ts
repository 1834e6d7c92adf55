/**
 * The names of the archive's objects. Numbers have 16 digits, so a listing returns them in log order.
 *
 *   <timeline>/chunks/<first index>-<next id>-<Lamport time>   they join without gap or overlap
 *   <timeline>/deltas/<first index>-<last index>               what came since the last chunk
 *   <timeline>/bases/…                                         compacted copies of chunks (bases.ts)
 *   <timeline>/probe                                           tests whether the store refuses to overwrite
 *
 * A chunk's id and Lamport time are those at the end of the preceding batch. So two writers that continue one history choose the
 * same name, even if they continue it differently, and only one of them succeeds (R63).
 */
import type { Index, Lamport } from '../epoch.ts';

export interface ChunkName {
  readonly timeline: string;
  readonly firstIndex: Index;
  /** Its messages have this id or a higher one. */
  readonly nextId: number;
  /** Its entries are later than this. */
  readonly lamport: Lamport;
  /** The base that it is a part of. An original chunk has none. */
  readonly base?: { readonly folder: string; readonly asOf: Index | null };
}
export interface DeltaName {
  readonly timeline: string;
  readonly firstIndex: Index;
  readonly lastIndex: Index;
}

export const digits = (...numbers: readonly number[]): string => numbers.map((n) => `${n}`.padStart(16, '0')).join('-');

export const chunksOf = (timeline: string): string => `${timeline}/chunks/`;
export const deltasOf = (timeline: string): string => `${timeline}/deltas/`;
export const probeOf = (timeline: string): string => `${timeline}/probe`;

export const nameOfChunk = ({ timeline, firstIndex, nextId, lamport, base }: ChunkName): string =>
  (base?.folder ?? chunksOf(timeline)) + digits(firstIndex, nextId, lamport);
export const nameOfDelta = ({ timeline, firstIndex, lastIndex }: DeltaName): string =>
  deltasOf(timeline) + digits(firstIndex, lastIndex);

/** Both return null for other names, such as the folder markers that some tools create, or a copy in a subfolder. */
export function parseChunkName(timeline: string, name: string): ChunkName | null {
  const [, firstIndex, nextId, lamport] = /\/chunks\/(\d{16})-(\d{16})-(\d{16})$/.exec(name)?.map(Number) ?? [];
  const chunk = firstIndex && nextId && lamport !== undefined ? { timeline, firstIndex, nextId, lamport } : null;
  return chunk && nameOfChunk(chunk) === name ? chunk : null;
}
export function parseDeltaName(timeline: string, name: string): DeltaName | null {
  const [, firstIndex, lastIndex] = /\/deltas\/(\d{16})-(\d{16})$/.exec(name)?.map(Number) ?? [];
  const delta = firstIndex && lastIndex ? { timeline, firstIndex, lastIndex } : null;
  return delta && nameOfDelta(delta) === name ? delta : null;
}
