/** Releases before 0.10.0 saved only the names of the consumer groups in `FILE.streams`, without their settings and positions. */
import type { Header } from '../streamsFile.ts';

/** Undefined if the backup holds all its groups. */
export function warningOfUnsavedGroups({ groups, saved_groups }: Header): string | undefined {
  if (saved_groups || !Array.isArray(groups) || groups.length === 0) return undefined;
  return (
    `This backup does not hold consumer groups, because it was made with a release before 0.10.0. Create these again: ${groups.join(', ')}\n` +
    'They will get every message again, unless you create them with --from now.\n'
  );
}
