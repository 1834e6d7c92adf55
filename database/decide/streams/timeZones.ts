/** The offsets of time zones from UTC, and the moments at which they change. All are in milliseconds. Pure. */

/** Returns what must be added to a time to get the zone's wall time. */
export type OffsetAt = (time: number) => number;

/** Names can be spelled in many ways, so clients could grow the cache without this bound. */
const maxCachedZones = 1_000;
const zones = new Map<string, OffsetAt>();

/** Throws if the zone is unknown. */
export function offsetsIn(timeZone: string): OffsetAt {
  const known = zones.get(timeZone);
  if (known) return known;
  const { format } = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  const offsetAt: OffsetAt = (time) => {
    const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT(\D)(\d+):(\d+)(?::(\d+))?/.exec(format(time)) ?? [];
    return (sign === '+' ? 1_000 : -1_000) * (3_600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  };
  if (zones.size === maxCachedZones) zones.clear();
  zones.set(timeZone, offsetAt);
  return offsetAt;
}

/** The first whole second with the offset of `to`. The offset must change exactly once between the two times. */
export function changeBetween(offsetAt: OffsetAt, from: number, to: number): number {
  const offset = offsetAt(to);
  let before = Math.floor(from / 1_000);
  let after = Math.floor(to / 1_000);
  while (after - before > 1) {
    const middle = Math.floor((before + after) / 2);
    if (offsetAt(middle * 1_000) === offset) after = middle;
    else before = middle;
  }
  return after * 1_000;
}
