/** Formats retention limits. */
import type { ClusterView } from '../../http/cluster/clusterView.ts';

export type Limits = ClusterView['keep'];

export const secondsInDay = 86_400;
export const bytesInGb = 1e9;

/** The API also accepts limits that are not whole days or GB. */
export function ageIn({ seconds }: Limits): string {
  if (seconds % secondsInDay !== 0) return `${seconds} seconds`;
  return seconds === secondsInDay ? '1 day' : `${seconds / secondsInDay} days`;
}
export const sizeIn = ({ bytes }: Limits): string => `${Number((bytes / bytesInGb).toFixed(3))} GB`;

/** Names both limits, also one that is not set: "age limit 7 days, no size limit". */
export function bothLimits(limits: Limits): string {
  const age = limits.seconds > 0 ? `age limit ${ageIn(limits)}` : 'no age limit';
  return `${age}, ${limits.bytes > 0 ? `size limit ${sizeIn(limits)}` : 'no size limit'}`;
}
