/** Formats retention limits. */

import type { ArchiveView, ClusterView } from '../../api/cluster.ts';
import { counted } from './counted.ts';

export type Limits = ClusterView['keep'];

export const secondsInDay = 86_400;
export const bytesInGb = 1e9;

/** The API also accepts limits that are not whole days or GB. */
export function ageIn({ seconds }: Pick<Limits, 'seconds'>): string {
  if (seconds % secondsInDay !== 0) return counted(seconds, 'second');
  return counted(seconds / secondsInDay, 'day');
}
export const sizeIn = ({ bytes }: Limits): string =>
  `${Number((bytes / bytesInGb).toFixed(bytes < bytesInGb / 10 ? 6 : 3))} GB`;

export const ageLimit = (limit: Pick<Limits, 'seconds'>): string =>
  limit.seconds > 0 ? `age limit ${ageIn(limit)}` : 'no age limit';

/** Names both limits, also one that is not set: "age limit 7 days, no size limit". */
export function bothLimits(limits: Limits): string {
  return `${ageLimit(limits)}, ${limits.bytes > 0 ? `size limit ${sizeIn(limits)}` : 'no size limit'}`;
}

/** Says what becomes of the messages that `retention` or `trim` remove from the disks of a cluster with an archive. */
export const stayInArchive = (archive: ArchiveView): string =>
  `The data stays in the archive's bucket${archive.seconds > 0 ? ` for another ${ageIn(archive)}` : ''}, and can still be read.`;
