/**
 * Settings in files that are read again when they change: certificates, tokens.
 *
 * Files that are refused change nothing unless they can be salvaged, and the log says so once. They are offered again at every check, because a certificate
 * that is not valid yet becomes valid without being touched.
 *
 * A file, or a pair of them, may be half written. So a change counts only when the next check finds the same contents.
 */
import { readFile } from 'node:fs/promises';
import type { LogLines } from '../../actors/ports.ts';
import { messageOf } from '../messageOf.ts';
import { decodeFile, readTextFile } from '../textFile.ts';

/** A change must be seen by two checks, so it takes effect within about two seconds. */
const checkEveryMs = 1_000;

export interface Followed {
  /** What the files contain, for the log, such as `the tokens`. */
  readonly what: string;
  readonly paths: readonly string[];
  /** Applies the contents and returns a summary for the log. If they are invalid, it throws and changes nothing. */
  take(texts: readonly string[]): string;
  /** Applies what is valid in files that were refused on a reload, and says what is in use now. Default: the previous version stays. */
  salvage?(): Promise<string>;
}

export interface Following {
  /** Whether the files were refused at the last check. */
  isRefused(): boolean;
  stop(): void;
}

/** Applies the current contents, or throws. */
export function followFiles(
  { what, paths, take, salvage }: Followed,
  log: LogLines,
  everyMs = checkEveryMs,
): Following {
  const judged = (texts: readonly string[]): void => {
    log.write('info', 'settings_read', `${what}: ${take(texts)}`, { files: [...paths] });
  };
  let known = '';
  try {
    const texts = paths.map(readTextFile);
    judged(texts);
    known = JSON.stringify(texts);
  } catch (error) {
    throw new Error(`${what}: ${messageOf(error)}`, { cause: error });
  }
  let before = known;
  let refused = '';
  let isLooking = false;

  const look = async (): Promise<void> => {
    const found = await Promise.all(paths.map(async (path) => decodeFile(await readFile(path)))).catch(messageOf);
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
      // After a salvage, the last good contents are no longer in use, and must be applied again if they come back.
      if (salvage) known = '';
      const outcome = (await salvage?.()) ?? 'the previous version stays in use';
      if (isReported) return;
      const message = `${what} could not be reloaded, so ${outcome}: ${messageOf(error)}`;
      log.write('warn', 'settings_refused', message, { files: [...paths] });
    }
  };
  const timer = setInterval(() => {
    if (isLooking) return; // A network file system can be slow.
    isLooking = true;
    void look().finally(() => {
      isLooking = false;
    });
  }, everyMs);
  timer.unref();
  return { isRefused: () => refused !== '', stop: () => clearInterval(timer) };
}
