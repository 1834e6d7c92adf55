/**
 * APPEND never carries the flag that lets a batch start a log (R34). A follower behind the trim point then never catches up.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import * as real from '../../../protocol/formats/frameCodec.ts';
import type { FrameKind, FrameOf } from '../../../protocol/formats/frames.ts';

export * from '../../../protocol/formats/frameCodec.ts';

export const encodeFrame = <K extends FrameKind>(frame: FrameOf<K>, lamport: Lamport): Buffer =>
  real.encodeFrame('begins' in frame ? { ...frame, begins: false } : frame, lamport);
