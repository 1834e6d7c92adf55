/**
 * An embedded instance that is asked to stop names its process in a file of the folder, `.stopping-<id>`. From that, the node knows that
 * the instance did not crash. If a note cannot be written, as on a full disk, the end counts as a crash for its running jobs.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { giveToFolderOwner } from '../../storage/folderOwner.ts';
import { thisProcess } from '../../storage/lock/lock.ts';
import { onStopSignal } from './stopSignals.ts';

const prefix = '.stopping-';
/** An id is read from a lease, and must not lead out of the folder. */
const fileOf = (dir: string, instance: string): string => join(dir, prefix + encodeURIComponent(instance));

function ignoringErrors(act: () => void): void {
  try {
    act();
  } catch {
    // The header says why this is harmless.
  }
}

export const noteStop = (dir: string, instance: string): void =>
  ignoringErrors(() => {
    writeFileSync(fileOf(dir, instance), thisProcess);
    giveToFolderOwner(fileOf(dir, instance));
  });
export const withdrawStop = (dir: string, instance: string): void =>
  ignoringErrors(() => rmSync(fileOf(dir, instance)));
export const wasStopping = (dir: string, instance: string): boolean => existsSync(fileOf(dir, instance));

/** Whether the process of a stopped instance may still be running. Another one may have got its pid, which only costs a lease time. */
export function livesOn(dir: string, instance: string): boolean {
  try {
    const host = readFileSync(fileOf(dir, instance), 'utf8');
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
export function noteStopSignals(dir: string, instance: string, isClosing: () => boolean): () => void {
  let timer: NodeJS.Timeout | undefined;
  let expiresAt = 0;
  const expire = (): void => {
    if (!isClosing()) withdrawStop(dir, instance);
  };
  const stopListening = onStopSignal((signal) => {
    const now = performance.now();
    noteStop(dir, instance);
    expiresAt = Math.max(expiresAt, now + (reloadSignals.includes(signal) ? reloadMs : shutdownMs));
    clearTimeout(timer);
    timer = setTimeout(expire, expiresAt - now).unref();
  });
  return () => {
    clearTimeout(timer);
    stopListening();
  };
}
