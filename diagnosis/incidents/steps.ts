/** Long computations that can pause between steps. Pure, so browsers run it too. */

export type Steps<Result> = Generator<void, Result, void>;

/** Runs all steps without a pause. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

/** Like `flatMap`, with one step for each item. */
export function* flatMapped<Item, Result>(
  items: readonly Item[],
  map: (item: Item, index: number) => readonly Result[],
): Steps<Result[]> {
  const results: Result[] = [];
  for (const [index, item] of items.entries()) {
    results.push(...map(item, index));
    yield;
  }
  return results;
}
