/**
 * `distributed-log voters LIST`: who votes from now on.
 *
 * V1. Nothing is asked of the cluster before newcomers have the log: until then Ctrl-C leaves all as it was.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { listed } from '../../http/figures/clusterAdvice.ts';
import { formatOfChanges } from '../../http/figures/clusterSteps.ts';
import type { ClusterView } from '../../http/figures/clusterView.ts';
import { clientCommand, type Talk } from './clientCommand.ts';
import { changeCluster, checkReleases, clusterNow, confirmState, type Told, unchanged } from './clusterCalls.ts';
import { faultOfVoters, idsIn, type Plan, planOf } from './electorate.ts';
import { Ending } from './ending.ts';
import { confirm } from './question.ts';

const lookMs = 500;
/** A newcomer that has all but these entries is asked for: whether it is near enough, the leader knows. */
const nearlyAll = 10_000;
/** How often it may say that one is not, in a row. */
const triesMax = 40;

export const voters = clientCommand({
  word: 'voters',
  summary: 'changes who votes: replaces, adds and removes nodes',
  usage: 'LIST [--new-disk ID] [--yes]',
  help: `LIST names all who shall vote, such as 8001,8002,8004. Newcomers run already, and copy the log; this waits for them.
Says what will happen, and asks. Until then, and while it waits, Ctrl-C leaves all as it was.

  --new-disk ID         node ID runs on an empty disk, which takes the place of the lost one
  --yes                 does not ask
  --json                one object: {"revision":12,"voters":[8001,8002,8004]}`,
  flags: ['yes'],
  values: ['new-disk'],
  files: [0, Number.POSITIVE_INFINITY],
  plan: (given) => {
    const ids = idsIn(given.files, 'LIST');
    const newDisks = idsIn([given.text('new-disk') ?? ''], '--new-disk');
    const fault = typeof ids === 'string' ? ids : faultOfVoters(ids);
    for (const one of [fault, newDisks]) if (typeof one === 'string') given.faults.push(one);
    return async (talk) => {
      if (typeof ids === 'string' || typeof newDisks === 'string') return; // Told above.
      const revision = await change(ids, newDisks, given.has('yes'), talk);
      const { isJson, out } = talk;
      await out.say(isJson ? `${JSON.stringify({ revision, voters: ids })}\n` : `${listed(ids)} vote now.\n`);
    };
  },
});

async function change(
  ids: readonly number[],
  newDisks: readonly number[],
  isSure: boolean,
  talk: Talk,
): Promise<number> {
  const seen = await clusterNow(talk);
  const { view } = seen;
  const plan = planOf(ids, newDisks, view);
  if (plan.kind === 'done') {
    const revision = await confirmState(seen, { voters: plan.voters }, talk);
    process.stderr.write(`${plan.words}\n`);
    return revision;
  }
  checkReleases(view, formatOfChanges);
  if (plan.kind === 'refused') {
    const doubt = `\nThis is what node ${seen.nodeId} sees, which does not lead. If it is wrong, add the leader to --urls.`;
    throw new Ending('failed', plan.words + (seen.isLeader ? '' : doubt));
  }
  process.stderr.write(`${plan.words}\n`);
  await confirm(isSure, talk.signal);
  for (let tries = 1; ; tries++) {
    const url = await copied(plan, talk);
    const told: Told = await changeCluster({ url, revision: view.revision, change: { voters: plan.voters } }, talk);
    if (told.kind === 'done') return told.revision;
    const mayPass = told.code === 'CLUSTER_REFUSED' && plan.newcomers.length > 0 && tries < triesMax;
    if (!mayPass) throw unchanged(told.words);
    talk.progress.tell(() => told.words);
    await pause(lookMs, undefined, { signal: talk.signal });
  }
}

/** V1. Resolves with the address of a node that knows. */
async function copied({ newcomers }: Extract<Plan, { kind: 'change' }>, talk: Talk): Promise<string> {
  const { progress, signal } = talk;
  const beganAt = performance.now();
  let first: number | undefined;
  for (;;) {
    const { url, view } = await clusterNow(talk);
    const missing = Math.max(0, ...newcomers.map(({ id, disk }) => missingAt(view, id, disk)));
    if (missing <= nearlyAll) return url;
    first ??= missing;
    const perMs = (first - missing) / (performance.now() - beganAt);
    const left = perMs > 0 ? `, ${Math.ceil(missing / perMs / 1000)} s left` : '';
    progress.tell(() => `copying: ${missing} entries are missing${left}`);
    await pause(lookMs, undefined, { signal });
  }
}

function missingAt({ nodes }: ClusterView, id: number, disk: string): number {
  const node = nodes.find((one) => one.id === id && one.disk === disk);
  if (node === undefined || !node.is_up) throw unchanged(`node ${id} has gone. Start it again, with the same folder.`);
  return node.missing ?? Number.POSITIVE_INFINITY;
}
