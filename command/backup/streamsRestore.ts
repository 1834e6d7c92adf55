/**
 * The part of `restore` that reads `FILE.streams`.
 *
 * The file is read up to four times: to check it and find the waiting jobs (streamsPlan.ts), to write messages in their old order (logOrder.ts), to write the rest
 * (streamsWrite.ts) and to verify (streamsVerify.ts). Only a hash of each name stays in memory.
 * Consumer groups are paused meanwhile (groupsRestore.ts), and queues are suspended (queuesRestore.ts).
 *
 * An interrupted restore can be run again. It succeeds only after it has read all streams back and found them equal to the file.
 */

import { LogError } from '../../client/node.ts';
import { maxStreamsInWrite } from '../../database/schema/limits.ts';
import { formatOfFirstOffset } from '../../protocol/formats/logFormats.ts';
import { resumeHint, withResumeHint, wordsOf } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import { ExitError } from '../shared/exitError.ts';
import type { RestoreJob } from './jobs.ts';
import { writeInLogOrder } from './logOrder.ts';
import { skipOldOffsets } from './newOffsets.ts';
import type { Totals } from './streamsFile.ts';
import type { StreamsPlan } from './streamsPlan.ts';
import { type LateLimits, verifyAndPlace } from './streamsVerify.ts';
import { writeStreams } from './streamsWrite.ts';

const conflictHint =
  'Another restore or a program is writing to this cluster. Stop it, or let the other restore finish.';

export async function restoreStreams(plan: StreamsPlan, job: RestoreJob): Promise<Totals> {
  const { signal, warn } = job;
  const { groups, queues, checkpoint } = plan;
  try {
    const totals = plan.verified ?? (await writeAndVerify(plan, job));
    // Without queues, a repeated restore can compare the streams again, so it needs no checkpoint from here on.
    if (queues.count === 0) await checkpoint.remove();
    else if (!groups.isInUse && !plan.verified) await checkpoint.write(totals);
    await queues.release();
    await groups.resumeDeadGroups();
    await queues.untilReady();
    await groups.resume();
    await checkpoint.remove();
    const expired = plan.names.size - totals.streams;
    if (expired > 0) warn(`Left out, because their expiry or cleanup was due: ${counted(expired, 'stream')}.\n`);
    if (plan.header.stale) warn('The streams were saved with --stale: their newest messages may be missing.\n');
    warn(
      'Streams have new offsets, so readers must start again. Forks are now ordinary streams.\n' +
        'Not restored: producers and Stream-Seq.\n',
    );
    return { ...totals, groups: groups.count || undefined };
  } catch (error) {
    if (signal.aborted || !(error instanceof LogError)) throw withResumeHint(error, signal);
    const words = error.code === 'OFFSET_CONFLICT' ? `${error.message}\n${conflictHint}` : wordsOf(error);
    throw new ExitError('partly', `${words}\n${resumeHint}`);
  }
}

async function writeAndVerify(plan: StreamsPlan, job: RestoreJob): Promise<Totals> {
  const { groups, queues } = plan;
  if (!groups.isInUse) {
    await groups.createPaused();
    await queues.suspend();
    await groups.restoreTenants();
    const hasLeapt = await skipOldOffsets(plan.header, plan.calls, job);
    if (groups.count + queues.count > 0) await plan.checkpoint.begin();
    const takesTimes = hasLeapt && (plan.format ?? formatOfFirstOffset) >= formatOfFirstOffset;
    const complete = await writeInLogOrder(plan, job, takesTimes);
    // This too relies on new offsets that follow the old ones, and on nodes that take a job's time.
    if (takesTimes) await plan.waitingJobs.add(plan.calls, job);
    if (complete.size + plan.waitingJobs.added < plan.names.size) await writeStreams(plan, job, complete);
  }
  const { totals, lateLimits } = await verifyAndPlace(plan, job);
  await groups.markLetters();
  await setLimits(lateLimits, plan);
  if (!groups.isInUse) await groups.requirePaused();
  return totals;
}

async function setLimits(appends: readonly LateLimits[], { calls }: StreamsPlan): Promise<void> {
  for (let from = 0; from < appends.length; from += maxStreamsInWrite)
    await calls.appendAll(appends.slice(from, from + maxStreamsInWrite).map((append) => JSON.stringify(append)));
}
