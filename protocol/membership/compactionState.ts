/**
 * What a configuration says about compaction, from log format 10 on. It is left out until one of its fields has been set.
 *
 *   0 u8, which no archive begins with | horizon varint | the floor of short-lived keys: index varint, Lamport time varint
 *   | the hold: cause u8 (0 for none), node u16 | whether sizes follow u8 | checkpoint bytes varint | earlier bytes varint
 */

import type { LogPlace } from '../dedup/keyedWrites.ts';
import type { Index, NodeId } from '../epoch.ts';
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';

const causes = [null, 'follower', 'archive', 'trim', 'setting'] as const;

/** Why the horizon is not as far as the checkpoints would allow (R131). */
export interface HorizonHold {
  readonly cause: NonNullable<(typeof causes)[number]>;
  /** The follower that is behind, or the leader that has compaction turned off. Otherwise 0. */
  readonly node: NodeId;
}

/** The sizes of the two newest checkpoints and of the writes between them. Any leader can tell by them whether another is worthwhile (R151). */
export interface CheckpointSizes {
  /** The estimated size of the newest checkpoint. */
  readonly checkpointBytes: number;
  /** That of the one before, plus the stream writes between the two. */
  readonly earlierBytes: number;
}

export interface CompactionState {
  /** Nodes may compact the entries before this index (R131). */
  readonly horizon: Index;
  /** Short-lived keys up to this entry are forgotten (R138). */
  readonly shortKeyFloor: LogPlace;
  readonly horizonHold: HorizonHold | null;
  /** Null if the newest checkpoint was written in an older log format. */
  readonly checkpointSizes: CheckpointSizes | null;
}

export const beforeCompaction: CompactionState = {
  horizon: 0,
  shortKeyFloor: { index: 0, lamport: 0 },
  horizonHold: null,
  checkpointSizes: null,
};

const isSet = ({ horizon, shortKeyFloor, horizonHold, checkpointSizes }: CompactionState): boolean =>
  horizon > 0 || shortKeyFloor.index > 0 || horizonHold !== null || checkpointSizes !== null;

export function writeCompactionState(out: ByteWriter, state: CompactionState): void {
  if (!isSet(state)) return;
  const { horizon, shortKeyFloor, horizonHold: hold, checkpointSizes: sizes } = state;
  out.u8(0).varint(horizon).varint(shortKeyFloor.index).varint(shortKeyFloor.lamport);
  out.u8(causes.indexOf(hold?.cause ?? null));
  if (hold) out.u16(hold.node);
  out.u8(sizes ? 1 : 0);
  if (sizes) out.varint(sizes.checkpointBytes).varint(sizes.earlierBytes);
}

export function readCompactionState(from: ByteReader): CompactionState {
  if (from.peek() !== 0) return beforeCompaction;
  from.skip(1);
  const horizon = from.varint();
  const shortKeyFloor = { index: from.varint(), lamport: from.varint() };
  const cause = from.oneOf(causes);
  const horizonHold = cause && { cause, node: from.u16() };
  const checkpointSizes = from.bool() ? { checkpointBytes: from.varint(), earlierBytes: from.varint() } : null;
  const state = { horizon, shortKeyFloor, horizonHold, checkpointSizes };
  if (!isSet(state)) from.fail();
  return state;
}
