/** When messages were deleted or truncated. Their bytes stay in the log until its start has passed those writes (R78). */

import type { Lamport } from '../../protocol/epoch.ts';
import { struct, type ValueOf, varint } from '../../protocol/formats/layouts.ts';

/** Some erasures that were close in time: the wall time of the first, and the Lamport times of the first and the last. */
export const erasuresLayout = struct({ time: varint, from: varint, to: varint });
export type Erasures = ValueOf<typeof erasuresLayout>;

const spanMs = 3_600_000;
const maxSpans = 1_000;

export function withErasure(spans: readonly Erasures[], at: Lamport, time: number): readonly Erasures[] {
  const last = spans.at(-1);
  if (last && time < last.time + spanMs) return spans.with(-1, { time: last.time, from: last.from, to: at });
  const all = [...spans, { time, from: at, to: at }];
  if (all.length <= maxSpans) return all;
  // Joining two spans makes the later one look older. This picks the pair for which that is the smallest share of its age.
  const errors = spans.slice(1).map((span, i) => (span.time - (spans[i] as Erasures).time) / (time - span.time));
  const i = errors.indexOf(Math.min(...errors));
  return all.toSpliced(i, 2, { ...(all[i] as Erasures), to: (all[i + 1] as Erasures).to });
}

/** The oldest erasures whose bytes a log that begins at `start` may still hold. */
export const oldestErasuresFrom = (spans: readonly Erasures[], start: Lamport): Erasures | undefined =>
  spans.find(({ to }) => to >= start);

/** For this age limit, how often a segment or a chunk of the archive is closed before it is full. */
export const closingSeconds = (keepSeconds: number): number => Math.min(Math.max(keepSeconds / 16, 10), 4 * 3600);

/**
 * Whether a trim from `start` to `next` helps to remove erasures that are older than `keepMs`. The start must also pass the ends of
 * the segments and the chunk that hold them. The leader does not know all of those, so it goes on for another period.
 */
export const erasesOverdue = (
  spans: readonly Erasures[],
  start: Lamport,
  next: Lamport,
  now: number,
  keepMs: number,
): boolean =>
  spans.some(
    ({ time, from, to }) => from < next && now >= time + keepMs && (to >= start || now < time + spanMs + 2 * keepMs),
  );
