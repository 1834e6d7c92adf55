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
import { Configuration } from './configuration.ts';

export type Gap = Configuration['gap'];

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
    format: Math.max(3, identity.format ?? 1),
    rescue: gap,
  };
}

/** The `config` entry that records the rescue in the log. It uses the epoch that `rescued` opened just for this entry. */
export function entryOfRescue(
  { nodeId, incarnation: disk, promised: epoch }: Identity,
  gap: Gap,
  newest: Configuration,
  { last, lastLamport }: { readonly last: Position; readonly lastLamport: Lamport },
): Batch {
  const baseIndex = last.index + 1;
  const address = newest.voters.find(({ id }) => id === nodeId)?.address ?? '';
  const voters = [{ id: nodeId, disk, address, isNow: true, isBefore: true }];
  const configuration = new Configuration({
    ...newest,
    format: Math.max(3, newest.format),
    revision: baseIndex,
    voters,
    gap,
  });
  const header = { epoch, type: 'config', baseIndex, baseLamport: leapFrom(lastLamport), count: 1 } as const;
  return encodeBatch({ ...header, firstId: gap.nextId }, [], configuration);
}
