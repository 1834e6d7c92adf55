/**
 * Plans the membership change for a list of voters. Pure.
 *
 * A lost disk and its empty replacement have the same node id. The replacement is chosen only if the user passes `--new-disk`.
 */

import type { ClusterView, MemberView } from '../../api/cluster.ts';
import { listed } from '../../diagnosis/cluster/clusterAdvice.ts';
import { isNodeId } from '../../protocol/epoch.ts';
import type { VoterChoice } from '../../protocol/membership/changes.ts';
import { maxVoters } from '../../protocol/membership/configuration.ts';
import { counted } from '../shared/counted.ts';

/** Parses a list such as `8001,8002 8004`. Returns an error message if it is invalid. */
export function idsIn(words: readonly string[], name: string): readonly number[] | string {
  const texts = words
    .join()
    .split(/[\s,]+/)
    .filter((text) => text !== '');
  const wrong = texts.find((text) => !/^\d{1,5}$/.test(text) || !isNodeId(Number(text)));
  if (wrong !== undefined) return `${name}: ${wrong}; accepted: node ids, such as 8001,8002,8004`;
  return texts.map(Number);
}

export function faultOfVoters(ids: readonly number[]): string | undefined {
  if (ids.length === 0) return 'LIST: (nothing given); accepted: node ids, such as 8001,8002,8004';
  const isSound = ids.length % 2 === 1 && ids.length <= maxVoters && new Set(ids).size === ids.length;
  return isSound ? undefined : `LIST: ${ids.join()}; accepted: 1, 3, 5 or ${maxVoters} distinct nodes`;
}

export type Plan =
  | { readonly kind: 'refused'; readonly words: string }
  | { readonly kind: 'done'; readonly voters: readonly VoterChoice[]; readonly words: string }
  | {
      readonly kind: 'change';
      readonly voters: readonly VoterChoice[];
      readonly newcomers: readonly MemberView[];
      /** A description of the change, for the user to confirm. */
      readonly words: string;
    };

const refused = (words: string): Plan => ({ kind: 'refused', words });

export function planOf(ids: readonly number[], newDisks: readonly number[], view: ClusterView): Plan {
  const { nodes } = view;
  const voters = nodes.filter(({ role }) => role !== 'copies' && role !== 'leaves');
  const copying = nodes.filter(({ role }) => role === 'copies');
  const newcomers: MemberView[] = [];
  for (const id of ids) {
    const isNewDisk = newDisks.includes(id);
    const voter = voters.find((one) => one.id === id);
    const newcomer = copying.find((one) => one.id === id);
    // On a second run of the command, the new disk is already a voter.
    if (voter && (!isNewDisk || (voter.is_up && !newcomer))) continue;
    if (newcomer) newcomers.push(newcomer);
    else if (isNewDisk) return refused(`Node ${id} is not running on a new disk: start it with an empty folder first.`);
    else return refused(`Node ${id} is not connected: start it first, with the same PEERS and secret as the others.`);
  }
  const stray = newDisks.find((id) => !ids.includes(id));
  if (stray !== undefined) return refused(`--new-disk ${stray} is not in the list of voters.`);
  const leaving = voters.filter(({ id }) => !ids.includes(id));
  if (newcomers.length === 0 && leaving.length === 0) return unchanged(voters, copying);
  const lines = [
    ...newcomers.map(({ id, missing }) => {
      const change = newDisks.includes(id) ? 'will become a voter in place of its lost disk' : 'will become a voter';
      return `Node ${id} ${change}${missing ? ` after it has caught up (${counted(missing, 'entry', 'entries')} behind)` : ''}.`;
    }),
    ...leaving.map(
      ({ id, is_up }) => `Node ${id} will no longer vote${is_up ? '; it keeps replicating until you stop it' : ''}.`,
    ),
    `Voters after the change: ${listed(ids)}. The cluster can tolerate ${(ids.length - 1) / 2} of ${ids.length} failing.`,
  ];
  const isNew = (id: number): MemberView | undefined => newcomers.find((one) => one.id === id);
  const choices = ids.map((id): VoterChoice => {
    const disk = isNew(id)?.disk;
    return disk === undefined ? { id } : { id, disk };
  });
  return { kind: 'change', voters: choices, newcomers, words: lines.join('\n') };
}

/** The list matches the current voters. If one of them now runs on another disk, the user probably forgot `--new-disk`. */
function unchanged(voters: readonly MemberView[], copying: readonly MemberView[]): Plan {
  const ids = voters.map(({ id }) => id);
  const back = copying.filter(({ id }) => ids.includes(id)).map(({ id }) => id);
  if (back.length > 0)
    return refused(
      `${back.length > 1 ? 'Nodes' : 'Node'} ${listed(back)} cannot vote on a new disk unless you confirm it: add --new-disk ${back.join()}`,
    );
  return {
    kind: 'done',
    voters: voters.map(({ id, disk }) => ({ id, disk })),
    words: `The voters are already ${listed(ids)}.`,
  };
}
