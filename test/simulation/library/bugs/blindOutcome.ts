/** An outcome does not expect the tail that was read. So a job can be both done and cancelled. */
import * as real from '../../../../client/queues/layout.ts';
import type { Append } from '../../../../client/types.ts';

export * from '../../../../client/queues/layout.ts';

export class Layout extends real.Layout {
  override last(stream: string, message: unknown): Append {
    return super.last(stream, message);
  }
}
