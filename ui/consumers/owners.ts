/** Shows a queue or a workflow as one thing: which streams are its own, and which row stands for its groups. Pure. */

import type { GroupSummary } from '../../client/index.ts';
import type { GroupJson } from '../../client/wire.ts';
import { folderOf, isOrderedFolder, keyOf, prefixOf, streamOf } from '../../database/schema/jobNames.ts';
import { listLink } from '../queues/address.ts';
import { queueLink, type Worker, workflowLink } from './kinds.ts';

/** The job or the workflow instance that a stream belongs to. */
export interface Owner {
  readonly kind: 'queue' | 'workflow';
  readonly name: string;
  /** Undefined for a queue's sequences and schedules, which have many jobs. */
  readonly id: string | undefined;
  /** False for a job's record and an instance's events. */
  readonly isHelper: boolean;
}
type Named = Pick<Worker, 'kind' | 'name'>;

function ownerIn({ kind, name }: Named, stream: string): Owner | undefined {
  const after = (prefix: string) => (stream.startsWith(prefix) ? stream.slice(prefix.length) : undefined);
  if (kind === 'queue' && after(prefixOf(name))) {
    const folder = folderOf(stream);
    const key = keyOf(stream);
    return { kind, name, id: isOrderedFolder(folder) ? undefined : key, isHelper: !!folder };
  }
  if (kind !== 'workflow') return undefined;
  // An id may contain slashes, but the key of a task does not.
  const helped = after(`snapshots/${name}/`) ?? after(`tasks/${name}/`)?.replace(/\/[^/]*$/, '');
  const id = helped ?? after(`${name}/`);
  return id ? { kind, name, id, isHelper: !!helped } : undefined;
}

export function ownerOf(workers: readonly Named[], stream: string): Owner | undefined {
  const owners = workers.flatMap((worker) => ownerIn(worker, stream) ?? []);
  // The prefix of a workflow that is called `jobs` or `tasks` covers the streams of others too.
  return owners.find(({ kind, isHelper }) => isHelper || kind === 'queue') ?? owners[0];
}

/** The streams that a job or an instance with this id would have. */
export const streamsFor = (workers: readonly Named[], id: string): string[] =>
  workers.flatMap(({ kind, name }) =>
    kind === 'group' ? [] : kind === 'queue' ? streamOf(name, id) : `${name}/${id}`,
  );

export const pageOf = ({ kind, name, id }: Named & Partial<Pick<Owner, 'id'>>): string =>
  kind === 'group' ? `#consumers/${name}` : (kind === 'queue' ? queueLink : workflowLink)(name, id);
/** The open dead letters of a workflow are its failed instances, which its own page lists. */
export const failuresPageOf = ({ kind, name }: Named): string =>
  kind === 'workflow' ? workflowLink(name) : kind === 'queue' ? listLink(name, 'dead') : `#consumers/${name}/dead`;
export const retriesPageOf = (named: Named): string =>
  named.kind === 'queue' ? listLink(named.name, 'retrying') : pageOf(named);

/**
 * The jobs and instances that a search names exactly, among the streams that it has found. `only` is set if there is just one, and
 * no other stream has that text as the end of its name.
 */
export function itemsNamed(workers: readonly Named[], streams: readonly string[], text: string) {
  const exact = streams
    .map((stream) => ({ stream, owner: ownerOf(workers, stream) }))
    .filter(({ stream, owner }) =>
      owner ? !owner.isHelper && (owner.id === text || stream === text) : `/${stream}`.endsWith(`/${text}`),
    );
  const items = exact.flatMap(({ owner }) => owner ?? []);
  return { items, only: exact.length === 1 ? items[0] : undefined };
}

export const asGroup = <G extends GroupSummary>(main: G): Worker<G> => ({ kind: 'group', name: main.group, main });

/** A helper group has no dead letters as a rule. If it has, it stands alone too, so that they are never hidden. */
export const withFailedHelpers = <G extends GroupSummary>(workers: readonly Worker<G>[]): Worker<G>[] =>
  workers.flatMap((worker) => (worker.helper?.dead ? [worker, asGroup(worker.helper)] : [worker]));

export type WatchedGroup = GroupJson & Required<Pick<GroupJson, 'history'>>;

/** The figures of one row. A workflow's include its tasks. */
export function totalOf({ main, helper }: Worker<WatchedGroup>): WatchedGroup {
  if (!helper) return main;
  const troubled = [main, helper].find(({ stalled }) => stalled) ?? (helper.paused ? helper : main);
  const { stalled, paused = false } = troubled;
  const { lags, per_second, step_ms } = main.history;
  return {
    ...main,
    paused,
    ...(stalled && { stalled }),
    lag: main.lag + helper.lag,
    leased: main.leased + helper.leased,
    backing_off: main.backing_off + helper.backing_off,
    history: {
      step_ms,
      per_second: per_second + helper.history.per_second,
      // Both histories end now, but one may be shorter.
      lags: lags.map((lag, i) => (lag === null ? null : lag + (helper.history.lags.at(i - lags.length) ?? 0))),
    },
  };
}

function urgencyOf({ stalled, dead, backing_off, paused }: GroupSummary): number {
  if (stalled) return 3;
  return dead > 0 ? 2 : Number(backing_off > 0 || !!paused);
}

/** The rows of the table of groups, those with problems first. */
export function rowsOf(workers: readonly Worker<WatchedGroup>[], showsHelpers: boolean) {
  const shown = showsHelpers
    ? workers.flatMap(({ main, helper }) => (helper ? [main, helper] : [main])).map(asGroup)
    : withFailedHelpers(workers);
  return shown
    .map((worker) => ({ ...worker, total: totalOf(worker) }))
    .sort((a, b) => urgencyOf(b.total) - urgencyOf(a.total));
}
