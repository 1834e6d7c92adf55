/** `distributed-log archive retention` and `archive off`: change what a running cluster does with its archive. */

import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterView } from '../../api/cluster.ts';
import { named } from '../../diagnosis/cluster/clusterAdvice.ts';
import type { ArchiveChange } from '../../protocol/membership/changes.ts';
import { called } from '../shared/called.ts';
import { type CommandContext, clientCommand } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, confirmState, type Seen, unchanged } from '../shared/clusterCalls.ts';
import { ExitError } from '../shared/exitError.ts';
import { ageIn, ageLimit, secondsInDay } from '../shared/limits.ts';
import { askNodes, knowsLeader, reports } from '../shared/nodes.ts';
import { warnOfUnkeptStreams } from '../streams/streams.ts';

export const archiveRetention = clientCommand({
  word: 'archive retention',
  summary: 'set how long the archive keeps messages',
  usage: '(--days N | --all) [--yes]',
  help: `Sets how long the archive keeps messages that retention, trim or compaction have removed from the disks. Describes the change
and asks for confirmation. The action is also called keep.

  --days N              keep every moment of the last N days restorable, and delete what is older
  --all                 keep all messages, which is the default
  --yes                 do not ask for confirmation
  --json                print JSON: {"archive":{"seconds":2592000}}`,
  flags: ['all', 'yes'],
  values: ['days'],
  plan: (given) => {
    const seconds = (given.integer('days', { min: 1, max: 100_000 }) ?? 0) * secondsInDay;
    given.exclude('all', 'days');
    if (!given.has('all') && !given.has('days')) given.faults.push('--days or --all: (nothing given)');
    return async (context) => {
      const seen = await clusterNow(context);
      const { archive } = seen.view;
      if (!archive) throw unchanged('this cluster has no archive. To create one, start all nodes with ARCHIVE_URL');
      if (archive.seconds === seconds) await confirmState(seen, { archive: { seconds } }, context);
      else {
        context.warn(`${wordsOfLimit(seconds, seen.view)}\n`);
        if (seconds > 0) await warnOfUnkeptStreams(seen, context);
        await context.confirm();
        await change(seen, { seconds }, context);
      }
      const words = `The archive's retention is set: ${ageLimit({ seconds })}.`;
      await context.report({ archive: { seconds } }, words);
    };
  },
});

function wordsOfLimit(seconds: number, { keep }: ClusterView): string {
  if (seconds === 0) return 'Messages will no longer be deleted from the archive.';
  const fate = `Messages will be permanently deleted from the archive ${ageIn({ seconds })} after they were removed from the disks.`;
  return keep.bytes + keep.seconds > 0
    ? fate
    : `${fate}\nThe disks have no retention limits, so only trim and deletions remove messages from them. To set limits: ${called} retention --days N`;
}

export const archiveOff = clientCommand({
  word: 'archive off',
  summary: 'stop using the archive',
  usage: '[--yes]',
  help: `Makes the cluster forget its archive, so that keep and trim no longer wait for it. Nothing in the bucket is deleted, but
the cluster can never read it again. First restart all nodes without ARCHIVE_URL. Describes the change and asks for confirmation.

  --yes                 do not ask for confirmation
  --json                print JSON: {"archive":"off"}`,
  flags: ['yes'],
  values: [],
  plan: () => async (context) => {
    const seen = await clusterNow(context);
    const { view } = seen;
    if (view.archive) {
      await checkNoneArchives(context);
      await context.confirm(wordsOfOff(view, view.archive).join('\n'));
      await change(seen, 'off', context);
    } else await confirmState(seen, { archive: 'off' }, context);
    await context.report({ archive: 'off' }, 'The archive is off.');
  },
});

/** The leader checks only itself, but any node that still has `ARCHIVE_URL` would open a new archive once it leads. */
async function checkNoneArchives({ target }: CommandContext): Promise<void> {
  const nodes = (await askNodes(target)).filter((node) => knowsLeader(node) && !reports(node, 'ARCHIVE_URL_MISSING'));
  const ids = nodes.flatMap(({ health }) => health?.node_id ?? []);
  if (ids.length > 0)
    throw unchanged(
      `ARCHIVE_URL is still set on ${named(ids)}, which would open a new archive. Restart all nodes without it`,
    );
}

function wordsOfOff({ first_id, keep }: ClusterView, archive: NonNullable<ClusterView['archive']>): string[] {
  const isLimited = keep.bytes + keep.seconds > 0;
  return [
    `The cluster will forget its archive. The objects stay in the bucket, in the timeline ${archive.timeline}.`,
    ...(archive.first_id < first_id
      ? [`Messages ${archive.first_id} to ${first_id - 1} are only there, so the cluster will never serve them again.`]
      : []),
    `From then on, ${isLimited ? 'the current retention limits and trim' : 'keep and trim'} delete messages permanently.`,
  ];
}

const checkAgainMs = 100;

/** Makes the change, and waits until the cluster shows it. A follower's view may lag behind the leader's response. */
async function change(seen: Seen, archive: ArchiveChange, context: CommandContext): Promise<void> {
  const result = await changeCluster(seen, { archive }, context);
  if (result.kind === 'refused') throw unchanged(result.words);
  const wanted = archive === 'off' ? undefined : archive.seconds;
  const giveUpAt = performance.now() + context.target.timeoutMs;
  while ((await clusterNow(context)).view.archive?.seconds !== wanted) {
    if (performance.now() > giveUpAt)
      throw new ExitError(
        'partly',
        `The leader accepted the change, but the cluster does not show it. See: ${called} status`,
      );
    await pause(checkAgainMs, undefined, { signal: context.signal });
  }
}
