/**
 * An opening that is asked to stop names its process in a file of the folder, `.stopping-<id>`. From that, the node knows that the end of the
 * opening was no crash. If a note cannot be written, as on a full disk, the opening's running jobs are charged with one.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { giveToFolderOwner } from '../../storage/folderOwner.ts';
import { thisProcess } from '../../storage/lock/lock.ts';
import { onStopSignal } from './stopSignals.ts';

const prefix = '.stopping-';
/** An id is read from a lease, and must not lead out of the folder. */
const fileOf = (dir: string, opening: string): string => join(dir, prefix + encodeURIComponent(opening));

function ignoringErrors(act: () => void): void {
  try {
    act();
  } catch {
    // The header says why this is harmless.
  }
}

export const noteStop = (dir: string, opening: string): void =>
  ignoringErrors(() => {
    writeFileSync(fileOf(dir, opening), thisProcess);
    giveToFolderOwner(fileOf(dir, opening));
  });
export const withdrawStop = (dir: string, opening: string): void => ignoringErrors(() => rmSync(fileOf(dir, opening)));
export const wasStopping = (dir: string, opening: string): boolean => existsSync(fileOf(dir, opening));

/** Whether the process of a stopped opening may still be running. Another one may have got its pid, which only costs a lease time. */
export function livesOn(dir: string, opening: string): boolean {
  try {
    const host = readFileSync(fileOf(dir, opening), 'utf8');
    const pid = Number.parseInt(host, 10);
    return pid === process.pid ? host === thisProcess : pid > 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}

export const stoppingIn = (dir: string): string[] =>
  readdirSync(dir)
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length));

/** These often make a program reload its settings, so only a prompt end counts as their effect. */
const reloadSignals: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGUSR2'];
const reloadMs = 2_000;
/** Process managers allow a program less than this for its shutdown. */
const shutdownMs = 120_000;

/** Notes each signal that asks this process to stop, and withdraws the note if the program lives on. Returns the function that ends this. */
export function noteStopSignals(dir: string, opening: string, isClosing: () => boolean): () => void {
  let timer: NodeJS.Timeout | undefined;
  let expiresAt = 0;
  const expire = (): void => {
    if (!isClosing()) withdrawStop(dir, opening);
  };
  const stopListening = onStopSignal((signal) => {
    const now = performance.now();
    noteStop(dir, opening);
    expiresAt = Math.max(expiresAt, now + (reloadSignals.includes(signal) ? reloadMs : shutdownMs));
    clearTimeout(timer);
    timer = setTimeout(expire, expiresAt - now).unref();
  });
  return () => {
    clearTimeout(timer);
    stopListening();
  };
}
