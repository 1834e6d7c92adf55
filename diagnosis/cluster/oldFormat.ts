/**
 * Detects a log that stays below the floor format. A leader of this release raises it by itself, but one of an earlier release does so
 * only when an operator runs `upgrade`. Pure: /health and the dashboard use it.
 */

import type { ClusterStatus } from '../../actors/status.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';

/** A new cluster passes through the formats up to this one, and its leader then raises the empty log without being asked. */
const lastFoundingFormat = 2;
/** A node that lacks more entries than this is catching up, and the raise may be among them. */
const maxMissingEntries = 1000;

/** Whether the format that this node knows to be committed keeps it from taking writes. */
export const isBelowFloor = ({ format }: Pick<ClusterStatus, 'format'>): boolean => format.agreed < floorFormat;

const isEarlier = (release: string, other: string): boolean =>
  release.localeCompare(other, 'en', { numeric: true }) < 0;

/** Whether the node `self` is waiting for an operator to run `upgrade`. `lastId` is the id of its newest message. */
export function awaitsUpgrade(cluster: ClusterStatus, self: NodeId, lastId: number): boolean {
  if (!isBelowFloor(cluster) || cluster.isChanging) return false;
  if (cluster.format.agreed <= lastFoundingFormat && lastId === 0) return false;
  const own = cluster.nodes.find(({ id, isUp }) => id === self && isUp);
  const leader = cluster.nodes.find(({ isLeader, isUp }) => isLeader && isUp);
  if (!own?.release || !leader?.release) return false;
  return isEarlier(leader.release, own.release) && (own.missing ?? 0) <= maxMissingEntries;
}
