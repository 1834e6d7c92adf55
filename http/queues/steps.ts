/** `GET /v1/queues/NAME/steps`, `POST …/step` and `POST …/send`. Parking a job is one way to release it (workers.ts). */

import { isError, type StreamsFacade, type StreamsView } from '../../actors/facade.ts';
import type { BodyOf } from '../../api/call.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import { recordToFind } from '../../api/jobs.ts';
import * as api from '../../api/steps.ts';
import { originOf } from '../../database/reading/jobMessages.ts';
import { isActive, type JobRow, stepsOf } from '../../database/reading/jobState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { offsetText } from '../../database/schema/envelopes.ts';
import { nameError } from '../../database/schema/limits.ts';
import { noMessage } from '../../database/schema/requests.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { membersIn } from '../../protocol/formats/json.ts';
import { formatOfFamilies } from '../../protocol/formats/logFormats.ts';
import { errorFor } from '../groups/calls.ts';
import { renewalWith } from '../groups/settlements.ts';
import { answered, JsonText, route } from '../routing/route.ts';
import { commit } from '../streams/calls.ts';
import { denialToCall } from '../streams/queueRights.ts';
import { denialToAppend } from '../streams/transactions.ts';
import { activeQueue, noSuchJob } from './access.ts';
import { newIdFor } from './adding.ts';
import { declareQueue, findQueue, readyQueue } from './calls.ts';
import { requireDeadJob } from './deadJobs.ts';
import { appendForEvent, appendsForStep, parseAppends } from './newStep.ts';
import { finishRead, queueToRead, streamsFor } from './reads.ts';
import { readFirst, recordNamed } from './snapshots.ts';
import { failingJson, stepJson } from './stepJson.ts';
import { readSteps } from './storedSteps.ts';
import { leasedJobOf, renew } from './workers.ts';

export const listSteps = route(api.listSteps, async ({ edge, ctx, turn, params: { name }, query }) => {
  await queueToRead(edge, ctx, name, query, [query.id]);
  while (!ctx.hasLeft) {
    const queue = orThrow(readyQueue(edge, name));
    const record = recordNamed(queue, recordToFind(name, query.id));
    if (!record && !(await requireDeadJob(turn.counting(streamsFor(edge, query.timeout)), queue, query.id))) continue;
    const row = record && stepsOf(queue.view.table, record);
    if (!row) return finishRead(edge, ctx, { steps: [], count: 0 });
    await turn.expect(row.bytes);
    const listed = await listStepsAfter(turn.counting(streamsFor(edge, query.timeout)), queue.view, row, query.after);
    if (listed !== 'outdated') return finishRead(edge, ctx, listed);
  }
  return answered;
});

/** An offset belongs to one stream. So if no message has it, the caller knows the steps of an earlier job with this id, and gets all. */
async function listStepsAfter(
  streams: StreamsFacade,
  view: StreamsView,
  row: StreamRow,
  after: Lamport | undefined,
): Promise<JsonText | 'outdated'> {
  let known: ReadonlySet<string> | undefined;
  const fold = await readSteps(streams, view, row, ({ steps }, offset) => {
    if (offset === after) known = new Set(steps.values().map(stepJson));
  });
  if (fold === 'outdated') return fold;
  const steps = Array.from(fold.steps.values(), stepJson).filter((step) => !known?.has(step));
  const partial = known ? ',"is_partial":true' : '';
  const failing = Array.from(fold.failing.values(), (step) => failingJson(step, view.wallClock.now()));
  const emitters = [...fold.emitters].filter((name) => !fold.steps.has(name));
  const emitting = emitters.length > 0 ? `,"emitters":${JSON.stringify(emitters)}` : '';
  const lists = `"steps":[${steps}]${failing.length > 0 ? `,"failing":[${failing}]` : ''}`;
  return new JsonText(`{${lists}${emitting},"count":${row.count},"offset":"${offsetText(row.tail)}"${partial}}`);
}

/** The step is in one write with a renewal, so a try that has lost its lease stores nothing. */
export const storeStep = route(api.storeStep, async (input) => {
  const { edge, ctx, params, body, write } = input;
  const attachments = parseAppends(body.appends);
  const { queue, record } = await leasedJobOf(edge, params.name, body.receipt, write);
  if (!record) return renew(input); // The job is cancelled or the lease is lost, and the renewal says which.
  const childQueue = (body.job ?? body.all)?.queue;
  // The repeat of a keyed call may reach a node of the previous release, which must make the same write.
  const inherits = childQueue && (body.all || write.key === undefined || queue.view.format >= formatOfFamilies);
  const headers = inherits ? await readHeaders(streamsFor(edge, write.timeoutMs), queue.view, record) : undefined;
  const firstId = childQueue && newIdFor(edge, write);
  const newId = (index: number): string =>
    (index === 0 && firstId) || newIdFor(edge, { ...write, body: Buffer.from(`${firstId} ${index}`) });
  const isTooLate = await isWaitTooLate(streamsFor(edge, write.timeoutMs), queue.view, record, body);
  const owner = { record: record.name, headers, backoff: queue.group.row, seed: body.receipt.lease, isTooLate, newId };
  const appends = appendsForStep(owner, body, attachments);
  orThrow(denialToAppend(edge, ctx, appends));
  if (childQueue) {
    for (const { head } of appends)
      if (head.expected === noMessage) orThrow(denialToCall(edge, ctx, head.name, body.job?.relay));
    await declareQueue(edge, ctx, childQueue, write);
  }
  return renew(input, renewalWith(body.receipt, appends));
});

async function readJob(streams: StreamsFacade, view: StreamsView, record: StreamRow): Promise<StreamMessage> {
  const first = await readFirst(streams, view, record);
  if (!first) throw new HttpError('QUEUE_NOT_READY', "the job's record was moved or removed while it was being read");
  return first;
}

async function readHeaders(streams: StreamsFacade, view: StreamsView, record: StreamRow): Promise<string | undefined> {
  return membersIn((await readJob(streams, view, record)).value)?.get('headers');
}

async function isWaitTooLate(
  streams: StreamsFacade,
  view: StreamsView,
  record: JobRow,
  { name, events, at }: BodyOf<typeof api.storeStep>,
): Promise<boolean> {
  const row = stepsOf(view.table, record);
  if (!row || !events || at === undefined || at >= view.wallClock.now()) return false;
  const fold = await readSteps(streams, view, row);
  const { addedAt } = originOf(await readJob(streams, view, record));
  return fold !== 'outdated' && fold.isTooLate(name, events, at, Date.parse(addedAt));
}

/** In a queue that is not ready, the leader would take the event for an ordinary message. */
export const sendEvent = route(api.sendEvent, async ({ edge, ctx, params: { name }, body, write }) => {
  const { view, group } = await findQueue(edge, name, write).catch((error: unknown) => {
    // The library adds jobs without declaring their queue, so a job can be there before any worker has done that.
    const now = edge.node.streams.view();
    const isMissing = error instanceof HttpError && error.code === 'QUEUE_NOT_FOUND';
    if (!isMissing || isError(now) || !now.table.named(recordToFind(name, body.id))) throw error;
    return declareQueue(edge, ctx, name, write);
  });
  if (!isActive(group)) await activeQueue(edge, name, view, write.timeoutMs);
  const stream = api.stepsToFind(name, body.id);
  if (nameError(stream)) throw noSuchJob(name, body.id);
  const { head } = await commit(edge, ctx, [appendForEvent(stream, body)], write);
  if (head?.kind !== 'refused') return undefined;
  throw head.reason === 'jobNotFound' ? noSuchJob(name, body.id) : errorFor(head, name);
});
