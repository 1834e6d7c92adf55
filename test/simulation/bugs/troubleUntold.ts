/** A read that fails never gets its error (PROTOCOL §6), so the client waits for ever. */

import * as real from '../../../actors/reads/reads.ts';
import type { SessionsEvent } from '../../../actors/runtime/events.ts';
import { service } from '../../../actors/runtime/system.ts';

export * from '../../../actors/reads/reads.ts';

export class Sessions extends real.Sessions {
  override receive(event: SessionsEvent): void {
    if (event.type !== 'read.requested') return super.receive(event);
    super.receive({
      ...event,
      settle: (answer) => {
        if (answer.kind !== 'trouble') event.settle(answer);
      },
    });
  }
}

export const sessions = service((input: real.SessionsInput, scope) => new Sessions(input, scope));
