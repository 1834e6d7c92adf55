/**
 * A write of a stream is sent immediately, regardless of the writes before it. While an earlier write waits to be resent, a
 * later one is appended, so the stream is reordered.
 */
import * as real from '../../../actors/ingress/lane.ts';

export * from '../../../actors/ingress/lane.ts';

export class Lane extends real.Lane {
  override isFree(): boolean {
    return true;
  }
}
