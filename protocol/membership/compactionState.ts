/**
 * What a configuration says about compaction, from log format 10 on. It is left out until one of its fields has been set.
 *
 *   0 u8, which no archive begins with | horizon varint | the floor of short-lived keys: index varint, Lamport time varint
 *   | the hold: cause u8 (0 for none), node u16 | whether sizes follow u8 | checkpoint bytes varint | earlier bytes varint
 */

import { logPlace } from '../dedup/keyedWrites.ts';
import type { NodeId } from '../epoch.ts';
import type { ByteReader, ByteWriter } from '../formats/bytes.ts';
import { type Layout, nullable, struct, type ValueOf, varint } from '../formats/layouts.ts';

const causes = [null, 'follower', 'archive', 'trim', 'setting'] as const;

/** Why the horizon is not as far as the checkpoints would allow (R131). */
export interface HorizonHold {
  readonly cause: NonNullable<(typeof causes)[number]>;
  /** The follower that is behind, or the leader that has compaction turned off. Otherwise 0. */
  readonly node: NodeId;
}

/** The sizes of the two newest checkpoints and of the writes between them. Any leader can tell by them whether another is worthwhile (R151). */
const checkpointSizes = struct({
  /** The estimated size of the newest checkpoint. */
  checkpointBytes: varint,
  /** That of the one before, plus the stream writes between the two. */
  earlierBytes: varint,
});
export type CheckpointSizes = ValueOf<typeof checkpointSizes>;

const horizonHold: Layout<HorizonHold | null> = {
  write(out, hold) {
    out.u8(causes.indexOf(hold?.cause ?? null));
    if (hold) out.u16(hold.node);
  },
  read(from) {
    const cause = from.oneOf(causes);
    return cause && { cause, node: from.u16() };
  },
};

const stateLayout = struct({
  /** Nodes may compact the entries before this index (R131). */
  horizon: varint,
  /** Short-lived keys up to this entry are forgotten (R138). */
  shortKeyFloor: logPlace,
  horizonHold,
  /** Null if the newest checkpoint was written in an older log format. */
  checkpointSizes: nullable(checkpointSizes),
});
export type CompactionState = ValueOf<typeof stateLayout>;

export const beforeCompaction: CompactionState = {
  horizon: 0,
  shortKeyFloor: { index: 0, lamport: 0 },
  horizonHold: null,
  checkpointSizes: null,
};

const isSet = ({ horizon, shortKeyFloor, horizonHold, checkpointSizes }: CompactionState): boolean =>
  horizon > 0 || shortKeyFloor.index > 0 || horizonHold !== null || checkpointSizes !== null;

export function writeCompactionState(out: ByteWriter, state: CompactionState): void {
  if (isSet(state)) stateLayout.write(out.u8(0), state);
}

export function readCompactionState(from: ByteReader): CompactionState {
  if (from.peek() !== 0) return beforeCompaction;
  from.skip(1);
  const state = stateLayout.read(from);
  if (!isSet(state)) from.fail();
  return state;
}
