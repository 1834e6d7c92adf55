/**
 * A node ignores the client's Lamport token and returns whatever it has (PROTOCOL §6, §8). A client that switches nodes can miss
 * its own write.
 */

import * as real from '../../../actors/reads/reads.ts';
import type { SessionsEvent } from '../../../actors/runtime/events.ts';
import { service } from '../../../actors/runtime/system.ts';

export * from '../../../actors/reads/reads.ts';

export class Sessions extends real.Sessions {
  override receive(event: SessionsEvent): void {
    super.receive(
      event.type === 'read.requested' ? { ...event, request: { ...event.request, lamportTime: 0 } } : event,
    );
  }
}

export const sessions = service((input: real.SessionsInput, scope) => new Sessions(input, scope));
