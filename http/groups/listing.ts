/** `GET /v1/groups` and `GET /v1/groups/NAME`: the settings of consumer groups, and how far behind they are. */

import type { StreamsView } from '../../actors/facade.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import { covers, type GroupRow, type Position } from '../../actors/protocol/groups/rows.ts';
import { tenantWaitOf } from '../../actors/protocol/groups/waits.ts';
import { offsetText, timeText } from '../../actors/protocol/streams/envelopes.ts';
import { hasRouting } from '../../actors/protocol/streams/rows.ts';
import { refuse, send, sendJson } from '../answer/answer.ts';
import { HttpError } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import type { Edge } from '../edge.ts';
import { queueFieldsOf } from '../queues/settings.ts';
import { booleanOf, parametersOf } from '../request/query.ts';
import { viewFor } from '../streams/views.ts';
import { denialToLook, groupFailureOf } from './calls.ts';
import { openCountOf } from './letters.ts';
import { limitCauseOf, limitJsonOf, rateUseOf } from './limitStatus.ts';

type Needs = Pick<Edge, 'node' | 'access' | 'groupMonitor'>;

export const shownStreams = 20;
/** The limit for each of the lists of leases, back-offs and pauses. */
export const shownPositions = 500;

export const settingsOf = ({
  name,
  streams,
  leaseMs,
  backoffMs,
  maxBackoffMs,
  tries,
  isPaused,
  limits,
  queue,
}: GroupRow): object => ({
  group: name,
  streams,
  lease_ms: leaseMs,
  backoff_ms: backoffMs,
  tries,
  max_backoff_ms: maxBackoffMs,
  paused: isPaused,
  limit: limitJsonOf(limits?.limit),
  tenant_limit: limitJsonOf(limits?.tenantLimit),
  queue: queue && queueFieldsOf(queue),
});

/** A dying position is held like a back-off, but it waits for its dead letter, and gets no further try. */
export const isDying = ({ isBackingOff }: Position): boolean => isBackingOff === 'forLetter';
export const waitsForRetry = (position: Position): boolean => !!position.isBackingOff && !isDying(position);

const summaryOf = ({ groupMonitor }: Needs, view: StreamsView, group: Group): object => ({
  ...settingsOf(group.row),
  lag: group.lag,
  leased: group.leased,
  backing_off: group.backingOff,
  dead: openCountOf(view, group),
  replaying: group.letters.replaying,
  paused_streams: group.pausedStreams,
  waits_for: limitCauseOf(group, view.streamClock()),
  rate_used: rateUseOf(group, null, group.reserved, view.streamClock()),
  stalled: groupMonitor.stallOf(view, group),
});

function positionOf(table: StreamsView['table'], group: Group, position: Position) {
  const { lease, failures, error, isBackingOff, backoff, isPaused } = position;
  const stream = table.streams.get(position.stream);
  return {
    stream: stream?.row.name,
    lag: stream ? group.lagOf(stream) : 0,
    worker: lease?.worker ?? null,
    failures,
    ...(stream &&
      hasRouting(stream.row.settings) && {
        tenant: stream.row.settings.tenant,
        priority: stream.row.settings.priority,
      }),
    ...(error !== null && { error }),
    ...(isBackingOff === 'forArchive' && { waits_for_archive: true }),
    ...(isDying(position) && { dying: true }),
    ...(waitsForRetry(position) && backoff && { retry_at: timeText(backoff.until) }),
    ...(isPaused && { paused: true }),
  };
}

function exactPositionOf(view: StreamsView, group: Group, position: Position): object {
  const shown = positionOf(view.table, group, position);
  const clock = view.streamClock();
  const isReady = shown.lag > 0 && !group.held.has(position.stream) && !group.row.isPaused;
  const wait = isReady ? tenantWaitOf(group, shown.tenant ?? '', clock) : undefined;
  const waitMs = (wait?.until ?? Infinity) - clock;
  return {
    ...shown,
    acknowledged_to: position.count > 0 ? offsetText(position.offset) : undefined,
    waits_for: wait?.cause,
    waits_until: Number.isFinite(waitMs) ? timeText(Math.ceil(view.wallClock.now() + waitMs)) : undefined,
  };
}

/** The first `count` items in this order. It never holds or sorts more than twice as many, however many there are. */
export function firstOf<T>(items: Iterable<T>, count: number, compare: (a: T, b: T) => number): T[] {
  let kept: T[] = [];
  let worst: T | undefined;
  for (const item of items) {
    if (worst !== undefined && compare(item, worst) >= 0) continue;
    if (kept.push(item) < 2 * count) continue;
    kept = kept.sort(compare).slice(0, count);
    worst = kept.at(-1);
  }
  return kept.sort(compare).slice(0, count);
}

