/**
 * Requests for fault injection. The faults themselves are implemented behind the `Chaos` interface.
 *
 * Every fault heals by itself within `faultMsMax` (api/chaos.ts). The exception is `POST /kill` without a body, after
 * which the node stays down.
 */

import type { ActiveFault } from '../api/live/protocol.ts';
import type { NodeId } from '../protocol/epoch.ts';

export type ChaosOrder =
  | { readonly what: 'kill'; readonly node: NodeId; readonly ms: number }
  | { readonly what: 'revive'; readonly node: NodeId }
  | { readonly what: 'pause'; readonly node: NodeId; readonly ms: number }
  /** With `oneWay`, only traffic from `node` to `peer` is dropped. */
  | {
      readonly what: 'cut';
      readonly node: NodeId;
      readonly peer: NodeId;
      readonly ms: number;
      readonly oneWay: boolean;
    }
  /** A null id heals all faults. */
  | { readonly what: 'heal'; readonly id: string | null };

/** Injects faults. The supervisor can do this to any node; a node without one can only do it to itself. */
export interface Chaos {
  readonly supervised: boolean;
  active(): readonly ActiveFault[];
  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** Resolves to undefined on success, or to the reason why the request was refused. */
  order(order: ChaosOrder): Promise<string | undefined>;
}
