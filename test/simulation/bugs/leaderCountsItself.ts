/**
 * A leader counts its own copy before it is durable (R9). A single-node cluster then acknowledges a write that a power cut can
 * lose, and in a cluster of three only one disk may hold it (etcd issue 14370).
 */

import type { Core } from '../../../actors/replication/core.ts';
import * as real from '../../../actors/replication/leader/leader.ts';
import type { Lamport } from '../../../protocol/epoch.ts';
import { early } from './early.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  readonly #ours: Core;

  constructor(...args: ConstructorParameters<typeof real.Leader>) {
    super(...args);
    this.#ours = args[0];
  }

  override stamped(firstLamport: Lamport): void {
    super.stamped(firstLamport);
    early(this.#ours, () => super.persisted());
  }
}