/** The tracked streams with the most lag, the oldest leases, the back-offs with the most failures, and the oldest paused streams. */
export function streamListsOf({ table }: Pick<StreamsView, 'table'>, group: Group) {
  const [leased, waiting, paused]: [Position[], Position[], Position[]] = [[], [], []];
  group.sweep();
  for (const position of group.held.values()) {
    if (position.lease) leased.push(position);
    if (waitsForRetry(position)) waiting.push(position);
    if (position.isPaused) paused.push(position);
  }
  const shown = (position: Position) => positionOf(table, group, position);
  const behind = firstOf(group.lags, shownStreams, (a, b) => b[1] - a[1] || a[0] - b[0]);
  return {
    behind: behind.map(([id]) => shown(group.positionIn(id))),
    leases: firstOf(leased, shownPositions, (a, b) => (a.lease?.number ?? 0) - (b.lease?.number ?? 0)).map(shown),
    backoffs: firstOf(waiting, shownPositions, (a, b) => b.failures - a.failures || a.stream - b.stream).map(shown),
    pauses: firstOf(paused, shownPositions, (a, b) => a.stream - b.stream).map(shown),
  };
}

/** The oldest tracked streams that have lag, but no lease, back-off or pause. */
function waitingOf({ table }: StreamsView, group: Group): object[] {
  const ids = [...group.lags.keys()].filter((id) => !group.held.has(id));
  return firstOf(ids, shownStreams, (a, b) => a - b).map((id) => positionOf(table, group, group.positionIn(id)));
}

/** The tenants with the most lag. The list is left out if no stream with lag has a tenant. */
function tenantsOf(view: StreamsView, group: Group): object[] | undefined {
  const clock = view.streamClock();
  const first = firstOf(
    group.tenants.values(),
    shownStreams + 1,
    (a, b) => b.lag - a.lag || (a.name < b.name ? -1 : 1),
  );
  const named = first.filter(({ name }) => name !== '').slice(0, shownStreams);
  if (named.length === 0) return undefined;
  return named.map((tenant) => ({
    tenant: tenant.name,
    lag: tenant.lag,
    leased: tenant.leased,
    rate_used: rateUseOf(group, tenant.name, tenant.reserved, clock),
    waits_for: tenant.lanes.some((lane) => lane?.size) ? group.obstacleOf(tenant, clock)?.kind : undefined,
  }));
}

/** Lists the groups whose streams the caller may read. With `stream`, it lists those that read it, with their positions there. */
export async function listGroups(edge: Needs, ctx: Exchange): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['stream', 'history', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const withHistory = booleanOf(query, 'history', false);
  if (withHistory instanceof HttpError) return refuse(ctx, withHistory);
  const view = await viewFor(edge.node, ctx, query);
  if (view instanceof HttpError) return refuse(ctx, view);
  const name = query.get('stream');
  const stream = name === undefined ? undefined : view.table.named(name);
  const groups = view.table.groups.all
    .filter(({ row }) => (name === undefined || covers(row.streams, name)) && !denialToLook(edge, ctx, row))
    .sort((a, b) => (a.row.name < b.row.name ? -1 : 1))
    .map((group) => ({
      ...summaryOf(edge, view, group),
      ...(withHistory && { history: edge.groupMonitor.historyOf(view, group) }),
      ...(stream?.isDeleted === false && { position: exactPositionOf(view, group, group.positionIn(stream.id)) }),
    }));
  send(ctx, 200, 'application/x-ndjson', groups.map((group) => `${JSON.stringify(group)}\n`).join(''));
}

export async function getGroup(edge: Needs, ctx: Exchange, name: string): Promise<void> {
  const query = parametersOf(ctx.req.url ?? '', ['waiting', 'consistency', 'timeout']);
  if (query instanceof HttpError) return refuse(ctx, query);
  const withWaiting = booleanOf(query, 'waiting', false);
  if (withWaiting instanceof HttpError) return refuse(ctx, withWaiting);
  const view = await viewFor(edge.node, ctx, query);
  if (view instanceof HttpError) return refuse(ctx, view);
  const group = view.table.groups.named(name);
  if (!group) return refuse(ctx, groupFailureOf('groupNotFound', name));
  const denial = denialToLook(edge, ctx, group.row);
  if (denial) return refuse(ctx, denial);
  sendJson(ctx, 200, {
    ...summaryOf(edge, view, group),
    lagging_streams: group.laggingStreams,
    ...streamListsOf(view, group),
    waiting: withWaiting ? waitingOf(view, group) : undefined,
    tenants: tenantsOf(view, group),
  });
}
