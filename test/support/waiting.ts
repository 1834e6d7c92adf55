/** Helpers for tests that wait in real time, either for a duration or for a condition. */

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Blocks this whole process, as if it were starved of CPU time. */
export function blockEventLoop(ms: number): void {
  for (const end = performance.now() + ms; performance.now() < end;);
}

/** Polls until `look` returns something other than undefined. After `withinMs`, throws an error that names `what`. */
export async function until<T>(
  what: string,
  look: () => T | undefined | Promise<T | undefined>,
  withinMs = 30_000,
  everyMs = 25,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const found = await look();
    if (found !== undefined) return found;
    if (performance.now() > deadline) throw new Error(`waited ${withinMs} ms for ${what}`);
    await pause(everyMs);
  }
}

/** Like `until`, for a boolean condition. */
export const untilTrue = async (
  what: string,
  look: () => boolean | Promise<boolean>,
  withinMs?: number,
): Promise<void> => {
  await until(what, async () => ((await look()) ? true : undefined), withinMs);
};
