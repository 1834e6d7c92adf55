/**
 * A leader accepts every new key, even if that evicts recent keys from the table (R10c). A client that retries within the
 * guaranteed deduplication window gets its message appended twice.
 */
import * as real from '../../../protocol/dedup/keyRoom.ts';

export * from '../../../protocol/dedup/keyRoom.ts';

export class KeyRateLimiter extends real.KeyRateLimiter {
  override isLeft(): boolean {
    return true;
  }
}
