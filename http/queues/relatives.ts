/**
 * `POST /v1/queues/NAME/relatives`: counts the other jobs that deleting a queue, or cancelling or discarding some of its jobs, would
 * reach (R164, R165). Each must be counted once, so one call goes through all of them, and lets the node work between its pages.
 */

import { setImmediate } from 'node:timers/promises';
import type { StreamsFacade } from '../../actors/facade.ts';
import { recordToFind } from '../../api/jobs.ts';
import * as api from '../../api/queueDeletion.ts';
import {
  asJob,
  asOpenJob,
  errorOf,
  type JobRow,
  openLetterOf,
  queueNamed,
  recordsIn,
  shownStateOf,
  type Table,
  tenantOf,
} from '../../database/reading/jobState.ts';
import { hasTies, isOpen, storedStates } from '../../database/schema/jobMetadata.ts';
import { storedStateOf } from '../../database/schema/jobNames.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import { route } from '../routing/route.ts';
import { viewToRead } from '../streams/views.ts';
import type { Queue } from './calls.ts';
import { errorOfDead } from './deadJobs.ts';
import { type Filter, filterOf, matchesError } from './filter.ts';
import { finishRead, streamsFor } from './reads.ts';
import { readOutcome } from './snapshots.ts';

const rowsInPage = 2_000;

export const countRelatives = route(api.countRelatives, async ({ edge, ctx, params: { name }, query, body }) => {
  const view = await viewToRead(edge.node, ctx, query);
  const { table } = view;
  const group = queueNamed(table, name);
  if (!group || !hasFamilies(table)) return finishRead(edge, ctx, { descendants: 0, parents: 0 });

  const streams = streamsFor(edge, query.timeout);
  const filter = Object.values(body).some((value) => value !== undefined) ? filterOf(name, 'cancel', body) : undefined;
  const chosen = new Set<StreamId>();
  const descendants = new Set<StreamId>();
  const parents = new Set<StreamId>();
  for (const page of pagesOf(table, name, filter)) {
    for (const record of page) {
      if (!hasTies(record.job) || (filter && !(await isChosen(streams, { view, group }, record, filter)))) continue;
      chosen.add(record.id);
      addDescendants(table, record.id, descendants);
      // The parent of a dead job has got its outcome already.
      if (isOpen(record.job) && record.job.parent !== undefined) parents.add(record.job.parent);
    }
    await setImmediate();
    if (ctx.hasLeft) break;
  }
  const countOpen = (ids: Set<StreamId>): number =>
    [...ids.difference(chosen)].filter((id) => asOpenJob(table.get(id))).length;
  return finishRead(edge, ctx, {
    descendants: countOpen(descendants),
    parents: countOpen(parents.difference(descendants)),
  });
});

/** Most clusters have no job that calls another, and then no queue has to be read. */
const hasFamilies = ({ jobs, groups }: Table): boolean =>
  jobs.hasChildren || groups.all.some(({ row }) => jobs.hasAnyWithSteps(row.name));

/** The table may change between two pages. Deleting a job that is done or cancelled ends no other. */
function* pagesOf(table: Table, queue: string, filter: Filter | undefined): Iterable<readonly JobRow[]> {
  if (filter?.ids) return yield filter.ids.flatMap((id) => asJob(table.named(recordToFind(queue, id))) ?? []);
  const states = filter?.state
    ? [storedStateOf(filter.state)]
    : storedStates.filter((state) => state !== 'done' && state !== 'cancelled');
  for (const state of states)
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: JobRow[] = Iterator.from(recordsIn(table, queue, state, after))
        .take(rowsInPage)
        .toArray();
      yield page;
      after = page.at(-1)?.name;
    }
}

async function isChosen(
  streams: StreamsFacade,
  { view, group }: Queue,
  record: JobRow,
  { state, tenant, error }: Filter,
): Promise<boolean> {
  const { table } = view;
  const own = shownStateOf(table, group, record);
  if (state ? own !== state : !isOpen(record.job)) return false;
  if (tenant !== null && tenantOf(table, record) !== tenant) return false;
  if (isOpen(record.job)) return matchesError(errorOf(group, record), error);
  // Before log format 11, no dead job relays a cancellation, so discarding it ends nothing.
  if (!record.job.relaysCancel || !openLetterOf(table, group, record)) return false;
  const outcome = error === null ? undefined : await readOutcome(streams, { view, record });
  return matchesError(outcome && errorOfDead(outcome), error);
}

/** This includes the finished jobs through which a cancellation passes. */
function addDescendants(table: Table, root: StreamId, descendants: Set<StreamId>): void {
  const family = [root];
  for (const parent of family)
    for (const child of table.jobs.childrenOf(parent, Infinity)) {
      if (!descendants.has(child)) family.push(child);
      descendants.add(child);
    }
}
