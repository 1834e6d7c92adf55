/**
 * Takes a folder from a holder that may still be alive, and may have a write under way (R106). That write cannot be stopped, so each
 * file that it could be aimed at is replaced with a copy. It then lands in a file that is no longer the log's.
 *
 * Of the log, the holder writes only to the anchor and to the newest segments. Its images, summaries and indexes have checksums, can be
 * rebuilt, and are never recycled as segments (fileDisk.ts). An unfinished rewrite is deleted outright.
 * A crash at any point leaves every file whole, and the next process begins again.
 */
import { readdir } from 'node:fs/promises';
import { promisify } from 'node:util';
import { unfinishedRewriteName } from '../../protocol/formats/fileNames.ts';
import { syncNames } from '../fileSystem.ts';
import type { Tenure } from './tenure.ts';

/** The segment in which the log ends, one whose first write was torn, and the blank one that was created meanwhile. */
const writableSegments = 3;

/** The anchor must have been stamped, so that the last holder acknowledges nothing more. */
export async function replaceWritableFiles(tenure: Tenure, anchorName: string): Promise<void> {
  // Deleting the spares frees up space for the copies.
  await tenure.sweep(false);
  // The anchor comes first, because an earlier release notices only that.
  await tenure.replaceWithCopy(anchorName);
  const names = await readdir(tenure.path);
  if (names.includes(unfinishedRewriteName)) await promisify(tenure.unlink.bind(tenure))(unfinishedRewriteName);
  const segments = names.filter((name) => /^segment-\d+$/.test(name)).sort();
  for (const name of segments.slice(-writableSegments)) await tenure.replaceWithCopy(name);
  syncNames(tenure.path);
}
