/**
 * Suggests what an operator should do next, and with which command. Pure: `distributed-log status`, `/health`, the dashboard
 * and `npm run cloud` all give this advice.
 *
 * A command is suggested only if the leader would accept it (protocol/membership/changes.ts), or if it waits until the leader does.
 */

import type { ClusterView, MemberView } from '../../api/cluster.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { advisedLimitOf, advisedShare, retentionCommand, voterDisksOf } from './space/sizeLimit.ts';

export type Step = { /** The arguments to `distributed-log`. */ readonly command: string } & (
  | { readonly kind: 'upgrade'; readonly format: number }
  /** Learners are available to replace the `lost` voters. */
  | { readonly kind: 'replace'; readonly lost: readonly NodeId[] }
  /** The disks of `nodes` would fill up before retention removes anything. */
  | { readonly kind: 'keepLess'; readonly nodes: readonly NodeId[]; readonly days: number; readonly gb: number }
);

/** Whether the voters that are up can decide. During a change, both the old and the new set need a majority. */
export function hasMajority({ nodes }: ClusterView): boolean {
  return (['joins', 'leaves'] as const).every((moving) => {
    const voters = nodes.filter(({ role }) => role === 'votes' || role === moving);
    return 2 * voters.filter(({ is_up }) => is_up).length > voters.length;
  });
}

/**
 * Returns the steps to take, in order. There are none during a membership change or without a majority. A log that compaction
 * `shrinksToFit` needs no size limit, but one that is too high stays a mistake.
 */
export function stepsFor(view: ClusterView, shrinksToFit = false): readonly Step[] {
  const { is_changing, format, nodes } = view;
  const voters = nodes.filter(({ role }) => role === 'votes');
  const down = voters.filter(({ is_up }) => !is_up);
  if (is_changing || !hasMajority(view)) return [];
  const replacement = replacementIn(voters, nodes);
  const needsNoLimit = shrinksToFit && view.keep.bytes === 0;
  const less = needsNoLimit ? null : keepLess(view, view.keep);
  const limits = less === null ? [] : [less];
  if (replacement !== null) return [replacement, ...limits];
  const knows = (node: MemberView): boolean => node.format !== null && node.format >= format.known;
  // A new cluster gets its format from its first leader.
  const isLed = nodes.some(({ is_leader }) => is_leader);
  const canUpgrade = isLed && format.agreed < format.known && down.length === 0 && voters.every(knows);
  return [...(canUpgrade ? [{ kind: 'upgrade', command: 'upgrade', format: format.known } as const] : []), ...limits];
}

const bytesInGb = 1e9;
const secondsInDay = 86_400;

/**
 * Suggests a size limit if a voter's disk would fill up before retention removes anything. `expected` is the size that the log
 * would reach under its age limit. Without that estimate or a pure size limit, we warn only once the log uses most of its space.
 */
export function keepLess(view: ClusterView, keep: ClusterView['keep'], expected: number | null = null): Step | null {
  const small = voterDisksOf(view).filter(({ logBytes, bytes, maxLimit }) => {
    const isKnown = keep.seconds === 0 && keep.bytes > 0;
    const isFilled = expected === null ? logBytes > advisedShare * bytes : expected > maxLimit;
    const fits = keep.bytes > 0 && keep.bytes <= maxLimit;
    return !fits && (isKnown || isFilled);
  });
  const bytes = advisedLimitOf(view);
  if (small.length === 0 || bytes === null || small.some(({ maxLimit }) => bytes > maxLimit)) return null;
  const days = Math.ceil(keep.seconds / secondsInDay);
  const command = retentionCommand({ bytes, seconds: keep.seconds });
  return { kind: 'keepLess', nodes: small.map(({ id }) => id), days, gb: bytes / bytesInGb, command };
}

/** Pairs voters that are down with learners. While all voters are up, a learner may be intentional, so nothing is suggested. */
function replacementIn(voters: readonly MemberView[], nodes: readonly MemberView[]): Step | null {
  const there = nodes.filter(({ role, is_up }) => role === 'copies' && is_up);
  const others = there.filter(({ id }) => !voters.some((voter) => voter.id === id));
  const lost: NodeId[] = [];
  const newDisks: NodeId[] = [];
  const ids = voters.map(({ id, is_up }) => {
    if (is_up) return id;
    const isBack = there.some((one) => one.id === id);
    const successor = isBack ? id : others.shift()?.id;
    if (successor !== undefined) lost.push(id);
    if (isBack) newDisks.push(id);
    return successor ?? id;
  });
  if (lost.length === 0) return null;
  const more = newDisks.length > 0 ? ` --new-disk ${newDisks.join()}` : '';
  return { kind: 'replace', lost, command: `voters ${ids.sort((a, b) => a - b).join()}${more}` };
}

/** The reason for each step. It is followed by a colon and the command. */
export interface Reasons {
  readonly upgrade: (format: number) => string;
  readonly replace: (lost: string) => string;
  /** `days` is 0 where there is no age limit. */
  readonly keepLess: (nodes: string, days: number, gb: number) => string;
}
export const english: Reasons = {
  upgrade: (format) => `All voters support log format ${format}. If you won't need to downgrade`,
  replace: (lost) => `If the data folder of ${lost} is gone for good`,
  keepLess: (nodes, days, gb) =>
    `The log will fill the disk of ${nodes} before old messages are removed. To keep at most ${gb} GB, ${days > 0 ? `for up to ${days} ${days === 1 ? 'day' : 'days'}` : 'with no age limit'}`,
};
export function reasonFor(step: Step, reasons: Reasons = english): string {
  switch (step.kind) {
    case 'upgrade':
      return reasons.upgrade(step.format);
    case 'replace':
      return reasons.replace(step.lost.join(', '));
    case 'keepLess':
      return reasons.keepLess(step.nodes.join(', '), step.days, step.gb);
  }
}
