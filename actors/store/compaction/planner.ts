/**
 * Chooses the run of files that a node rewrites next (R143, R149).
 *
 * - A rewrite must free at least as much as it writes. So a file that cannot shrink is left alone, and all rewrites together write
 *   no more than the log has.
 * - The emptiest run goes first.
 * - A run takes in a neighbour only if that is at most twice as large as what the run keeps. A byte that is merged thus lands in a
 *   file that is half as large again, so it is merged only a logarithmic number of times.
 */

export interface Candidate {
  /** Its size on disk. */
  readonly bytes: number;
  /** An estimate of what a rewrite would keep. */
  readonly liveBytes: number;
  /** False while it should wait, for example because its messages are still being deleted. */
  readonly isReady: boolean;
  /** Whether a run may begin and end at this file. It may not where a truncation crosses the boundary. */
  readonly mayBegin: boolean;
  readonly mayEnd: boolean;
}

export interface PlanLimits {
  /** What a file costs besides its contents. */
  readonly fileOverheadBytes: number;
  /** The largest file that a rewrite may write, and the largest that it makes by merging. */
  readonly maxBytes: number;
  readonly maxMergedBytes: number;
}

export interface RunSize {
  readonly files: number;
  readonly bytes: number;
  readonly liveBytes: number;
}
/** `from` is the position of the run's first file among the candidates. */
export interface Run extends RunSize {
  readonly from: number;
}
interface Piece extends Run {
  readonly isReady: boolean;
}

/** This bounds the time that one rewrite takes to delete its old files. */
const maxMergedFiles = 64;

const freedBy = ({ files, bytes, liveBytes }: RunSize, fileOverheadBytes: number): number =>
  bytes - liveBytes + (files - 1) * fileOverheadBytes;

export const isWorthRewriting = (run: RunSize, fileOverheadBytes: number): boolean =>
  freedBy(run, fileOverheadBytes) >= Math.max(run.liveBytes, fileOverheadBytes);

/** `files` are consecutive, and all before the horizon. Returns null if no rewrite is worth its cost. */
export function planRewrite(files: readonly Candidate[], limits: PlanLimits): Run | null {
  const pieces = splitIntoPieces(files);
  let best: Run | null = null;
  for (const [i, piece] of pieces.entries()) {
    if (!piece.isReady || piece.liveBytes > limits.maxBytes) continue;
    const run = addNeighbours(pieces, i, limits);
    if (!isWorthRewriting(run, limits.fileOverheadBytes)) continue;
    if (!best || run.liveBytes / run.bytes < best.liveBytes / best.bytes) best = run;
  }
  return best;
}

/** A piece is the shortest run that may be rewritten by itself. It is usually one file. */
function splitIntoPieces(files: readonly Candidate[]): Piece[] {
  const pieces: Piece[] = [];
  let open: Piece | null = null;
  for (const [from, { bytes, liveBytes, isReady, mayBegin, mayEnd }] of files.entries()) {
    const file: Piece = { from, files: 1, bytes, liveBytes, isReady };
    if (open) open = join(open, file);
    else if (mayBegin) open = file;
    if (!open || !mayEnd) continue;
    pieces.push(open);
    open = null;
  }
  return pieces;
}

const join = (a: Piece, b: Piece): Piece => ({
  from: Math.min(a.from, b.from),
  files: a.files + b.files,
  bytes: a.bytes + b.bytes,
  liveBytes: a.liveBytes + b.liveBytes,
  isReady: a.isReady && b.isReady,
});

function addNeighbours(pieces: readonly Piece[], at: number, limits: PlanLimits): Run {
  let run = pieces[at] as Piece;
  for (const step of [-1, 1]) {
    for (let i = at + step; ; i += step) {
      const neighbour = pieces[i];
      if (!neighbour || !mayMerge(run, neighbour, limits)) break;
      run = join(run, neighbour);
    }
  }
  return run;
}

function mayMerge(run: Piece, neighbour: Piece, { fileOverheadBytes, maxBytes, maxMergedBytes }: PlanLimits): boolean {
  const merged = join(run, neighbour);
  const isAdjacent = merged.from + merged.files === Math.max(run.from + run.files, neighbour.from + neighbour.files);
  const isSmall = neighbour.bytes <= Math.max(2 * run.liveBytes, fileOverheadBytes);
  const fits = merged.files <= maxMergedFiles && merged.liveBytes <= Math.min(maxBytes, maxMergedBytes);
  // The sizes are estimates, and a merge must not spoil a rewrite that would have paid by itself.
  const paysSafely = freedBy(merged, fileOverheadBytes) >= 1.5 * merged.liveBytes;
  return neighbour.isReady && isAdjacent && isSmall && fits && paysSafely;
}
