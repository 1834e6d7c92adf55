/**
 * A leader that is being removed completes the change itself, instead of transferring leadership first (R30). It keeps leading a
 * cluster in which it is no longer a voter.
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/changes.ts';
import type { InternalEntry } from '../../../actors/replication/leader/internalEntry.ts';
import { settled } from '../../../protocol/membership/changes.ts';

export * from '../../../actors/replication/leader/changes.ts';

export class Changes extends real.Changes {
  readonly #ours: Core;

  constructor(...args: ConstructorParameters<typeof real.Changes>) {
    super(...args);
    this.#ours = args[0];
  }
  override next(): InternalEntry | null {
    const { newest, newestIndex } = this.#ours.log.configurations;
    if (newest.isSettled || newestIndex > this.#ours.log.commit) return super.next();
    return { type: 'config', content: () => settled(newest) };
  }
}
