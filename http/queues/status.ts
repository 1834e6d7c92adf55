/** `GET /v1/queues/NAME/job`: the status of one job. */

import { invalid, orThrow } from '../../api/errors.ts';
import * as api from '../../api/jobs.ts';
import { maxTimeoutMs } from '../../api/parsing/query.ts';
import { type JobRow, stepsOf } from '../../database/reading/jobState.ts';
import { isOpen } from '../../database/schema/jobMetadata.ts';
import { siblingOf } from '../../database/schema/jobNames.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { waitForLetters } from '../groups/deaths.ts';
import { answered, JsonText, route } from '../routing/route.ts';
import { type Queue, readyQueue } from './calls.ts';
import { type FoundDeadJob, requireDeadJob } from './deadJobs.ts';
import { deadJobJson, jobJson } from './jobJson.ts';
import { waitForJobs } from './outcomes.ts';
import { finishRead, queueToRead, streamsFor } from './reads.ts';
import { readContents, recordNamed, type Snapshot, snapshotOf } from './snapshots.ts';

export const getJob = route(api.getJob, async ({ edge, ctx, turn, params: { name }, query }) => {
  const { id, wait, timeout } = query;
  if (timeout === 0 && !wait) throw invalid(`without wait, timeout must be an integer from 1 to ${maxTimeoutMs}`);
  await (wait ? waitForJobs(edge, ctx, name, [id], query) : queueToRead(edge, ctx, name, query, [id]));
  for (let hasAwaitedLetter = false; !ctx.hasLeft;) {
    const queue = orThrow(readyQueue(edge, name));
    const record = recordNamed(queue, api.recordToFind(name, id));
    if (!record) {
      const dead = await requireDeadJob(turn.counting(streamsFor(edge, timeout)), queue, id);
      if (dead) return finishRead(edge, ctx, new JsonText(readableDeadJobJson(edge, ctx, dead, query.value)));
      continue;
    }
    // A dead job without a letter would look discarded. If the letter is late, the job is still shown.
    if (record.job.state === 'dying' && !hasAwaitedLetter) {
      turn.pass();
      await waitForLetters(edge.node.streams, queue.group.row.id, queue.group.dying, timeout);
      hasAwaitedLetter = true;
      continue;
    }
    const snapshot = readableSnapshotOf(edge, ctx, queue, record);
    await turn.expect(record.bytes + (snapshot.steps?.bytes ?? 0));
    const contents = await readContents(turn.counting(streamsFor(edge, timeout)), snapshot);
    if (contents !== 'outdated') return finishRead(edge, ctx, new JsonText(jobJson(snapshot, contents, query.value)));
  }
  return answered;
});

/** A letter shows what the record has shown, so the right to read the record is enough. The tries need their own right. */
export function readableDeadJobJson({ access }: Edge, ctx: Exchange, dead: FoundDeadJob, withValue: boolean): string {
  const hidesTries = access.refusalOf(ctx, [`read=${siblingOf(dead.listed.record, 'attempts')}`]);
  return deadJobJson(hidesTries ? { ...dead, listed: { ...dead.listed, attempts: [] } } : dead, withValue);
}

/** A token may have the right to read only the job's record. That holds an error only once the job is dead. */
export function readableSnapshotOf({ access }: Edge, ctx: Exchange, queue: Queue, record: JobRow): Snapshot {
  const snapshot = snapshotOf(queue, record);
  const { status, progress, attempts } = snapshot;
  const steps = isOpen(record.job) ? snapshot.steps : stepsOf(queue.view.table, record);
  const mayRead = (folder: 'progress' | 'attempts' | 'steps'): boolean =>
    !access.refusalOf(ctx, [`read=${siblingOf(record.name, folder)}`]);
  const seesTries = mayRead('attempts');
  return {
    ...snapshot,
    status: seesTries || status.state === 'dead' ? status : { ...status, error: undefined },
    progress: mayRead('progress') ? progress : undefined,
    attempts: seesTries ? attempts : undefined,
    steps: steps && mayRead('steps') ? steps : undefined,
  };
}
