/** Waits in real time for a condition, and fails if it does not come true. */
import { pollUntil } from '../../command/localCluster/waiting.ts';

/** Polls until `look` returns something other than undefined. After `withinMs`, throws an error that names `what`. */
export async function until<T>(
  what: string,
  look: () => T | undefined | Promise<T | undefined>,
  withinMs = 30_000,
  everyMs = 25,
): Promise<T> {
  const found = await pollUntil(look, withinMs, everyMs);
  if (found === undefined) throw new Error(`waited ${withinMs} ms for ${what}`);
  return found;
}

/** Like `until`, for a boolean condition. */
export const untilTrue = async (
  what: string,
  look: () => boolean | Promise<boolean>,
  withinMs?: number,
): Promise<void> => {
  await until(what, async () => ((await look()) ? true : undefined), withinMs);
};
