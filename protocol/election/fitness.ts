/**
 * Decides whether a node is fit to lead (R100). Fitness only orders the candidates, and never decides what is committed. Pure.
 *
 *   fit --a symptom, or repeated failures--> sick --they are over--> recovering --it has cooled down--> fit
 *
 * A disk is slow if the median of its writes in the last 5 s exceeds both 100 ms and five times that of the other voters. It hangs
 * if a read or write has waited for 2 s or, if its finished writes were slow, for five times the pace (R110).
 *
 * Nothing is known about the disk of an idle node, and a node without peers believes its own clock.
 */

export const symptomCauses = ['clock', 'slowDisk', 'hungDisk'] as const;
export const causes = [...symptomCauses, 'unsteady'] as const;
export type Cause = (typeof causes)[number];

/** What a node can find out about itself. */
export interface Symptom {
  readonly cause: (typeof symptomCauses)[number];
  /** How far its clock is ahead (or behind, if negative), how long its writes take, or how long a read or write has been waiting. */
  readonly ms: number;
  /** How long the other voters' writes take. It is 0 for a clock, and if they have not written lately. */
  readonly othersMs: number;
}

/** How often a node has failed lately, and its last failure. A symptom counts once it is over. */
export interface Lapse {
  readonly count: number;
  readonly cause: Cause;
  readonly agoMs: number;
}

export type Fitness =
  | { readonly state: 'fit' }
  | ({ readonly state: 'sick' } & Symptom)
  /** It keeps crashing, pausing or dropping out. */
  | { readonly state: 'sick'; readonly cause: 'unsteady'; readonly failures: number; readonly agoMs: number }
  /** It is well again, and may lead after `restMs`. */
  | { readonly state: 'recovering'; readonly cause: Cause; readonly restMs: number };

export const fit: Fitness = { state: 'fit' };

export interface WriteTimes {
  /** The median of this node's recent writes, or null if there were too few. */
  readonly medianMs: number | null;
  /** How long its last write took, or 0 if that was long ago. */
  readonly lastMs: number;
  /** How long it has been waiting for a write to finish. */
  readonly waitingMs: number;
}

export interface Signs extends WriteTimes {
  /** How far this node's clock is ahead of the agreed time, and how far it may be off. Null if no time is agreed. */
  readonly clock: { readonly aheadMs: number; readonly toleranceMs: number } | null;
  /** How long its oldest unfinished read has been waiting. */
  readonly readingMs: number;
  readonly othersWriteMs: readonly number[];
  /** How long a majority of the voters takes for a write (R110). */
  readonly paceMs: number;
}

const slowFromMs = 100;
export const hungFromMs = 2000;
const timesOthers = 5;
const firstCooldownMs = 30_000;
export const maxCooldownMs = 3_600_000;

/** A symptom that the node already has ends only at half its threshold, so that it does not come and go. */
export function symptomIn(signs: Signs, had: Symptom | null): Symptom | null {
  const { clock, medianMs: writeMs, othersWriteMs } = signs;
  const exceeds = (ms: number, limitMs: number, cause: Cause): boolean =>
    ms > (had?.cause === cause ? limitMs / 2 : limitMs);
  const othersMs = [...othersWriteMs].sort((a, b) => a - b)[othersWriteMs.length >> 1];
  const waitingMs = Math.max(signs.waitingMs, signs.readingMs);
  // Disks that hang together set a slow pace too. So it excuses only a disk that has finished a write at that pace.
  const usualMs = Math.min(signs.paceMs, Math.max(signs.lastMs, writeMs ?? 0));
  if (waitingMs > Math.max(hungFromMs, timesOthers * usualMs))
    return { cause: 'hungDisk', ms: waitingMs, othersMs: othersMs ?? 0 };
  if (clock && exceeds(Math.abs(clock.aheadMs), clock.toleranceMs, 'clock'))
    return { cause: 'clock', ms: clock.aheadMs, othersMs: 0 };
  if (writeMs === null || othersMs === undefined) return null;
  const isSlow = exceeds(writeMs, Math.max(slowFromMs, timesOthers * othersMs), 'slowDisk');
  return isSlow ? { cause: 'slowDisk', ms: writeMs, othersMs } : null;
}

/** One failure costs no cooldown. The second costs half a minute, or less if `stableMs` is short, and each further one doubles that. */
export const cooldownMsAfter = (failures: number, stableMs: number): number =>
  failures < 2
    ? 0
    : Math.min(maxCooldownMs, Math.min(firstCooldownMs, 15 * stableMs) * 2 ** Math.min(failures - 2, 30));

/** The one verdict that the election, the clients and all tools use. */
export function fitnessOf(symptom: Symptom | null, lapse: Lapse | null, stableMs: number): Fitness {
  if (symptom) return { state: 'sick', ...symptom };
  if (!lapse) return fit;
  const { count, cause, agoMs } = lapse;
  const restMs = cooldownMsAfter(count, stableMs) - agoMs;
  if (restMs <= 0) return fit;
  const isFailing = cause === 'unsteady' && agoMs < cooldownMsAfter(2, stableMs);
  return isFailing ? { state: 'sick', cause, failures: count, agoMs } : { state: 'recovering', cause, restMs };
}

const grades = { fit: 2, recovering: 1, sick: 0 } as const;
export const isFitter = (a: Fitness, b: Fitness): boolean => grades[a.state] > grades[b.state];
