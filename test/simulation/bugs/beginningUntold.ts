/**
 * APPEND never carries the flag that lets a batch start a log (R34). A follower behind the trim point then never catches up.
 */
import type { Lamport } from '../../../actors/protocol/epoch.ts';
import * as real from '../../../actors/protocol/formats/frameCodec.ts';
import type { FrameKind, FrameOf } from '../../../actors/protocol/formats/frames.ts';

export * from '../../../actors/protocol/formats/frameCodec.ts';

export const encodeFrame = <K extends FrameKind>(frame: FrameOf<K>, lamport: Lamport): Buffer =>
  real.encodeFrame('begins' in frame ? { ...frame, begins: false } : frame, lamport);
