/** The state of the link for every ordered pair of nodes, as the first node measures it. Pure. */
import type { NodeId } from '../../protocol/epoch.ts';
import { isHeard, type Member } from '../cluster.ts';

export type Cell =
  | { readonly kind: 'self' }
  /** The measuring node is unreachable, or has no measurement yet. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'cut'; readonly error: string | null }
  | { readonly kind: 'up'; readonly rttMs: number; readonly lag: number | null; readonly error: string | null };

export interface Pair {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly cell: Cell;
}

export function cellOf(from: Member, to: NodeId): Cell {
  if (from.node === to) return { kind: 'self' };
  const link = isHeard(from) ? from.view?.links.find(({ peer }) => peer === to) : undefined;
  if (link === undefined) return { kind: 'unknown' };
  if (!link.up) return { kind: 'cut', error: link.error };
  return link.rttMs === null
    ? { kind: 'unknown' }
    : { kind: 'up', rttMs: link.rttMs, lag: link.lag, error: link.error };
}

export const pairsOf = (members: readonly Member[]): readonly Pair[] =>
  members.flatMap((from) => members.map((to) => ({ from: from.node, to: to.node, cell: cellOf(from, to.node) })));

export interface Edge {
  readonly a: NodeId;
  readonly b: NodeId;
  readonly kind: 'up' | 'cut' | 'unknown';
  /** The mean of both nodes' measurements. */
  readonly rttMs: number | null;
  readonly lag: number | null;
}
/** Merges both directions into one edge, which is cut if either node says so. */
export function edgesOf(members: readonly Member[]): readonly Edge[] {
  return members.flatMap((a, i) =>
    members.slice(i + 1).map((b): Edge => {
      const cells = [cellOf(a, b.node), cellOf(b, a.node)];
      const up = cells.flatMap((cell) => (cell.kind === 'up' ? [cell] : []));
      const base = { a: a.node, b: b.node };
      if (cells.some(({ kind }) => kind === 'cut')) return { ...base, kind: 'cut', rttMs: null, lag: null };
      if (up.length === 0) return { ...base, kind: 'unknown', rttMs: null, lag: null };
      const rttMs = up.reduce((sum, cell) => sum + cell.rttMs, 0) / up.length;
      return { ...base, kind: 'up', rttMs, lag: up.find(({ lag }) => lag !== null)?.lag ?? null };
    }),
  );
}

/** The heat map's level for a round-trip time, from 0 (the same room) to 4 (another continent). */
export const warmthOf = (rttMs: number): number => [1, 5, 25, 100].filter((bound) => rttMs >= bound).length;
