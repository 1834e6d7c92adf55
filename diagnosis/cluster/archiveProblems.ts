/** What /health says about the archive. Only the leader uploads, so only it knows whether that works. */
import type { ClusterStatus, NodeStatus } from '../../actors/status.ts';

export interface ArchiveProblem {
  readonly code: 'ARCHIVE_CONFLICT' | 'ARCHIVE_BEHIND' | 'ARCHIVE_URL_MISSING';
  readonly hint: string;
}

/** Shorter outages are common, and the leader's retries cover them. */
const behindSeconds = 60;

const consequence = 'Writes go on, but they are not archived, and retention cannot remove them from the disks.';

/** The store's error may name the bucket, its address and the account, so it is left out unless `showsErrors` is set. */
export function archiveProblem(
  { archive: progress }: NodeStatus,
  { archive }: ClusterStatus,
  showsErrors: boolean,
): ArchiveProblem | null {
  if (progress === null) {
    const hint =
      'The log is archived, but this node has no ARCHIVE_URL. It cannot serve archived messages, and while it leads, nothing is archived or trimmed. Restart it with the same ARCHIVE_URL as the others. To stop archiving: distributed-log archive off.';
    return archive && { code: 'ARCHIVE_URL_MISSING', hint };
  }
  const { lagSeconds, error } = progress;
  const cause = showsErrors ? `The last error was: ${error?.message}.` : "The leader's log output has the error.";
  if (error?.kind === 'conflict') {
    const hint = `The bucket does not match this log. ${cause} ${consequence} Check that ARCHIVE_URL is the same on all nodes, that no copy of this cluster is running, and that nothing deletes objects. To inspect the bucket: distributed-log archive verify URL.`;
    return { code: 'ARCHIVE_CONFLICT', hint };
  }
  if (lagSeconds === null || lagSeconds < behindSeconds) return null;
  const next = error
    ? `${cause} ${consequence} Check the bucket, the credentials and the network. The leader keeps retrying.`
    : 'No upload has failed, but retention must wait for them. If the lag keeps growing, the connection to the store is too slow.';
  return { code: 'ARCHIVE_BEHIND', hint: `The archive is ${Math.floor(lagSeconds)} seconds behind. ${next}` };
}

/** A sentence for the hints about disk space, because a trim removes only what the archive has (R64). */
export function heldBackByArchive(status: NodeStatus, { archive }: ClusterStatus): string {
  if (archive === null) return '';
  if (status.leaderId !== status.nodeId)
    return 'Only archived messages can be removed, so first check with distributed-log status that the archive keeps up. ';
  const { archive: progress } = status;
  if (progress?.error === null && (progress.lagSeconds ?? 0) < behindSeconds) return '';
  const why = progress === null ? 'this node has no ARCHIVE_URL' : 'uploads are failing or behind';
  return `The archive is holding back retention: only archived messages can be removed, and ${why}. Repair that first. `;
}
