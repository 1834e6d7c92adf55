/** `distributed-log upgrade`: switches the cluster to the newest log format. */

import type { ClusterView } from '../../api/cluster.ts';
import { listed, named } from '../../diagnosis/cluster/clusterAdvice.ts';
import { floorFormat, newestFormat } from '../../protocol/formats/logFormats.ts';
import { clientCommand } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, unchanged } from '../shared/clusterCalls.ts';

const meaningOfUpgrade =
  'After an upgrade, nodes on older releases cannot join or rejoin, and older releases cannot open the data folders.';

const meaningOfCompaction = `Format 10 begins compaction: each node rewrites its files without the deleted data, and keeps all that can still be read. An archive that you turn on later cannot restore what is gone by then. To prevent compaction, first restart the nodes with COMPACTION=0, or give openLog() the option compaction: false.`;

const restartFirst = `To get format ${newestFormat}, first restart the nodes with this release. With openLog(), restart every program that has the folder open.`;

export const upgrade = clientCommand({
  word: 'upgrade',
  summary: 'switch to the newest log format, which older releases cannot read',
  usage: '[--yes]',
  help: `Run this once all nodes are on the new release and you no longer need to downgrade. Asks for confirmation.

  --yes                 do not ask for confirmation
  --json                print JSON: {"format":${newestFormat}}`,
  flags: ['yes'],
  values: [],
  plan: () => async (context) => {
    const { url, view } = await clusterNow(context);
    const { agreed } = view.format;
    // The node that answered may run an older release than the others. Then the upgrade is blocked, rather than already done.
    const newest = Math.max(view.format.known, ...view.nodes.map(({ is_up, format }) => (is_up && format) || 0));
    // A log below the floor is led by a node of the previous release, which can raise it only that far.
    const known = agreed < floorFormat ? Math.min(newest, floorFormat) : newest;
    const tell = (words: string): Promise<void> => context.report({ format: Math.max(agreed, known) }, words);
    if (agreed >= known && known < newestFormat) context.warn(`${restartFirst}\n`);
    if (agreed >= known) return tell(`The log already has format ${agreed}, the newest that these nodes support.`);
    checkReleases(view, known);
    const down = view.nodes.filter(({ role, is_up }) => role === 'votes' && !is_up).map(({ id }) => id);
    const warning = down.length > 0 ? `\n${listed(down)} must come back with this release, or be replaced.` : '';
    context.warn(`The log will be upgraded to format ${known}. ${meaningOfUpgrade}${warning}\n`);
    if (agreed < floorFormat) context.warn(`${meaningOfCompaction}\n`);
    await context.confirm();
    const result = await changeCluster({ url, view }, { format: known }, context);
    if (result.kind === 'refused') throw unchanged(result.words);
    await tell(`The log has format ${known} now.`);
  },
});

/** Ends the command before it prompts if a connected voter does not know the format. */
function checkReleases({ nodes }: ClusterView, needed: number): void {
  const old = nodes.filter(({ role, is_up, format }) => role !== 'copies' && is_up && (format ?? needed) < needed);
  if (old.length === 0) return;
  const who = named(old.map(({ id }) => id));
  throw unchanged(
    `this needs log format ${needed}, which the release on ${who} does not support. Restart ${who} with the new release first`,
  );
}
