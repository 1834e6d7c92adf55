/**
 * The file `host-workers`, in which release 0.11.0 notes the names of its workers, and whether it was asked to stop. The leases of that
 * release do not name their embedded instance, so this file is how the first start after an upgrade finds them.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { StreamsFacade } from '../../../actors/facade.ts';
import { asRecord } from '../../../protocol/unknown.ts';
import { endLeases } from '../goneLeases.ts';

/** A line of the file, which has one of these members. */
interface Note {
  readonly worker?: unknown;
  readonly isStopping?: unknown;
}

const fileIn = (dir: string): string => join(dir, 'host-workers');

/** The caller must hold the folder's lock. That proves that the workers are gone, because 0.11.0 did not share its folder. */
export async function endLeasesOfOldHost(dir: string, streams: StreamsFacade): Promise<void> {
  const notes = notesIn(dir);
  const last = notes.at(-1);
  if (!last) return;
  const names = new Set(notes.flatMap((note) => ('worker' in note ? [note.worker] : [])));
  await endLeases(streams, ({ worker }) => names.has(worker), !('isStopping' in last));
  rmSync(fileIn(dir), { force: true });
}

/** If the file is damaged, those leases run out as they do in a cluster. */
function notesIn(dir: string): Note[] {
  try {
    // A last line without a line end is incomplete.
    const lines = readFileSync(fileIn(dir), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => asRecord(JSON.parse(line)));
  } catch {
    return [];
  }
}
