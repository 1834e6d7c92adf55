/**
 * Requests for fault injection. The faults themselves are implemented behind the `Chaos` interface.
 *
 * Every fault heals by itself within `faultMsMax`. The exception is `POST /kill` without a body, after which the node stays down.
 */
import type { NodeId } from '../actors/protocol/epoch.ts';
import { HttpError, invalid } from './answer/errors.ts';
import type { ActiveFault } from './live/protocol.ts';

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

export const faultMsByDefault = 30_000;
export const faultMsMin = 100;
export const faultMsMax = 300_000;
const faultId = /^[\w:>-]{1,60}$/;

/** The fields of each request. `node` and `peer` are required where listed; the others have defaults. */
const membersOf = {
  kill: ['node', 'ms'],
  revive: ['node'],
  pause: ['node', 'ms'],
  cut: ['node', 'peer', 'ms', 'oneWay'],
  heal: ['id'],
} as const satisfies Record<ChaosOrder['what'], readonly string[]>;

export type Given = Readonly<Record<string, unknown>>;

/** Validates a request. Pure. */
export function orderOf(what: ChaosOrder['what'], given: Given, nodes: readonly NodeId[]): ChaosOrder | HttpError {
  const known: readonly string[] = membersOf[what];
  const surplus = Object.keys(given).find((name) => !known.includes(name));
  if (surplus !== undefined)
    return new HttpError(
      'UNKNOWN_PARAMETER',
      `${JSON.stringify(surplus.slice(0, 40))}; this endpoint accepts ${known.join(', ')}`,
    );
  const { node, peer, ms = faultMsByDefault, oneWay = false, id = null } = given;
  const isNode = (value: unknown): value is NodeId => nodes.includes(value as NodeId);
  if (what === 'heal') {
    if (id !== null && !(typeof id === 'string' && faultId.test(id)))
      return invalid('id must be the id of an active fault');
    return { what, id };
  }
  if (!isNode(node)) return invalid('node must be the id of a node in this cluster');
  if (what === 'revive') return { what, node };
  if (!Number.isInteger(ms) || (ms as number) < faultMsMin || (ms as number) > faultMsMax)
    return invalid(`ms must be an integer from ${faultMsMin} to ${faultMsMax}`);
  if (what !== 'cut') return { what, node, ms: ms as number };
  if (!isNode(peer) || peer === node) return invalid('peer must be the id of another node');
  if (typeof oneWay !== 'boolean') return invalid('oneWay must be true or false');
  return { what, node, peer, ms: ms as number, oneWay };
}
