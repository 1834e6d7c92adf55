/** A seeded bug: a stream that gets a lease stays in its tenant queue. */
import * as real from '../../../database/table/groups/tenantQueue.ts';

export * from '../../../database/table/groups/tenantQueue.ts';

export class TenantQueue extends real.TenantQueue {
  override remove(): void {}
}
