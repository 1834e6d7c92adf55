/**
 * Binary search. Returns the position of the first element for which `isBefore` is false, or the list's length if there is none.
 * The list must be ordered so that `isBefore` is true for a prefix, and false for the rest. Elements before `from` are ignored.
 *
 * Lookups that run for each job or message keep a loop of their own, as in `database/table/packed/`. Among 1,024 elements, a
 * callback makes the search 13 % slower in a list of objects, and twice as slow in a typed array.
 */
export function partitionPoint<T>(list: readonly T[], isBefore: (element: T) => boolean, from = 0): number {
  let low = from;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(list[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
