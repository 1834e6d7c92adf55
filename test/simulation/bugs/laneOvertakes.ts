/**
 * A write of a stream is sent immediately, regardless of the writes before it. While an earlier write waits to be resent, a
 * later one is appended, so the stream is reordered.
 */
import * as real from '../../../actors/ingress/writeOrder.ts';

export * from '../../../actors/ingress/writeOrder.ts';

export class WriteOrder extends real.WriteOrder {
  override isFree(): boolean {
    return true;
  }
}
