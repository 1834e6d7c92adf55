/** Extracts the commitments that a node makes from the frames that it sends, rather than from its internal state. */

import type { Epoch, Index } from '../../protocol/epoch.ts';
import { decodeFrame, encodeFrame } from '../../protocol/formats/frameCodec.ts';
import { emptyConfiguration } from '../../protocol/membership/configuration.ts';
import type { BindingFrameKind } from './invariants.ts';

const position = { epoch: 1, index: 1 };
/** The frame kinds of interest, by their first byte (the frame code). */
const bindingKinds = new Map<number | undefined, BindingFrameKind>(
  (
    [
      { kind: 'prepare', epoch: 1, handover: null },
      { kind: 'promise', epoch: 1, position, configuration: emptyConfiguration },
      { kind: 'append', epoch: 1, previous: position, commit: 0, readRound: 0, quiet: true, batch: null },
      { kind: 'ack', epoch: 1, match: 1, readRound: 0, learner: false },
    ] as const
  ).map((frame) => [encodeFrame(frame, 0)[0], frame.kind]),
);
/** The offset of the epoch in these frames: after the code, the checksum and the sender's Lamport time (frameCodec.ts). */
const epochAt = 13;

/**
 * `match` is the index that an ACK acknowledges. Returns null for other frame kinds, and for a learner's ACK, which does not
 * count.
 */
export function bindingFrameIn(
  frame: Buffer,
): { readonly what: BindingFrameKind; readonly epoch: Epoch; readonly match?: Index } | null {
  const what = bindingKinds.get(frame[0]);
  if (!what) return null;
  const epoch: Epoch = frame.readDoubleBE(epochAt);
  if (what !== 'ack') return { what, epoch };
  const ack = decodeFrame(frame);
  if (ack === 'malformed' || ack.frame.kind !== 'ack' || ack.frame.learner) return null;
  return { what, epoch, match: ack.frame.match };
}
