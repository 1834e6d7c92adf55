/**
 * `distributed-log voters LIST`: changes the membership.
 *
 * The change is not requested until the new voters have nearly caught up. Until then, Ctrl-C leaves the cluster unchanged.
 */

import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterView, MemberView } from '../../api/cluster.ts';
import { listed } from '../../diagnosis/cluster/clusterAdvice.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, confirmState, type Seen, unchanged } from '../shared/clusterCalls.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import { faultOfVoters, idsIn, type Plan, planOf } from './electorate.ts';

const pollMs = 500;
/** We request the change once every new voter is at most this many entries behind. The leader decides if that is close enough. */
const maxEntriesBehind = 10_000;
/** The number of attempts, while the leader refuses because a voter lags. On a busy machine, the current voters do that too. */
const triesMax = 40;
/** A busy node looks absent after a quarter of a second, so we look this many times before we believe it. */
const looksMax = 6;

export const voters = clientCommand({
  word: 'voters',
  summary: 'change the membership: add, remove or replace voters',
  usage: 'LIST [--new-disk ID] [--yes]',
  help: `LIST is the full list of voters, such as 8001,8002,8004. New nodes must already be running as learners.
Describes the change, asks for confirmation, and waits for the new nodes to catch up. Until then, Ctrl-C changes nothing.

  --new-disk ID         node ID runs on an empty disk that replaces its lost one
  --yes                 do not ask for confirmation
  --json                print JSON: {"revision":12,"voters":[8001,8002,8004]}`,
  flags: ['yes'],
  values: ['new-disk'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const ids = idsIn(given.files, 'LIST');
    const newDisks = idsIn([given.text('new-disk') ?? ''], '--new-disk');
    const fault = typeof ids === 'string' ? ids : faultOfVoters(ids);
    for (const one of [fault, newDisks]) if (typeof one === 'string') given.faults.push(one);
    return async (context) => {
      if (typeof ids === 'string' || typeof newDisks === 'string') return; // Already reported above.
      const revision = await change(ids, newDisks, context);
      await context.report({ revision, voters: ids }, `The voters are now ${listed(ids)}.`);
    };
  },
});

async function change(ids: readonly number[], newDisks: readonly number[], context: CommandContext): Promise<number> {
  const isListed = ({ nodes }: ClusterView, id: number): boolean => nodes.some((node) => node.id === id);
  const seen = await clusterWhen((view) => ids.every((id) => isListed(view, id)), context);
  const { view } = seen;
  const plan = planOf(ids, newDisks, view);
  if (plan.kind === 'done') {
    const revision = await confirmState(seen, { voters: plan.voters }, context);
    context.warn(`${plan.words}\n`);
    return revision;
  }
  if (plan.kind === 'refused') {
    const doubt = `\nThis is the view of node ${seen.nodeId}, which is not the leader. If it is wrong, add the leader to --urls.`;
    throw new ExitError('failed', plan.words + (seen.isLeader ? '' : doubt));
  }
  await context.confirm(plan.words);
  for (let tries = 1; ; tries++) {
    const url = await waitForCatchUp(plan, context);
    const result = await changeCluster({ url, view }, { voters: plan.voters }, context);
    if (result.kind === 'done') return result.revision;
    const mayPass = result.code === 'CLUSTER_REFUSED' && tries < triesMax;
    if (!mayPass) throw unchanged(result.words);
    context.progress.tell(() => result.words);
    await pause(pollMs, undefined, { signal: context.signal });
  }
}

/** Waits until the new voters have nearly caught up. Resolves with the address of the node that reported this. */
async function waitForCatchUp(
  { newcomers }: Extract<Plan, { kind: 'change' }>,
  context: CommandContext,
): Promise<string> {
  const { progress, signal } = context;
  const beganAt = performance.now();
  let first: number | undefined;
  for (;;) {
    const { url, view } = await clusterWhen((view) => newcomers.every((one) => connectedIn(view, one)), context);
    const missing = Math.max(0, ...newcomers.map((newcomer) => missingAt(view, newcomer)));
    if (missing <= maxEntriesBehind) return url;
    first ??= missing;
    const perMs = (first - missing) / (performance.now() - beganAt);
    const left = perMs > 0 ? `, ${Math.ceil(missing / perMs / 1000)} s left` : '';
    progress.tell(() => `catching up: ${counted(missing, 'entry', 'entries')} behind${left}`);
    await pause(pollMs, undefined, { signal });
  }
}

/** Resolves with the first view that shows the nodes which the caller needs, or else with the last one. */
async function clusterWhen(hasNodes: (view: ClusterView) => boolean, context: CommandContext): Promise<Seen> {
  for (let looks = 1; ; looks++) {
    const seen = await clusterNow(context);
    if (hasNodes(seen.view) || looks === looksMax) return seen;
    await pause(pollMs, undefined, { signal: context.signal });
  }
}

const connectedIn = ({ nodes }: ClusterView, { id, disk }: MemberView): MemberView | undefined =>
  nodes.find((node) => node.id === id && node.disk === disk && node.is_up);

function missingAt(view: ClusterView, newcomer: MemberView): number {
  const node = connectedIn(view, newcomer);
  if (node === undefined) throw unchanged(`node ${newcomer.id} has disconnected. Start it again with the same folder.`);
  return node.missing ?? Number.POSITIVE_INFINITY;
}
