/** Adapts the sampling rate of frames about messages to the most that the nodes can report without dropping events. Pure. */

export const mostOneOf = 65_536;
/** We back off quickly, because dropped events leave holes, and recover in small, slow steps. */
const stepUp = 4;
const calmMs = 5000;
/** More events per view than this are too many to follow, and would send the page more than 60 kB/s. */
export const crowdedEvents = 40;
/** Crowding that lasts this long is not just a burst. It ends when no node has been crowded for half of this time. */
const crowdMs = 1000;
const roomyEvents = 16;

export class Sampling {
  oneOf = 1;
  #calmSinceMs: number | null = null;
  #crowd: { sinceMs: number; lastMs: number } | null = null;
  #changedAtMs = Number.NEGATIVE_INFINITY;

  /** Notes how many events a view contained and dropped. Returns true if the sampling rate has changed. */
  note({ dropped, events, oneOf }: { dropped: number; events: number; oneOf: number }, nowMs: number): boolean {
    // Ignore views that were produced before the last change took effect.
    if (oneOf !== this.oneOf || nowMs - this.#changedAtMs < 1000) return false;
    if (dropped > 0 || this.#isCrowded(events, nowMs))
      return this.#change(Math.min(mostOneOf, this.oneOf * stepUp), nowMs);
    if (events > roomyEvents || this.oneOf === 1) this.#calmSinceMs = null;
    else this.#calmSinceMs ??= nowMs;
    if (this.#calmSinceMs === null || nowMs - this.#calmSinceMs < calmMs) return false;
    return this.#change(this.oneOf / 2, nowMs);
  }

  #isCrowded(events: number, nowMs: number): boolean {
    if (this.#crowd !== null && nowMs - this.#crowd.lastMs > crowdMs / 2) this.#crowd = null;
    if (events > crowdedEvents) this.#crowd = { sinceMs: this.#crowd?.sinceMs ?? nowMs, lastMs: nowMs };
    return this.#crowd !== null && nowMs - this.#crowd.sinceMs >= crowdMs;
  }

  #change(oneOf: number, nowMs: number): boolean {
    this.#calmSinceMs = null;
    this.#crowd = null;
    if (oneOf === this.oneOf) return false;
    this.oneOf = oneOf;
    this.#changedAtMs = nowMs;
    return true;
  }
}
