/** Computes how long a caption is shown, and which stretches of the video make up the loop. Pure. */

/** A typical reading speed. The viewer also needs a moment (`lookMs`) to look up and back down. */
const charactersPerSecond = 18;
const lookMs = 1_000;

export const readingMs = (text: string): number => Math.round(lookMs + (1_000 * text.length) / charactersPerSecond);

/** How long to show a caption. It is at least `leastMs`, which leaves time to watch the dashboards. */
export const holdMs = (text: string, leastMs: number, speed: number): number =>
  Math.round(Math.max(readingMs(text), leastMs) / speed);

export interface Stretch {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The key moments of the demo, on the same clock as the frames' timestamps. */
export interface Marks {
  readonly killed: number;
  readonly recovered: number;
  readonly reviving: number;
  readonly back: number;
}

const beforeMs = 1_500;
const afterMs = 4_000;
const waitingMs = 1_500;

/** The loop shows the leader dying and a successor taking over, then the old leader returning. It skips a slow restart. */
export const loopOf = ({ killed, recovered, reviving, back }: Marks): readonly Stretch[] =>
  joined([
    { fromMs: killed - beforeMs, toMs: recovered + afterMs },
    { fromMs: reviving, toMs: reviving + waitingMs },
    { fromMs: back - waitingMs, toMs: back + afterMs },
  ]);

/** Sorts the stretches, and merges those that touch or overlap. */
export function joined(stretches: readonly Stretch[]): readonly Stretch[] {
  const done: Stretch[] = [];
  for (const stretch of [...stretches].sort((a, b) => a.fromMs - b.fromMs)) {
    const last = done.at(-1);
    if (last && stretch.fromMs <= last.toMs) {
      done[done.length - 1] = { fromMs: last.fromMs, toMs: Math.max(last.toMs, stretch.toMs) };
    } else done.push(stretch);
  }
  return done;
}
