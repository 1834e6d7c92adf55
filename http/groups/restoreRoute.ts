/** `POST /v1/restore`: sets the positions of paused groups, and resumes groups, in one write (R82). It also begins and ends the restore of queues. */

import type { StreamsView } from '../../actors/facade.ts';
import type { GroupRequest } from '../../actors/protocol/groups/requests.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import { formatOfJobs, formatOfRestoredGroups } from '../../actors/protocol/streams/limits.ts';
import type { RefusalReason } from '../../actors/protocol/streams/operations.ts';
import { refuse, sendNothing } from '../answer/answer.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { requireRights } from '../auth/routeRights.ts';
import { refusalIn } from '../cluster/clusterRoutes.ts';
import { putQueues, releasesFor } from '../queues/restoring.ts';
import { nextToken } from '../request/lamportTime.ts';
import { callOf } from '../request/writes.ts';
import { setHeaders } from '../streams/answers.ts';
import { submit, type WriteNeeds } from '../streams/calls.ts';
import { viewAt } from '../streams/views.ts';
import { denialToUse, groupFailureOf } from './calls.ts';
import { type Restoration, restorationIn } from './restoration.ts';

/** A call with an empty body writes nothing. It shows whether the cluster can restore groups. */
export async function postRestore(edge: WriteNeeds, ctx: Exchange): Promise<void> {
  const call = await callOf(edge, ctx);
  if (!call) return;
  const restoration = restorationIn(call.body);
  if (restoration instanceof HttpError) return refuse(ctx, restoration);
  const view = await viewAt(edge.node, { timeoutMs: call.timeoutMs, linearizable: true });
  if (view instanceof HttpError) return refuse(ctx, view);
  if (view.format < (restoration.queues || restoration.firstOffset ? formatOfJobs : formatOfRestoredGroups))
    return refuse(ctx, new HttpError('FORMAT_TOO_OLD', `the cluster uses log format ${view.format}`));
  if (restoration.firstOffset) return skipOffsets(edge, ctx, restoration.firstOffset, view);
  const ids = new Map<string, GroupId>();
  for (const name of new Set([...restoration.positions.map(({ group }) => group), ...restoration.resume])) {
    const row = view.table.groups.named(name)?.row;
    if (!row) return refuse(ctx, groupFailureOf('groupNotFound', name));
    const denial = denialToUse(edge, ctx, row);
    if (denial) return refuse(ctx, denial);
    ids.set(name, row.id);
  }
  const requests = requestsFor(restoration, ids, view);
  if (requests instanceof HttpError) return refuse(ctx, requests);
  setHeaders(ctx, { 'Lamport-Time': nextToken(call.lamportTime, view.commit) });
  const queues = restoration.queues ?? (restoration.isEnd ? releasesFor(edge, ctx, view) : []);
  if (!(await putQueues(edge, ctx, queues, call))) return;
  if (requests.length === 0) return sendNothing(ctx);
  const steps = requests.map((head) => ({ head, messages: [] }));
  const result = await submit(edge, ctx, steps, call);
  if (result?.head?.kind === 'refused') refuse(ctx, errorFor(result.head.reason));
  else if (result) sendNothing(ctx);
}

/** Offsets and lease numbers are Lamport times, so all later ones are at least `firstOffset`. */
async function skipOffsets(edge: WriteNeeds, ctx: Exchange, firstOffset: number, view: StreamsView): Promise<void> {
  const denial = requireRights(edge, ctx, ['write']);
  if (denial) return refuse(ctx, denial);
  if (view.table.size > 0 && view.commit < firstOffset)
    return refuse(ctx, invalid('"first_offset" needs a new cluster, but this one has streams'));
  const outcome = await edge.node.order({ revision: null, change: { first_offset: firstOffset } });
  if (outcome.kind !== 'done') return refuse(ctx, refusalIn(outcome), true);
  setHeaders(ctx, { 'Lamport-Time': view.commit });
  sendNothing(ctx);
}

function requestsFor(
  { positions, resume }: Restoration,
  ids: ReadonlyMap<string, GroupId>,
  view: StreamsView,
): GroupRequest[] | HttpError {
  const idOf = (name: string): GroupId => ids.get(name) as GroupId;
  const requests: GroupRequest[] = [];
  for (const { group, stream, acknowledged, ...state } of positions) {
    const row = view.table.named(stream);
    // A stream of another group gets the same answer as a missing one, because the caller may have no right to know of it.
    if (!row || !view.table.groups.covering(stream).some((each) => each.row.name === group))
      return groupFailureOf('streamNotInGroup', group);
    requests.push({ kind: 'place', group: idOf(group), stream: row.id, count: row.cut.count + acknowledged, ...state });
  }
  for (const group of resume) requests.push({ kind: 'control', group: idOf(group), action: 'resume', stream: null });
  return requests;
}

function errorFor(reason: RefusalReason): HttpError {
  if (reason === 'groupDiffers') return new HttpError('GROUP_RUNNING');
  if (reason === 'groupNotFound') return new HttpError('GROUP_NOT_FOUND', 'one of the groups has just been deleted');
  if (reason === 'streamNotInGroup')
    return new HttpError('STREAM_NOT_FOUND', 'one of the streams has just been deleted');
  return invalid('a position lies outside its stream, or has failures although no message follows it');
}
