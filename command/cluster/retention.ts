/**
 * `distributed-log retention`: sets the retention limits.
 *
 * On full disks, it gives up once retention has made no progress for three times `--timeout`. By default, that makes 30 seconds.
 */

import type { ClusterView } from '../../api/cluster.ts';
import { keepLess, reasonFor } from '../../diagnosis/cluster/clusterSteps.ts';
import { retentionCommand } from '../../diagnosis/cluster/space/sizeLimit.ts';
import { called } from '../shared/called.ts';
import { clientCommand } from '../shared/clientCommand.ts';
import { changeCluster, clusterNow, confirmState, oldestAt, unchanged } from '../shared/clusterCalls.ts';
import { ageIn, bothLimits, bytesInGb, type Limits, secondsInDay, sizeIn, stayInArchive } from '../shared/limits.ts';
import { warnOfUnkeptStreams } from '../streams/streams.ts';
import { followRetention } from './space.ts';

export const retention = clientCommand({
  word: 'retention',
  summary: 'set retention limits, so that old messages are deleted automatically',
  usage: '([--days N] [--gb N] | --all) [--yes]',
  help: `Sets both retention limits: one that you leave out is removed. A message is deleted once it exceeds either limit.
With an archive, it is deleted only from the disks, and stays in the bucket. Describes the change and asks for confirmation.
On full disks, it waits until writes are accepted again. If the limits do not achieve that, it says why and exits with 1.

  --days N              delete messages older than N days
  --gb N                delete the oldest messages when a node's log exceeds N GB, such as 50 or 0.5
  --all                 keep all messages
  --yes                 do not ask for confirmation
  --json                print JSON: {"keep":{"bytes":0,"seconds":604800}}`,
  flags: ['all', 'yes'],
  values: ['days', 'gb'],
  plan: (given) => {
    const days = given.integer('days', { min: 1, max: 100_000 }) ?? 0;
    const gb = Number(given.matching('gb', 'a number from 0.00001 to 1000000, such as 50 or 0.5', { test: isGb }) ?? 0);
    given.exclude('all', 'days');
    given.exclude('all', 'gb');
    if (!['all', 'days', 'gb'].some((name) => given.has(name)))
      given.faults.push('--days, --gb or --all: (nothing given)');
    const limits: Limits = { bytes: Math.round(gb * bytesInGb), seconds: days * secondsInDay };
    return async (context) => {
      const seen = await clusterNow(context);
      const { view } = seen;
      const change = { keep: limits };
      if (view.keep.bytes === limits.bytes && view.keep.seconds === limits.seconds)
        await confirmState(seen, change, context);
      else {
        context.warn(`${[wordsOf(limits, view), ...removedLimits(view.keep, limits)].join('\n')}\n`);
        const step = keepLess(view, limits, expectedBytes(view, limits, await oldestAt(seen, context.target)));
        if (step !== null) context.warn(`${reasonFor(step)}: ${called} ${step.command}\n`);
        if (limits.bytes + limits.seconds > 0 && !view.archive) await warnOfUnkeptStreams(seen, context);
        await context.confirm();
        const result = await changeCluster(seen, change, context);
        if (result.kind === 'refused') throw unchanged(result.words);
      }
      await context.report({ keep: limits }, `Retention is set: ${bothLimits(limits)}.`);
      await context.out.flush();
      await followRetention(seen, limits, context);
    };
  },
});

const isGb = (text: string): boolean => /^\d*\.?\d+$/.test(text) && Number(text) >= 1e-5 && Number(text) <= 1e6;

/** A log younger than this gives no useful estimate of its growth rate. */
const leastSeconds = 3600;
/** Estimates the size of the log under an age limit, assuming that it keeps growing at the same rate. */
function expectedBytes({ nodes }: ClusterView, { seconds }: Limits, oldest: number | null): number | null {
  const age = oldest === null ? 0 : Date.now() / 1000 - oldest;
  if (seconds === 0 || age < leastSeconds) return null;
  const bytes = Math.max(...nodes.map(({ log_bytes }) => log_bytes ?? 0));
  return (bytes / age) * seconds;
}

/** Says which limit of `before` will be removed, and how to keep it. */
function removedLimits(before: Limits, after: Limits): readonly string[] {
  const both = { bytes: after.bytes || before.bytes, seconds: after.seconds || before.seconds };
  const toKeep = after.bytes + after.seconds > 0 ? ` To keep it: ${called} ${retentionCommand(both)}` : '';
  return [
    ...(both.seconds > after.seconds ? [`The age limit of ${ageIn(before)} will be removed.${toKeep}`] : []),
    ...(both.bytes > after.bytes ? [`The size limit of ${sizeIn(before)} will be removed.${toKeep}`] : []),
  ];
}

function wordsOf(limits: Limits, { archive }: ClusterView): string {
  const { bytes, seconds } = limits;
  if (bytes + seconds === 0) return 'Messages will no longer be deleted automatically.';
  const conditions = [
    seconds > 0 ? `are older than ${ageIn(limits)}` : [],
    bytes > 0 ? `fall outside the newest ${sizeIn(limits)} of the log` : [],
  ].flat();
  const when = `once they ${conditions.join(' or ')}`;
  return archive
    ? `Messages will be removed from the disks of all nodes ${when}. ${stayInArchive(archive)}`
    : `Messages will be permanently deleted from all nodes ${when}.`;
}
