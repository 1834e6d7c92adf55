/**
 * PROMISE is sent before the promise is durable (R1). After a power cut the voter has forgotten its promise and accepts the old
 * leader's entries again, so two leaders each have a majority.
 */

import * as real from '../../../actors/store/identityFile.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';

export * from '../../../actors/store/identityFile.ts';

export class IdentityFile extends real.IdentityFile {
  #booted = false;

  override save(identity: Identity, done: (outcome: real.SaveOutcome) => void): void {
    if (!this.#booted || identity.clusterId === null) super.save(identity, done);
    else {
      done({ kind: 'saved' });
      super.save(identity, () => undefined);
    }
    this.#booted = true;
  }
}
