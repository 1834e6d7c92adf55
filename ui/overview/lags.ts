/** Each node's replication lag over the last minute, sampled once a second for the sparklines. */
import { effect, signal } from '@preact/signals';
import type { NodeId } from '../../protocol/epoch.ts';
import { isHeard } from '../cluster.ts';
import { isLive, leader, members, state } from '../live.ts';
import { keptSeconds } from './sparkline.ts';

export interface Lag {
  readonly entries: number;
  readonly ms: number | null;
}
/** Only the leader knows the lag, so this is null if the leader is unreachable. */
export function lagOf(node: NodeId): Lag | null {
  const leading = members.value.find((member) => member.node === leader.value && isHeard(member));
  if (leading?.node === node) return { entries: 0, ms: null };
  const link = leading?.view?.links.find(({ peer }) => peer === node);
  return link === undefined || link.lag === null ? null : { entries: link.lag, ms: link.lagMs };
}

export const lagHistory = signal<ReadonlyMap<NodeId, readonly (number | null)[]>>(new Map());
let notedAtMs = 0;
effect(() => {
  const nowMs = state.now.value;
  if (nowMs - notedAtMs < 950) return;
  notedAtMs = nowMs;
  const before = lagHistory.peek();
  lagHistory.value = new Map(
    members
      .peek()
      .map(({ node }) => [
        node,
        [...(before.get(node) ?? []), (isLive.peek() ? lagOf(node)?.entries : null) ?? null].slice(-keptSeconds),
      ]),
  );
});
