/**
 * Disaster recovery: turns one surviving log into a new cluster after a majority is lost for good (R42). Pure.
 *
 *   stopped --new identity: new cluster, new disk, one voter--> rescued --the next start writes the entry--> a normal node
 *
 * - Only the identity file changes, in one atomic step. After a crash the data directory is either unchanged or rescued.
 * - Ids and Lamport times jump further than any lost node can have reached, so those of lost messages are never reused.
 * - The log keeps its `Log-Id`, because what clients know about it remains true, except for the lost messages.
 */

import { type Lamport, nextEpoch, type Position } from '../epoch.ts';
import { type Batch, encodeBatch } from '../formats/batch.ts';
import type { Identity } from '../formats/identityRecord.ts';
import { floorFormat } from '../formats/logFormats.ts';
import type { RecoveredLog } from '../logicalLog.ts';
import { Configuration, type ConfigurationFields } from './configuration.ts';

export type Gap = Configuration['gap'];
/** Where the log's files begin. */
type Files = Pick<RecoveredLog, 'beginning' | 'lowestId' | 'lowestLamport' | 'hasStreams'>;

const stride = 1_000_000_000;
/** Far more messages than one voter could ever be ahead of another. */
const leastLeap = 100_000_000;
/** The next multiple of a billion that is at least `leastLeap` ahead. */
export const leapFrom = (value: number): number => Math.ceil((value + leastLeap) / stride) * stride;

/** The original cluster id. A rescue appends a suffix, so that the old voters are rejected but can still be recognized. */
export const originalClusterId = (clusterId: string): string => clusterId.split('.', 1)[0] ?? '';

export interface Choice {
  readonly gap: Gap;
  readonly last: Position;
  /** 16 hexadecimal digits each. */
  readonly disk: string;
  readonly suffix: string;
}

export function rescued(identity: Identity, { gap, last, disk, suffix }: Choice): Identity {
  const { clusterId, nodeId, promised } = identity;
  return {
    ...identity,
    clusterId: `${originalClusterId(clusterId ?? '')}.${suffix}`,
    incarnation: disk,
    roster: new Map([[nodeId, disk]]),
    promised: nextEpoch(nodeId, Math.max(promised, last.epoch)),
    promisedTo: disk,
    damaged: false,
    format: Math.max(floorFormat, identity.format ?? 1),
    rescue: gap,
  };
}

/**
 * A log may begin after the start that its newest configuration names: the node was still copying it (R34), or damage took the
 * entry of a trim. That entry will never arrive now, so the rescue moves the start itself. If the checkpoint of the stream table
 * is lost too, the table is what the remaining log yields (R49).
 */
function startAtFiles({ start, tableFrom }: Configuration, log: Files): Partial<ConfigurationFields> {
  const { beginning, lowestId = 1, lowestLamport = 1, hasStreams } = log;
  const index = (beginning?.index ?? 0) + 1;
  if (index <= start.index) return {};
  const streams = { tableFrom: Math.max(tableFrom, index), startLamport: lowestLamport };
  return {
    start: { index, firstId: Math.max(lowestId, start.firstId) },
    ...((hasStreams || tableFrom > 0) && streams),
  };
}

/** The `config` entry that records the rescue in the log. It uses the epoch that `rescued` opened just for this entry, and it raises an older log (R40). */
export function entryOfRescue(
  { nodeId, incarnation: disk, promised: epoch }: Identity,
  gap: Gap,
  newest: Configuration,
  { last, lastLamport, log }: { readonly last: Position; readonly lastLamport: Lamport; readonly log: Files },
): Batch {
  const baseIndex = last.index + 1;
  const address = newest.voters.find(({ id }) => id === nodeId)?.address ?? '';
  const voters = [{ id: nodeId, disk, address, isNow: true, isBefore: true }];
  const configuration = new Configuration({
    ...newest,
    format: Math.max(floorFormat, newest.format),
    ...startAtFiles(newest, log),
    revision: baseIndex,
    voters,
    removed: [],
    gap,
  });
  const header = { epoch, type: 'config', baseIndex, baseLamport: leapFrom(lastLamport), count: 1 } as const;
  return encodeBatch({ ...header, firstId: gap.nextId }, [], configuration);
}
