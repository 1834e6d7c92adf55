/**
 * Finds an item of a recorded list in the deployed machine's list. Both are lists of tokens, which stand for the items' texts. Pure.
 *
 * Each function returns the item's new index, or undefined if the two lists do not prove one.
 */

type Tokens = readonly number[];

const equals = new WeakMap<readonly unknown[], readonly unknown[]>();

/** Whether a recorded list is unchanged. All items of a list ask this, so it is compared only once. */
export function isUnchanged(before: readonly unknown[] | undefined, now: readonly unknown[] | undefined): boolean {
  if (before === now) return true;
  if (!Array.isArray(before) || before.length !== now?.length) return false;
  if (equals.get(before) === now) return true;
  const isEqual = `${before}` === `${now}`;
  if (isEqual) equals.set(before, now);
  return isEqual;
}

/** The items with each key, in their order. */
export function groupedBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group) group.push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/** By its position, unless some text has moved. If the item's own text is unchanged, only a move of that text speaks against it. */
export function byPosition(before: Tokens, now: Tokens, index: number): number | undefined {
  if (before.length !== now.length) return undefined;
  const left = new Set(before.filter((token, i) => token !== now[i]));
  const moved = now.filter((token, i) => token !== before[i] && left.has(token));
  const isContradicted = before[index] === now[index] ? moved.includes(now[index] as number) : moved.length > 0;
  return isContradicted ? undefined : index;
}

/** By the order of the texts, if items were only inserted or only removed, and every way to do that puts the item in the same place. */
export function byOrder(before: Tokens, now: Tokens, index: number): number | undefined {
  const isLonger = now.length >= before.length;
  const [short, long] = isLonger ? [before, now] : [now, before];
  const earliest = placesIn(short, long);
  const latest = placesIn(short.toReversed(), long.toReversed())
    ?.map((place) => long.length - 1 - place)
    .reverse();
  if (!earliest || !latest) return undefined;
  const inShort = isLonger ? index : earliest.indexOf(index);
  if (inShort < 0 || earliest[inShort] !== latest[inShort]) return undefined;
  return isLonger ? earliest[inShort] : inShort;
}

/** The earliest places at which `long` has all items of `short`, in their order. */
function placesIn(short: Tokens, long: Tokens): number[] | undefined {
  const places: number[] = [];
  for (const token of short) {
    const place = long.indexOf(token, (places.at(-1) ?? -1) + 1);
    if (place < 0) return undefined;
    places.push(place);
  }
  return places;
}

/** By its token, if that occurs once in each list. */
export function bySoleToken(before: Tokens, now: Tokens, index: number): number | undefined {
  const token = before[index] as number;
  const isSole = (tokens: Tokens): boolean => tokens.filter((each) => each === token).length === 1;
  return isSole(before) && isSole(now) ? now.indexOf(token) : undefined;
}

/** For tokens that are all different. The unchanged ones match, and then one remaining old token matches one remaining new one. */
export function byElimination(before: Tokens, now: Tokens, index: number): number | undefined {
  const added = now.filter((token) => !before.includes(token));
  const isOneToOne = added.length === 1 && before.length === now.length;
  return bySoleToken(before, now, index) ?? (isOneToOne ? now.indexOf(added[0] as number) : undefined);
}

/** For items whose tokens come mostly from names, so that one which occurs once in each list is the same item. */
export function byName(before: Tokens, now: Tokens, index: number): number | undefined {
  return bySoleToken(before, now, index) ?? byPosition(before, now, index) ?? byOrder(before, now, index);
}
