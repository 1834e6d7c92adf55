/** Decides what a bounded list keeps when it overflows. Pure. The dashboard's lists use the same rules. */

/** The last `max` items of the two lists concatenated. */
export function newest<T>(max: number, before: readonly T[], more: readonly T[]): readonly T[] {
  const all = before.length === 0 ? more : [...before, ...more];
  return all.length > max ? all.slice(-max) : all;
}

/**
 * Keeps `max` items in their original order, preferring rare items to frequent ones, and newer to older. `room` places are
 * reserved for frequent items, however many rare ones there are.
 */
export function rareFirst<T>(max: number, room: number, all: readonly T[], isRare: (one: T) => boolean): readonly T[] {
  if (all.length <= max) return all;
  const rare = all.filter(isRare).length;
  const frequent = all.length - rare;
  let rareToGo = Math.max(0, rare - max + Math.min(frequent, Math.floor(room)));
  let frequentToGo = all.length - max - rareToGo;
  return all.filter((one) => (isRare(one) ? rareToGo-- : frequentToGo--) <= 0);
}

export const isViolation = ({ violation }: { readonly violation: boolean }): boolean => violation;
