/** Keeps nodes that have lost their data from beginning an empty log beside their own archive. The two could never be merged. */
import { Bucket } from '../../actors/archive/bucket.ts';
import { ArchiveError, Tasks } from '../../actors/archive/tasks.ts';
import type { ObjectStore } from '../../actors/ports.ts';
import { timelinesIn } from '../../actors/restore/timelines.ts';

/** Resolves with the reason why no new cluster may be founded with this archive, or with null if it is empty. */
export async function objectionOfArchive(store: ObjectStore): Promise<string | null> {
  const tasks = new Tasks(queueMicrotask);
  const found = await new Promise<string[] | ArchiveError>((resolve) =>
    tasks.run(timelinesIn({ bucket: new Bucket(store), tasks }), resolve),
  );
  if (found instanceof ArchiveError)
    return `no new log is begun, because the archive cannot be checked for an earlier one: ${found.message}`;
  if (found.length === 0) return null;
  return (
    `no node has any data, but the archive already holds a log (${found[0]}). To go on with that log, put the old data folders ` +
    'back, or empty this one and run "distributed-log archive restore". To begin a new log, give ARCHIVE_URL another path'
  );
}
