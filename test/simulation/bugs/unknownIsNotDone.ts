/**
 * A write that timed out is reported as "not done", although a leader may have appended it (R10). The client retries at another
 * node, and the message is duplicated.
 */

import * as real from '../../../actors/ingress/ingress.ts';
import type { IngressEvent } from '../../../actors/runtime/events.ts';
import { service } from '../../../actors/runtime/system.ts';

export * from '../../../actors/ingress/ingress.ts';

export class Ingress extends real.Ingress {
  override receive(event: IngressEvent): void {
    if (event.type !== 'write.requested') return super.receive(event);
    super.receive({
      ...event,
      type: 'write.requested',
      settle: (answer) => event.settle(answer.kind === 'done' ? answer : { ...answer, outcome: 'not_done' }),
    });
  }
}

export const ingress = service((input: real.IngressInput, scope) => new Ingress(input, scope));
