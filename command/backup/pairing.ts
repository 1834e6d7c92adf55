/**
 * Checks that the files of a backup are whole and belong together, before a restore writes anything.
 *
 * The first file is only a list of messages, and so cannot say whether the log had streams. The bookmark says that, and the header of
 * `FILE.streams` describes the first file.
 */
import { existsSync } from 'node:fs';
import { ExitError } from '../shared/exitError.ts';
import { fingerprintOf, loadBookmark, type NamedFile } from './backupBookmark.ts';
import { changedFile } from './checksums.ts';
import type { RestoreJob } from './jobs.ts';
import { headerOf, streamsPathOf } from './streamsFile.ts';

export async function checkPairing(file: NamedFile, lastId: number, job: RestoreJob): Promise<void> {
  const path = streamsPathOf(file.path);
  const refusal = (why: string): ExitError =>
    new ExitError(
      'failed',
      `Nothing was restored: ${why}. Put the original files of one backup together, or add --partial to restore these as they are.`,
    );
  const { logId, checksums } = await loadBookmark(file);
  const changed = checksums && (await changedFile(file.path, checksums, job));
  if (changed) throw refusal(`${changed} was damaged or edited after the backup, because its checksum differs`);
  if (!existsSync(path)) {
    if (checksums?.streams) throw refusal(`${path} is missing, which has this backup's streams, queues and workflows`);
    if (!checksums)
      throw refusal(`there is no ${path}, and no bookmark that says that the log had no streams, queues or workflows`);
    return;
  }
  const header = await headerOf(path, job);
  if (logId && header?.log_id && header.log_id !== logId)
    throw refusal(`${path} is from another log than ${file.path}`);
  if (!header?.plain) return;
  const { fingerprint, last_id } = header.plain;
  if (last_id > 0 && fingerprint !== fingerprintOf(file))
    throw refusal(`${file.path} does not begin like the file that was saved with ${path}`);
  if (lastId < last_id)
    throw refusal(`${file.path} ends with message ${lastId}, but went up to ${last_id} when ${path} was saved`);
  // A backup that fails between its two files leaves them like this.
  if (lastId > last_id)
    job.warn(
      `Warning: ${path} was not saved by the run that last extended ${file.path}, so its streams may be out of date.\n`,
    );
}
