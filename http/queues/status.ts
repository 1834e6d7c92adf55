/** `GET /v1/queues/NAME/job`: the status of one job. */
import { streamOf } from '../../actors/protocol/jobs/names.ts';
import type { StreamRow } from '../../actors/protocol/streams/rows.ts';
import { refuse } from '../answer/answer.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import type { LiveExchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { booleanOf, parametersOf } from '../request/query.ts';
import { activeQueue } from './access.ts';
import { denialToFollow, queueToRead, readyQueue, sendRead, streamsFor, timeoutIn } from './calls.ts';
import { jobJson } from './jobJson.ts';
import { awaitJobs } from './outcomes.ts';
import { readContents, recordNamed, type Snapshot, snapshotOf } from './snapshots.ts';

export async function getJob(edge: Edge, ctx: LiveExchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['id', 'value', 'wait', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const id = query.get('id');
  if (!id) return refuse(ctx, invalid('id must be the id of a job'));
  const withValue = booleanOf(query, 'value', false);
  if (withValue instanceof HttpError) return refuse(ctx, withValue);
  const waits = booleanOf(query, 'wait', false);
  if (waits instanceof HttpError) return refuse(ctx, waits);
  const ready = waits
    ? await awaitJobs(edge, ctx, name, [id], query)
    : (denialToFollow(edge, ctx, name, [id]) ?? (await queueToRead(edge, ctx, name, query, [id])));
  if (ready instanceof HttpError) return refuse(ctx, ready);
  for (let hasAwaitedLetter = false; !ctx.res.closed; ) {
    const queue = readyQueue(edge, name);
    if (queue instanceof HttpError) return refuse(ctx, queue);
    const record = recordNamed(queue, streamOf(name, id));
    if (!record)
      return refuse(
        ctx,
        new HttpError('JOB_NOT_FOUND', `the queue ${JSON.stringify(name)} has no job ${JSON.stringify(id)}`),
      );
    // A dead job without a letter would look discarded. If the letter is late, the job is still shown.
    if (record.job.state === 'dying' && !hasAwaitedLetter) {
      await activeQueue(edge, name, queue.view, timeoutIn(query));
      hasAwaitedLetter = true;
      continue;
    }
    const snapshot = readablePartOf(edge, ctx, snapshotOf(queue, record));
    const contents = await readContents(streamsFor(edge, query), snapshot);
    if (contents instanceof HttpError) return refuse(ctx, contents);
    if (contents !== 'outdated') return sendRead(edge, ctx, jobJson(snapshot, contents, withValue));
  }
}

/** A token may have the right to read only the job's record. */
function readablePartOf({ access }: Edge, { req }: LiveExchange, snapshot: Snapshot): Snapshot {
  const readable = (row: StreamRow | undefined): StreamRow | undefined =>
    row && access.refusalOf(req, [`read=${row.name}`]) ? undefined : row;
  return { ...snapshot, progress: readable(snapshot.progress), attempts: readable(snapshot.attempts) };
}
