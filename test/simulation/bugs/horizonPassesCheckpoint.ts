/** The horizon moves to the end of the log (R131). The newest checkpoint is then compacted away, and no table can start from it. */

import * as real from '../../../actors/replication/leader/trimming/horizon.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/leader/trimming/horizon.ts';

export class Horizon extends real.Horizon {
  readonly #end: () => Index;

  constructor(...parts: ConstructorParameters<typeof real.Horizon>) {
    super(...parts);
    this.#end = () => parts[0].log.last.index + 1;
  }

  override towards(target: Index): ReturnType<real.Horizon['towards']> {
    return super.towards(target && this.#end());
  }
}
