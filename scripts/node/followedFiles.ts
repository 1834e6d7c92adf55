/**
 * Settings in files that are read again when they change: certificates, tokens.
 *
 * Files that are refused change nothing, and the log says so once. They are offered again at every check, because a certificate
 * that is not valid yet becomes valid without being touched.
 *
 * A file, or a pair of them, may be half written. So a change counts only when the next check finds the same contents.
 */
import { readFile } from 'node:fs/promises';
import type { LogLines } from '../../actors/ports.ts';
import { messageOf } from './messageOf.ts';
import { textIn, textOf } from './textFile.ts';

/** A change counts after two looks, so within some two seconds. */
const lookEveryMs = 1_000;

export interface Followed {
  /** What is in them, for the log: `the tokens`. */
  readonly what: string;
  readonly paths: readonly string[];
  /** Takes their texts; throws where something is wrong, and has changed nothing then. Returns words for the log. */
  take(texts: readonly string[]): string;
}

/** Takes what is there now, or throws. Returns what ends the looking. */
export function followFiles({ what, paths, take }: Followed, log: LogLines, everyMs = lookEveryMs): () => void {
  const judged = (texts: readonly string[]): void => {
    log.write('info', 'settings_read', `${what}: ${take(texts)}`, { files: [...paths] });
  };
  let known = '';
  try {
    const texts = paths.map(textIn);
    judged(texts);
    known = JSON.stringify(texts);
  } catch (error) {
    throw new Error(`${what}: ${messageOf(error)}`, { cause: error });
  }
  let before = known;
  let refused = '';
  let isLooking = false;

  const look = async (): Promise<void> => {
    const found = await Promise.all(paths.map(async (path) => textOf(await readFile(path)))).catch(messageOf);
    const now = JSON.stringify(found);
    const isSettled = now === before;
    before = now;
    if (!isSettled) return;
    const isReported = now === refused;
    refused = '';
    if (now === known) return;
    try {
      if (typeof found === 'string') throw new Error(found);
      judged(found);
      known = now;
    } catch (error) {
      refused = now;
      if (isReported) return;
      const message = `${what} stay as they were: ${messageOf(error)}`;
      log.write('warn', 'settings_refused', message, { files: [...paths] });
    }
  };
  const timer = setInterval(() => {
    if (isLooking) return; // A network file system may take its time.
    isLooking = true;
    void look().finally(() => {
      isLooking = false;
    });
  }, everyMs);
  timer.unref();
  return () => clearInterval(timer);
}
