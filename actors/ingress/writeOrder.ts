/**
 * Per-producer ordering: a `WriteOrder` keeps the writes of one client in order.
 *
 * - A write may be sent only if all earlier unresolved writes took the same route: the same leader, epoch and connection. A
 *   leader appends the writes from one route in order, or not at all (R24).
 * - After a write fails, no later write is sent.
 */

import type { Epoch, NodeId } from '../../protocol/epoch.ts';
import type { RequestError } from '../facade.ts';
import type { ConnectionKey } from '../runtime/events.ts';

export interface Route {
  readonly epoch: Epoch;
  readonly to: NodeId;
  readonly connection: ConnectionKey;
}

export class WriteOrder {
  #unresolved = 0;
  #route: Route | null = null;
  #failure: RequestError | null = null;

  isFree(route: Route): boolean {
    const taken = this.#route;
    if (this.#unresolved === 0 || taken === null) return true;
    return taken.connection === route.connection && taken.epoch === route.epoch && taken.to === route.to;
  }
  sent(route: Route): void {
    this.#route = route;
    this.#unresolved++;
  }
  resolved(): void {
    this.#unresolved--;
  }

  failed(failure: RequestError): void {
    this.#failure ??= failure;
  }
  /** The error for all writes after the one that failed. */
  get failure(): RequestError | null {
    const first = this.#failure;
    return first && { ...first, outcome: 'not_done', detail: `an earlier write of its stream failed: ${first.detail}` };
  }
}
