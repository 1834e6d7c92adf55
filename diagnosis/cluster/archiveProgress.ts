/** Finds out how far the archive is behind. Only the leader knows, so other nodes take it from the leader's view. */
import type { NodeFacade } from '../../actors/facade.ts';
import type { ArchiveProgress } from '../../actors/status.ts';
import type { ArchiveProgressView } from '../../api/cluster.ts';
import { roundedLag } from './clusterView.ts';

/** A peer sends its first view after 100 ms, and then at least once a second. */
const viewTimeoutMs = 1500;

export async function archiveProgressOf(node: NodeFacade): Promise<ArchiveProgressView> {
  const { nodeId, leaderId, archive } = node.status();
  const progress = leaderId === null ? null : leaderId === nodeId ? archive : await progressAt(node, leaderId);
  return {
    lag_seconds: roundedLag(progress),
    error: progress?.error?.message ?? null,
  };
}

/** Resolves to null if that node has no `ARCHIVE_URL`, or does not answer in time. */
function progressAt(node: NodeFacade, leaderId: number): Promise<ArchiveProgress | null> {
  return new Promise((resolve) => {
    const finish = (progress: ArchiveProgress | null): void => {
      clearTimeout(timer);
      watching.end();
      resolve(progress);
    };
    const timer = setTimeout(finish, viewTimeoutMs, null);
    const watching = node.watch({ trace: false, actors: false, oneOf: 1 }, (views) => {
      const seen = views.find(({ view, ageMs }) => view.node === leaderId && ageMs < viewTimeoutMs);
      if (seen) finish(seen.view.status.archive ?? null);
    });
  });
}
