/**
 * What a list of voters means for a cluster. Pure.
 *
 * Of two nodes with one id, which are a lost disk and an empty one, the second is meant only where a person says so.
 */

import type { VoterChoice } from '../../actors/protocol/changes.ts';
import { maxVoters } from '../../actors/protocol/configuration.ts';
import { isNodeId } from '../../actors/protocol/epoch.ts';
import { listed } from '../../http/figures/clusterAdvice.ts';
import { formatOfChanges } from '../../http/figures/clusterSteps.ts';
import type { ClusterView, MemberView } from '../../http/figures/clusterView.ts';
import { called } from './called.ts';

/** `8001,8002 8004` as ids; a fault where it is something else. */
export function idsIn(words: readonly string[], name: string): readonly number[] | string {
  const texts = words
    .join()
    .split(/[\s,]+/)
    .filter((text) => text !== '');
  const wrong = texts.find((text) => !/^\d{1,5}$/.test(text) || !isNodeId(Number(text)));
  if (wrong !== undefined) return `${name}: ${wrong}; accepted: ids of nodes, such as 8001,8002,8004`;
  return texts.map(Number);
}

export function faultOfVoters(ids: readonly number[]): string | undefined {
  if (ids.length === 0) return 'LIST: (nothing given); accepted: ids of nodes, such as 8001,8002,8004';
  const isSound = ids.length % 2 === 1 && ids.length <= maxVoters && new Set(ids).size === ids.length;
  return isSound ? undefined : `LIST: ${ids.join()}; accepted: 1, 3, 5 or ${maxVoters} nodes, each once`;
}

export type Plan =
  | { readonly kind: 'refused'; readonly words: string }
  | { readonly kind: 'done'; readonly voters: readonly VoterChoice[]; readonly words: string }
  | {
      readonly kind: 'change';
      readonly voters: readonly VoterChoice[];
      readonly newcomers: readonly MemberView[];
      /** What will happen. */
      readonly words: string;
    };

const refused = (words: string): Plan => ({ kind: 'refused', words });

export function planOf(ids: readonly number[], newDisks: readonly number[], view: ClusterView): Plan {
  const { nodes, format } = view;
  const voters = nodes.filter(({ role }) => role !== 'copies' && role !== 'leaves');
  const copying = nodes.filter(({ role }) => role === 'copies');
  const newcomers: MemberView[] = [];
  for (const id of ids) {
    const isNewDisk = newDisks.includes(id);
    const voter = voters.find((one) => one.id === id);
    const newcomer = copying.find((one) => one.id === id);
    // When the command is run a second time, the new disk votes already.
    if (voter && (!isNewDisk || (voter.is_up && !newcomer))) continue;
    if (newcomer) newcomers.push(newcomer);
    else if (isNewDisk) return refused(`Node ${id} does not run on a new disk: start it with an empty folder first.`);
    else return refused(`Node ${id} is not there: start it with the PEERS and the secret of the others first.`);
  }
  const stray = newDisks.find((id) => !ids.includes(id));
  if (stray !== undefined) return refused(`--new-disk ${stray} is not among those who shall vote.`);
  const leaving = voters.filter(({ id }) => !ids.includes(id));
  if (newcomers.length === 0 && leaving.length === 0) return unchanged(voters, copying);
  if (format.agreed < formatOfChanges)
    return refused(`Voters can change once the log is upgraded. First: ${called} upgrade\n${meaningOfUpgrade}`);
  const lines = [
    ...newcomers.map(({ id, missing }) => {
      const how = newDisks.includes(id) ? 'votes on its new disk. The lost one never votes again' : 'votes from now on';
      return `${id} ${how}${missing ? `, once it has copied the other ${missing} entries` : ''}.`;
    }),
    ...leaving.map(
      ({ id, is_up }) => `${id} does not vote any more${is_up ? '; it goes on copying until you stop it' : ''}.`,
    ),
    `Then ${ids.length} vote: ${listed(ids)}. ${(ids.length - 1) / 2} of them may fail.`,
  ];
  const isNew = (id: number): MemberView | undefined => newcomers.find((one) => one.id === id);
  const choices = ids.map((id): VoterChoice => {
    const disk = isNew(id)?.disk;
    return disk === undefined ? { id } : { id, disk };
  });
  return { kind: 'change', voters: choices, newcomers, words: lines.join('\n') };
}

export const meaningOfUpgrade =
  'After an upgrade nodes of older releases cannot join or come back, and a folder cannot go back to them.';

/** The list names the voters that there are. That is not what the person wants if one of them runs on another disk. */
function unchanged(voters: readonly MemberView[], copying: readonly MemberView[]): Plan {
  const ids = voters.map(({ id }) => id);
  const back = copying.filter(({ id }) => ids.includes(id)).map(({ id }) => id);
  if (back.length > 0)
    return refused(`${listed(back)} cannot vote on a new disk unless you say so: add --new-disk ${back.join()}`);
  return { kind: 'done', voters: voters.map(({ id, disk }) => ({ id, disk })), words: `${listed(ids)} vote already.` };
}
