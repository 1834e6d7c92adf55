/**
 * The status reports and fault injection messages between a node and the cluster script. They use the IPC channel, which no other process can write
 * to.
 *
 *   node --status--> cluster script
 *   node --order--> cluster script --answer--> that node
 *                   cluster script --active, cut, mend--> every affected node
 */

import type { ActiveFault } from '../../api/live/protocol.ts';
import type { ChaosOrder } from '../../http/chaos.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Cut } from './cuttableLinks.ts';

/** The latest status that a running node has reported. */
export interface NodeReport {
  readonly type: 'status';
  readonly nodeId: number;
  readonly role: string;
  readonly leaderId: number | null;
  readonly epoch: number;
  /** Whether the cluster has formed, which happens once all of its nodes have met. */
  readonly formed: boolean;
  /** Why the node cannot vote, or null if it can. */
  readonly trouble: string | null;
}

export type ToCluster = { readonly type: 'chaos.order'; readonly ask: number; readonly order: ChaosOrder };

export type ToNode =
  | { readonly type: 'chaos.answer'; readonly ask: number; readonly why: string | null }
  | { readonly type: 'chaos.active'; readonly active: readonly ActiveFault[] }
  | { readonly type: 'chaos.cut'; readonly peer: NodeId; readonly cut: Cut }
  | { readonly type: 'chaos.mend'; readonly peer: NodeId };

const isOf = (message: unknown, types: readonly string[]): boolean =>
  typeof message === 'object' &&
  message !== null &&
  'type' in message &&
  typeof message.type === 'string' &&
  types.includes(message.type);

export const isReport = (message: unknown): message is NodeReport => isOf(message, ['status']);
export const isToCluster = (message: unknown): message is ToCluster => isOf(message, ['chaos.order']);
export const isToNode = (message: unknown): message is ToNode =>
  isOf(message, ['chaos.answer', 'chaos.active', 'chaos.cut', 'chaos.mend']);
