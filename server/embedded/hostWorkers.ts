/**
 * The file `host-workers` in the folder of an embedded node. The host notes there which workers it runs, and whether it was asked to
 * stop. From that, the next process knows which leases nobody holds any more, and whether they have ended in a crash.
 *
 * The file is only a shortcut. If a note is lost, as on a full disk or in a power cut, those leases run out as they do in a cluster.
 */
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

export type Note = { readonly host: string } & ({ readonly worker: string } | { readonly isStopping: true });

export interface GoneWorkers {
  readonly names: ReadonlySet<string>;
  readonly haveCrashed: boolean;
}

const fileIn = (dir: string): string => join(dir, 'host-workers');

export function addNote(dir: string, note: Note): void {
  try {
    appendFileSync(fileIn(dir), `${JSON.stringify(note)}\n`);
  } catch {
    // The header says why this is harmless.
  }
}

/** Returns undefined unless the notes are those of another process. That one is gone, because the caller holds the folder's lock. */
export function goneWorkersIn(dir: string, ownHost: string): GoneWorkers | undefined {
  const notes = notesIn(dir).filter(({ host }) => host !== ownHost);
  const last = notes.at(-1);
  const names = new Set(notes.flatMap((note) => ('worker' in note ? [note.worker] : [])));
  return last && { names, haveCrashed: !('isStopping' in last) };
}

export const forgetWorkers = (dir: string): void => rmSync(fileIn(dir), { force: true });

function notesIn(dir: string): Note[] {
  try {
    // A last line without a line end is incomplete.
    const lines = readFileSync(fileIn(dir), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => Object(JSON.parse(line)));
  } catch {
    forgetWorkers(dir); // Further notes would be appended to the damaged ones.
    return [];
  }
}
