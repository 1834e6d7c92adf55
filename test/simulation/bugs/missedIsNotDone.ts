/**
 * A node whose log was reset concludes that its own write was never appended, because the write is not in its log (R36). It
 * resends the write, and the message is duplicated.
 */
import * as real from '../../../actors/ingress/sends.ts';

export * from '../../../actors/ingress/sends.ts';

export class Sends extends real.Sends {
  override noteMissed(): void {}
}
