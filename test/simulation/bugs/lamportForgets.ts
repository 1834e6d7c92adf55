/**
 * The Lamport clock ignores the log: it restarts at zero, and stamps batches without regard to the last entry (PROTOCOL §9).
 * After all nodes were down, a later message gets a lower time.
 */
import * as real from '../../../actors/clock.ts';
import type { ClockEvent } from '../../../actors/runtime/events.ts';
import { type Scope, service } from '../../../actors/runtime/system.ts';

export * from '../../../actors/clock.ts';

export class LamportClock extends real.LamportClock {
  constructor(input: real.ClockInput, scope: Scope) {
    super({ ...input, lamport: 0 }, scope);
  }

  override receive(event: ClockEvent): void {
    super.receive(event.type === 'batch.stamp' ? { ...event, floor: 0 } : event);
  }
}

export const clock = service((input: real.ClockInput, scope) => new LamportClock(input, scope));
