/**
 * What a rescue makes of the one log that is left when a majority is gone for good (R42). Pure.
 *
 *   stopped --identity: another cluster, another disk, one voter--> rescued --its next start writes the entry--> as any other
 *
 * A1. The identity alone decides, and is written at once: a crash leaves the folder as it was, or rescued.
 * A2. Ids and Lamport times go on further than anybody can have come, so none of a lost message is given again.
 * A3. The log keeps its name (`Log-Id`): what clients know of it stays true, but for what is lost.
 */
import { type Batch, encodeBatch } from './batch.ts';
import { Configuration } from './configuration.ts';
import { type Lamport, nextEpoch, type Position } from './epoch.ts';
import type { Identity } from './identityRecord.ts';

export type Gap = Configuration['gap'];

const stride = 1_000_000_000;
/** Nobody writes as much between the newest message of two voters. */
const leastLeap = 100_000_000;
/** The next billion that is far enough. */
export const leapFrom = (value: number): number => Math.ceil((value + leastLeap) / stride) * stride;

/** Behind a rescue its cluster id has something appended: so old voters are strangers, and their kind is known. */
export const formedAs = (clusterId: string): string => clusterId.split('.', 1)[0] ?? '';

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
    clusterId: `${formedAs(clusterId ?? '')}.${suffix}`,
    incarnation: disk,
    roster: new Map([[nodeId, disk]]),
    promised: nextEpoch(nodeId, Math.max(promised, last.epoch)),
    promisedTo: disk,
    damaged: false,
    format: Math.max(3, identity.format ?? 1),
    rescue: gap,
  };
}

/** The entry that tells everybody, in the epoch that `rescued` has opened for it alone. */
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
